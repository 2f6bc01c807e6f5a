package certificate

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io/fs"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"time"

	"golang.org/x/crypto/acme"
)

const (
	orderTimeout = 5 * time.Minute
	checkDelay   = time.Minute // short, so that a correction of the clock is noticed
)

// ACMEOptions are the options of OpenACME.
type ACMEOptions struct {
	Domains   []string       // in lower-case ASCII; clients that name none of them get the certificate of the first
	Folder    string         // for the account and the certificates; created if necessary
	Directory string         // URL of the ACME server
	CA        *x509.CertPool // trusted authorities for that server; nil means the system's authorities
	Email     string         // contact address for the ACME server, or ""
	HTTP      bool           // whether Challenges is served at port 80, which allows HTTP-01 challenges
	Setup     string         // stands for all settings on which an order depends; if it changes, a failed order is repeated at once
	Log       *slog.Logger
}

// ACME provides certificates from an ACME server. It orders missing ones, and renews each
// after two thirds of its lifetime, or earlier if the server suggests that (RFC 9773).
//
// Package autocert is not used, for four reasons: it refuses a stored certificate that
// has expired according to the clock, its timers do not notice a correction of the clock,
// it lets handshakes of untrusted clients wait for an order, and it cannot be stopped.
type ACME struct {
	domains    []string
	setup      string
	folder     folder
	log        *slog.Logger
	challenges *challenges
	order      func(ctx context.Context, domain, replaces string) (pair []byte, err error)  // see orderer.order
	ask        func(context.Context, *x509.Certificate) (renewalInfo, time.Duration, error) // see orderer.renewalInfo
	wallClock  func() time.Time                                                             // may jump; delays are measured with the monotonic clock

	wake map[string]chan struct{} // by domain; each has an element after TryNow

	mu      sync.RWMutex // guards the rest
	pairs   map[string]*tls.Certificate
	retries map[string]retry            // by domain, from the start of an order until one succeeds
	advice  map[string]advice           // by domain, about its present certificate
	early   map[string]early            // by domain; it may describe an older certificate
	forced  map[string]*tls.Certificate // by domain, the certificate in use at the last ReplaceNow
}

// OpenACME reads the stored certificates. It logs those that cannot be used and treats
// them as missing. Orders are made by Run.
func OpenACME(o ACMEOptions) *ACME {
	a := &ACME{
		domains:    o.Domains,
		setup:      o.Setup,
		wake:       map[string]chan struct{}{},
		folder:     folder(o.Folder),
		log:        o.Log,
		challenges: newChallenges(),
		wallClock:  time.Now,
		pairs:      map[string]*tls.Certificate{},
		retries:    map[string]retry{},
		advice:     map[string]advice{},
		early:      map[string]early{},
		forced:     map[string]*tls.Certificate{},
	}
	server := &orderer{ACMEOptions: o, folder: a.folder, challenges: a.challenges, transport: newTransport(o.CA)}
	a.order, a.ask = server.order, server.renewalInfo
	for _, domain := range a.domains {
		a.wake[domain] = make(chan struct{}, 1)
		a.load(domain)
		a.loadRetry(domain)
		a.loadEarly(domain)
	}
	return a
}

// load reads the stored certificate of domain.
func (a *ACME) load(domain string) {
	pair, err := a.folder.pair(domain)
	if err == nil {
		a.pairs[domain] = pair
	} else if !errors.Is(err, fs.ErrNotExist) {
		a.log.Warn("stored certificate cannot be used", "domain", domain, "cause", err)
	}
}

// Protocols returns the protocols that the tls.Config must offer in addition to HTTP, so
// that the ACME server can verify the control of a domain over TLS (RFC 8737).
func (a *ACME) Protocols() []string { return []string{acme.ALPNProto} }

// Challenges returns a handler for port 80 that responds to HTTP-01 challenges. It
// answers 404 to all other requests.
func (a *ACME) Challenges() http.Handler { return a.challenges }

// Certificate implements GetCertificate of tls.Config. It returns the newest certificate
// of the domain that the client names, even if it has expired, or the certificate of the first
// domain if the client names another one. Until the first certificate arrives, it returns
// ErrNone at once.
func (a *ACME) Certificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	name := strings.ToLower(strings.TrimSuffix(hello.ServerName, "."))
	if len(hello.SupportedProtos) == 1 && hello.SupportedProtos[0] == acme.ALPNProto {
		return a.challenges.certificate(name)
	}
	pair := a.pair(name)
	if pair == nil {
		pair = a.pair(a.domains[0])
	}
	if pair == nil {
		return nil, ErrNone
	}
	return pair, nil
}

func (a *ACME) pair(domain string) *tls.Certificate {
	a.mu.RLock()
	defer a.mu.RUnlock()
	return a.pairs[domain]
}

// Run orders and renews certificates until ctx ends. It must be called once. The
// listeners must be open, because the ACME server connects to them.
func (a *ACME) Run(ctx context.Context) {
	var g sync.WaitGroup
	for domain := range a.wake {
		g.Go(func() { a.runFor(ctx, domain) })
	}
	<-ctx.Done()
	g.Wait()
}

// runFor orders and renews the certificate of one domain. The order for a domain that leads nowhere can take minutes, which
// must not delay the others.
func (a *ACME) runFor(ctx context.Context, domain string) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		case <-a.wake[domain]:
		}
		a.askIfDue(ctx, domain)
		timer.Reset(min(checkDelay, a.renewIfDue(ctx, domain)))
	}
}

// renewIfDue orders a certificate for domain if it is time to do so. It returns the delay
// until the next check.
func (a *ACME) renewIfDue(ctx context.Context, domain string) (next time.Duration) {
	p := a.plan(domain)
	if delay := p.untilDue(a.wallClock()); delay > 0 {
		if delay > checkDelay { // otherwise the clock may be wrong
			a.forget(domain)
		}
		return delay
	}
	if delay := a.retry(domain).left(a.wallClock()); delay > 0 {
		return delay
	}
	a.begin(domain, p)
	err := a.renew(ctx, domain, p)
	delay := plan{pair: a.pair(domain)}.untilDue(a.wallClock())
	switch {
	case ctx.Err() != nil:
		return checkDelay
	case err == nil && delay > 0:
		a.forget(domain)
		return 0 // to ask about the new certificate
	case err == nil:
		err = errors.New("the new certificate has already expired: the clock of this machine is wrong")
	}
	return a.fail(domain, err)
}

// renew orders a certificate for domain in place of the certificate of old, starts to use it, and stores it.
func (a *ACME) renew(ctx context.Context, domain string, old plan) error {
	ctx, cancel := context.WithTimeout(ctx, orderTimeout)
	defer cancel()
	advised := old.isAdvised(a.wallClock())
	text, err := a.order(ctx, domain, old.replaces())
	if err != nil {
		return err
	}
	pair, err := parse(text, text)
	if err == nil {
		err = pair.Leaf.VerifyHostname(domain)
	}
	if err != nil {
		return err
	}
	serial := plan{pair: pair}.serial()
	if old.pair != nil && serial == old.serial() {
		return errors.New("the server has returned the certificate that is in use")
	}
	if advised {
		a.noteEarly(domain, serial, old)
	}
	a.mu.Lock()
	a.pairs[domain] = pair
	delete(a.advice, domain)
	a.mu.Unlock()
	a.log.Info("new certificate", "domain", domain, "until", pair.Leaf.NotAfter)
	if err := a.folder.storePair(domain, text); err != nil {
		a.log.Error("storing the new certificate failed; it is lost at the next start", "domain", domain, "cause", err)
	}
	return nil
}
