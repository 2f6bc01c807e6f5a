package notify

import (
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/neterr"
	"github.com/holdmail/holdmail/appliance/outgoing"
	"github.com/holdmail/holdmail/appliance/status"
)

// figures count the calls that report mail.
type figures struct {
	mu  sync.Mutex // guards all; separate from the Notifier's mutex, which deposits wait for
	all status.Notifications
}

func (f *figures) change(do func(*status.Notifications)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do(&f.all)
}

// count adds the results of post.
func (f *figures) count(wait time.Duration, err error) {
	f.change(func(all *status.Notifications) {
		if until := time.Now().Add(wait); wait > 0 && (all.HeldUntil == nil || until.After(*all.HeldUntil)) {
			all.HeldUntil = &until
		}
		switch {
		case err == nil:
			all.Sent++
		case !errors.Is(err, errHeld):
			all.Failed++
			all.Reason, all.Limited = reasonOf(err), IsLimited(err)
			all.LastFailure = new(time.Now())
		}
	})
}

// Status returns the figures of the calls since the start.
func (n *Notifier) Status() (s status.Notifications) {
	n.figures.change(func(all *status.Notifications) { s = *all })
	s.Of = n.options.Of
	if s.HeldUntil != nil && time.Until(*s.HeldUntil) <= 0 {
		s.HeldUntil = nil
	}
	return s
}

// reasonOf returns one of a few fixed texts. The error itself may contain an address, or what a stranger's server sent.
func reasonOf(err error) string {
	answer, answered := errors.AsType[statusError](err)
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	network, isNetwork := errors.AsType[net.Error](err)
	step, hasStep := errors.AsType[*net.OpError](err)
	switch {
	case answered:
		return answer.Error()
	case errors.Is(err, errHeld), errors.Is(err, errUnknownCheck), errors.Is(err, errIgnored), errors.Is(err, outgoing.ErrNoProxy):
		return err.Error()
	case hasStep && step.Op == "proxyconnect":
		return "the proxy cannot be reached"
	case hasStep && step.Op == "socks connect":
		return "the proxy could not reach the host"
	case errors.Is(err, errLookup):
		return "the host was not found"
	case untrusted, errors.Is(err, errOtherName):
		return "the host's certificate is not valid"
	case neterr.IsRefused(err):
		return "the connection was refused"
	case isNetwork && network.Timeout():
		return "the URL did not answer in time"
	}
	return "the URL could not be called"
}
