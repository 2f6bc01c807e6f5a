package relaycmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
	"github.com/holdmail/holdmail/appliance/outgoing"
	"github.com/holdmail/holdmail/appliance/status"
)

// orderTimeout is longer than the relay lets one order take.
const orderTimeout = 6 * time.Minute

// renewal is a request to a relay to check and renew its certificates at once.
type renewal struct {
	force  bool                 // also replace the certificates that are not due
	only   []string             // the domains to wait for; nil means all
	before []status.Certificate // the relay's ACME certificates before the request
}

// run makes the relay at a socket ask the ACME server about its certificates, and order those that are due, unless the
// server has rate-limited that. It returns the relay's status once that shows the results, or after a timeout.
func (r *renewal) run(ctx context.Context, socket string) (status.Snapshot, error) {
	s, err := control.Status(ctx, socket)
	if err != nil {
		return s, err
	}
	r.before = slices.DeleteFunc(slices.Clone(s.Certificates), func(c status.Certificate) bool {
		return c.File != "" || r.only != nil && !slices.Contains(r.only, c.Domain)
	})
	if r.force && len(r.before) == 0 {
		return s, errors.New("the relay does not order certificates, so it cannot replace one: see docs/https.md")
	}
	if !slices.ContainsFunc(s.Certificates, r.isPending) {
		return s, nil
	}
	signal := unix.SIGUSR1
	if r.force {
		signal = unix.SIGUSR2
	}
	if err := signalRelay(ctx, socket, signal); err != nil {
		return s, cli.AsRoot(fmt.Errorf("asking the relay to contact the ACME server: %w", err))
	}
	fmt.Fprintln(os.Stderr, "asking the ACME server; an order may take a minute")
	deadline := time.Now().Add(time.Duration(len(r.before)) * orderTimeout)
	for slices.ContainsFunc(s.Certificates, r.isPending) && time.Now().Before(deadline) {
		time.Sleep(250 * time.Millisecond)
		if s, err = control.Status(ctx, socket); err != nil {
			return s, err
		}
	}
	return s, nil
}

// old returns a certificate as it was before the request, if the relay orders it.
func (r *renewal) old(c status.Certificate) (old status.Certificate, ok bool) {
	i := slices.IndexFunc(r.before, func(old status.Certificate) bool { return old.Domain == c.Domain })
	if i < 0 {
		return old, false
	}
	return r.before[i], true
}

// isPending reports whether the status does not show the result for a certificate yet.
func (r *renewal) isPending(c status.Certificate) bool {
	old, ok := r.old(c)
	switch {
	case !ok, c.Limited, c.LastFailure != nil && !sameTime(c.LastFailure, old.LastFailure):
		return false
	case isReplaced(old, c):
		return c.LastFailure != nil
	case c.Expires == nil, c.Renewal == nil, r.force, c.Renewal.Due: // a first certificate can show before its plan
		return true
	}
	return old.Renewal != nil && c.Renewal.Asked.Equal(old.Renewal.Asked)
}

func isReplaced(old, c status.Certificate) bool {
	if old.Renewal != nil && c.Renewal != nil {
		return old.Renewal.Serial != c.Renewal.Serial
	}
	return !sameTime(old.Expires, c.Expires)
}

func sameTime(a, b *time.Time) bool { return a == b || a != nil && b != nil && a.Equal(*b) }

// report prints what has become of each certificate, and returns the failures.
func (r *renewal) report(w io.Writer, s status.Snapshot) (failures error) {
	if len(r.before) == 0 {
		fmt.Fprintln(w, "the relay does not order certificates, so there is nothing to renew")
	}
	for _, c := range s.Certificates {
		if _, ok := r.old(c); !ok {
			continue
		}
		if text, err := r.result(c, s.Time); err != nil {
			failures = errors.Join(failures, err)
		} else {
			fmt.Fprintln(w, text)
		}
	}
	return failures
}

// result says what has become of a certificate.
func (r *renewal) result(c status.Certificate, now time.Time) (string, error) {
	old, _ := r.old(c)
	domain := terminal.Line(c.Domain)
	switch {
	case r.isPending(c):
		return "", fmt.Errorf("timed out waiting for the result for %s; the relay goes on, and holdmail status shows the result", domain)
	case c.Limited:
		return "", fmt.Errorf("the ACME server allows no order for %s yet; the relay will retry automatically", domain)
	case c.LastFailure != nil && old.LastFailure != nil:
		return "", fmt.Errorf("the order for %s has failed again; holdmail doctor says what to do", domain)
	case c.LastFailure != nil:
		return "", fmt.Errorf("the order for %s has failed; holdmail doctor says what to do", domain)
	case isReplaced(old, c):
		return domain + " has a new certificate", nil
	case c.Renewal.Unanswered != "":
		return "", fmt.Errorf("asking about the certificate for %s: %s; the certificate stays", domain, terminal.Line(c.Renewal.Unanswered))
	}
	return fmt.Sprintf("%s keeps its certificate until %s: %s; --renew --force replaces it now",
		domain, c.Renewal.Time.Local().Format("2006-01-02 15:04"), whyKept(*c.Renewal, now)), nil
}

func whyKept(r status.Renewal, now time.Time) string {
	switch {
	case r.Suggested.IsZero():
		return "the ACME server offers no renewal information"
	case r.Suggested.After(now):
		return "the ACME server does not want it replaced yet"
	}
	return "the ACME server wants it replaced, but it was itself ordered on that advice"
}

// signalRelay sends a signal to the process that listens at a socket. Unlike a call at the socket, a signal needs root
// or the relay's user, so the group that may see the status cannot use up the limits of the ACME server.
func signalRelay(ctx context.Context, socket string, signal unix.Signal) error {
	conn, err := outgoing.Dialer{}.DialContext(ctx, "unix", socket)
	if err != nil {
		return err
	}
	defer conn.Close()
	raw, err := conn.(*net.UnixConn).SyscallConn()
	if err != nil {
		return err
	}
	var peer *unix.Ucred
	var errPeer error
	err = raw.Control(func(fd uintptr) { peer, errPeer = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED) })
	if err := errors.Join(err, errPeer); err != nil {
		return err
	}
	if peer.Pid <= 0 {
		return errors.New("the relay runs in another container: run this command there")
	}
	return unix.Kill(int(peer.Pid), signal)
}
