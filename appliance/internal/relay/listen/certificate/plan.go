package certificate

import (
	"crypto/sha256"
	"crypto/tls"
	"encoding/binary"
	"maps"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/times"
)

// plan has all that decides when the certificate of a domain is renewed.
type plan struct {
	pair   *tls.Certificate // nil if there is none
	advice advice
	early  early
	wanted bool // the operator has asked for another certificate, or an order ahead of the usual time has begun
}

func (a *ACME) plan(domain string) plan {
	a.mu.RLock()
	defer a.mu.RUnlock()
	p := plan{pair: a.pairs[domain], advice: a.advice[domain]}
	if p.pair == nil {
		return p
	}
	if e := a.early[domain]; e.Serial == p.serial() {
		p.early = e
	}
	p.wanted = a.forced[domain] == p.pair || a.retries[domain].Replaces == p.serial()
	return p
}

func (p plan) serial() string { return p.pair.Leaf.SerialNumber.Text(16) }

func (p plan) lifetime() time.Duration { return p.pair.Leaf.NotAfter.Sub(p.pair.Leaf.NotBefore) }

// usual returns the time at which a third of the lifetime is left.
func (p plan) usual() time.Time { return p.pair.Leaf.NotAfter.Add(-p.lifetime() / 3) }

// suggested returns a random time in the server's window, before the usual time if the window allows that. It returns
// the zero time without a window. The certificate is the source of randomness, so a restart does not draw again.
func (p plan) suggested() time.Time {
	start, end := p.advice.window.Start, p.advice.window.End
	if start.IsZero() {
		return start
	}
	if start.Before(p.usual()) {
		end = times.Earlier(end, p.usual())
	}
	sum := sha256.Sum256(p.pair.Leaf.Raw)
	at := start.Add(end.Sub(start) / (1 << 16) * time.Duration(binary.BigEndian.Uint16(sum[:])))
	// The server may name years that JSON cannot express.
	return times.Earlier(times.Later(at, time.Unix(0, 0)), p.pair.Leaf.NotAfter).UTC()
}

// isAdvised reports whether the time that the server suggests has come.
func (p plan) isAdvised(now time.Time) bool {
	return p.pair != nil && !p.suggested().IsZero() && !now.Before(p.suggested())
}

// renews returns the time of the renewal, which is never after the usual time.
func (p plan) renews() time.Time {
	at := p.suggested()
	if at.IsZero() {
		return p.usual()
	}
	return times.Earlier(times.Later(at, p.early.pauseEnd(p.lifetime())), p.usual())
}

// untilDue returns the time until the certificate must be renewed. A certificate that is not valid
// yet is not due: authorities do not issue such certificates, so the clock must be wrong.
func (p plan) untilDue(now time.Time) time.Duration {
	switch {
	case p.pair == nil, p.wanted:
		return 0
	case now.Before(p.pair.Leaf.NotBefore):
		return checkDelay
	}
	return p.renews().Sub(now)
}

// isEarly reports whether an order would come before the usual time.
func (p plan) isEarly(now time.Time) bool { return p.pair != nil && now.Before(p.usual()) }

// replaces returns the name of the certificate for an order, or "" unless the server has shown that it knows such names.
func (p plan) replaces() string {
	if p.advice.window.Start.IsZero() {
		return ""
	}
	return certificateID(p.pair.Leaf)
}

// Renewal describes when the certificate of a domain is renewed. Without a certificate, only Due is set.
type Renewal struct {
	Serial     string    // of the certificate, in hexadecimal
	Due        bool      // an order is running, or waits for its next try
	Time       time.Time // at which the renewal is planned
	Suggested  time.Time // the time chosen in the ACME server's window; zero without a window
	Asked      time.Time // when the server was last asked about this certificate; zero if never
	Unanswered string    // why that got no valid answer; "" also if the server offers no renewal information
}

// Renewal returns the plan for the certificate of a domain.
func (a *ACME) Renewal(domain string) Renewal {
	p := a.plan(domain)
	if p.pair == nil {
		return Renewal{Due: true}
	}
	return Renewal{p.serial(), p.untilDue(a.wallClock()) <= 0, p.renews(), p.suggested(), p.advice.asked, p.advice.problem}
}

// ReplaceNow is like TryNow, and also makes Run replace the certificates that are not due. A failed order is repeated
// like any other.
func (a *ACME) ReplaceNow() {
	a.mu.Lock()
	maps.Copy(a.forced, a.pairs)
	a.mu.Unlock()
	a.TryNow()
}
