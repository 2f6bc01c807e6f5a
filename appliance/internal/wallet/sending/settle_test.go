package sending

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
	"uuid"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestOnlyALargeLetterThatIsRefusedForNowPauses(t *testing.T) {
	for _, tt := range []struct {
		name         string
		status, size int
		want         int32 // uploads
	}{
		{"a large one for a full mailbox", 429, largeLetterBytes, 1},
		{"a small one", 429, largeLetterBytes - 1, 3},
		{"the relay is off", 502, largeLetterBytes, 3},
	} {
		to, posts := answering(t, tt.status, "")
		p := Retrier{notify: notice.Print, mail: t.TempDir()}
		slot, err := outbox.In(p.mail).Lock(idOf(1))
		if err != nil {
			t.Fatal(err)
		}
		wallettest.WantError(t, slot.Save(waitingFor(to), make([]byte, tt.size)), "")
		slot.Unlock()
		for range 3 {
			p.RetryAll(t.Context(), false)
		}
		if posts.Load() != tt.want || statesIn(p) != outbox.Waiting {
			t.Errorf("%s: %q after %d uploads, want it to wait after %d", tt.name, statesIn(p), posts.Load(), tt.want)
		}
	}
}

func TestThePauseGrowsWithTheWait(t *testing.T) {
	now := time.Now()
	refused := func(asked time.Duration) error {
		return transport.Failure{Verdict: verdict.RefusedForNow, Wait: asked}
	}
	silent := errors.New("no answer")
	for _, tt := range []struct {
		err                error
		waited, held, want time.Duration
	}{
		{refused(0), 0, 0, time.Minute},
		{refused(5 * time.Second), 0, 0, 5 * time.Second},
		{refused(time.Minute), time.Hour, 0, 30 * time.Minute},
		{refused(1000 * time.Hour), 0, 0, time.Hour},
		{refused(0), 72 * time.Hour, time.Minute, 4 * time.Hour},
		{refused(0), 0, time.Minute, 5 * time.Minute},
		{silent, time.Hour, 19 * time.Second, 0},
		{silent, time.Minute, time.Minute, 5 * time.Minute},
		{silent, time.Hour, time.Minute, 30 * time.Minute},
		{silent, 72 * time.Hour, time.Minute, time.Hour},
	} {
		l := settle(outbox.Letter{State: outbox.Waiting, Since: now.Add(-tt.waited), Size: largeLetterBytes}, try{err: tt.err, delay: tt.held}, now)
		if got := max(l.NextTry.Sub(now), 0); got != tt.want {
			t.Errorf("after %v, a try of %v that has asked for %v gives a pause of %v, want %v", tt.waited, tt.held, transport.FailureIn(tt.err).Wait, got, tt.want)
		}
	}
}

func TestASlowLookupPausesTheLetterOfASend(t *testing.T) {
	p := newPenPals(t, relayOff)
	s := p.letter(1)
	to, _ := s.writer().Recipient(s.To)
	o, err := s.writer().address(t.Context(), to)
	wallettest.WantError(t, cmp.Or(err, o.take(Draft{Text: "hello"})), "")
	o.lookupTime = longSilence
	wallettest.WantTemporary(t, o.send(t.Context(), p.retrier()), true)
	p.theirs.takePosts()
	p.read(t)
	p.wantPosts(t)
}

func TestAPauseEnds(t *testing.T) {
	now := time.Now()
	for name, l := range map[string]outbox.Letter{
		"at its time":                {Since: now, NextTry: now},
		"when the clock is set back": {Since: now, NextTry: now.Add(maxUploadPause + time.Minute)},
		"for the last try":           {Since: now.Add(-outbox.TTL - time.Minute), NextTry: now.Add(time.Hour)},
	} {
		if err := checkPause(l, now); err != nil {
			t.Errorf("not %s: %v", name, err)
		}
	}
}

// fate is what an answer does to a large letter: the exit code of its first send, and its state after a later try.
type fate struct {
	code   int
	state  outbox.State
	pauses bool
}

var (
	arrives    = fate{0, outbox.Sent, false}
	ends       = fate{cli.ExitFailed, outbox.GivenUp, false}
	pauses     = fate{cli.ExitLater, outbox.Waiting, true}
	waits      = fate{cli.ExitLater, outbox.Waiting, false}
	failsFirst = fate{cli.ExitFailed, outbox.Waiting, false}
)

var (
	stored      = answer{status: 200, body: `{"ids":["1"]}`}
	closed      = answer{status: 403, body: `{"error":"this relay keeps mail only for the owners on its list"}`}
	mailboxFull = answer{429, `{"error":"mailbox full"}`, "Retry-After: 60"}
	overLimit   = answer{status: 413, body: `{"error":"body is over the limit of 1000 bytes"}`}
	relayOff    = answer{status: 502, body: "<html>"}
	proxyLimit  = answer{status: 413, body: "<html>"}
)

func TestTheAnswersOfTheSendersOwnRelay(t *testing.T) {
	turnTorOff(t)
	own := newStandIn(t, stored)
	withoutTor := newSend(t, own.URL, onionEndpoint)
	via := withoutTor
	via.Via = own.URL
	for _, tt := range []struct {
		name            string
		answer          answer
		via, withoutTor fate
	}{
		{"it is the recipient's too, and closed", closed, ends, ends},
		{"it is the recipient's too, and full", mailboxFull, pauses, pauses},
		{"it is the recipient's too, with a size limit", answer{status: 413, body: `{"code":"envelope_too_large"}`}, ends, ends},
		{"it is closed to the sender", answer{status: 403, body: `{"error":"this relay does this only for the owners on its list"}`}, ends, waits},
		{"its upload limit", overLimit, ends, failsFirst},
		{"it reaches nobody", answer{status: 502, body: `{"error":"the host is unreachable"}`}, pauses, waits},
		{"it passes on no status", answer{502, "", "Holdmail-Refused-With: 200"}, waits, waits},
		{"its proxy's 403", answer{status: 403, body: `{"error":"Forbidden"}`}, waits, waits},
		{"its proxy's 413", proxyLimit, failsFirst, failsFirst},
		{"a login page", answer{status: 200, body: "<html>"}, waits, waits},
		{"a login page in JSON", answer{status: 200, body: `{"error":"log in"}`}, waits, waits},
	} {
		t.Run(tt.name, func(t *testing.T) {
			own.answer.Store(tt.answer)
			wantFate(t, "--via", via, tt.via)
			wantFate(t, "without Tor", withoutTor, tt.withoutTor)
		})
	}
}

func TestALetterEndsOnlyIfNoEndpointMayStillTakeIt(t *testing.T) {
	at := func(a answer) string { return newStandIn(t, a).URL }
	untrusted := httptest.NewTLSServer(http.NotFoundHandler())
	defer untrusted.Close()
	for _, tt := range []struct {
		name, a, b string
		want       fate
	}{
		{"closed and stored", at(closed), at(stored), arrives},
		{"closed and off", at(closed), at(relayOff), waits},
		{"closed and a proxy's 413", at(closed), at(proxyLimit), failsFirst},
		{"closed and untrusted", at(closed), untrusted.URL, failsFirst},
		{"closed and never called", at(closed), "http://mistyped.onion", ends},
		{"full and off", at(mailboxFull), at(relayOff), pauses},
	} {
		s := newSend(t, tt.a, tt.a)
		s.To = withEndpoints(tt.a, tt.b)
		wantFate(t, tt.name, s, tt.want)
		s.To = withEndpoints(tt.b, tt.a)
		wantFate(t, tt.name+", reversed", s, tt.want)
	}
}

func TestARepeatEndsALetterOnlyByARefusalOnItsOwnWay(t *testing.T) {
	theirs := newStandIn(t, proxyLimit)
	s := newSend(t, onionEndpoint, theirs.URL)
	leave(t, s)
	wallettest.WantError(t, run(t, s), "the message still waits")

	via := s
	via.Via = newStandIn(t, overLimit).URL
	wallettest.WantError(t, run(t, via), "the message still waits")

	theirs.answer.Store(closed)
	err := run(t, s)
	if got := fateIn(NewRetrier(s.CorrespondentFlags), err); got != ends {
		t.Errorf("got %+v, want %+v; the error is %v", got, ends, err)
	}
}

func withEndpoints(endpoints ...string) string {
	to := "did:peer:2.Ez6LSbysY2xFMRpGMhb7tFTLMpeuPRaqaWM1yECx2AtzE3KCc"
	for _, endpoint := range endpoints {
		to += ".S" + base64.RawURLEncoding.EncodeToString(fmt.Appendf(nil, `{"t":"dm","s":{"uri":%q}}`, endpoint))
	}
	return to
}

// newSend returns the command with which a sender at one relay writes a large letter to a recipient at another.
func newSend(t *testing.T, own, theirs string) Send {
	to, _ := wallettest.SavedIdentity(t, theirs)
	s := Send{To: string(to.DID()), Text: new(strings.Repeat("x, x", largeLetterBytes*3/16))} // One long word would be slow to tell from a link.
	_, s.Identity = wallettest.SavedIdentity(t, own)
	s.Mail = t.TempDir()
	s.Private, s.Notify = true, notice.Print
	return s
}

// run runs a command without showing what it prints.
func run(t *testing.T, s Send) (err error) {
	wallettest.Printed(t, func() error { err = s.Run(t.Context()); return nil })
	return err
}

// wantFate tries a letter as a first send, and as a letter that waits. It returns the error of the first send.
func wantFate(t *testing.T, path string, s Send, want fate) error {
	t.Helper()
	s.Mail = t.TempDir()
	p := NewRetrier(s.CorrespondentFlags)
	first := run(t, s)
	wantFirst := want
	if want.code != cli.ExitLater {
		wantFirst.state = "" // it leaves nothing in the outbox
	}
	if got := fateIn(p, first); got != wantFirst {
		t.Errorf("%s, a first send: got %+v, want %+v; the error is %v", path, got, wantFirst, first)
	}
	if want != waits { // otherwise it waits already, without a pause
		os.RemoveAll(string(outbox.In(s.Mail)))
		leave(t, s)
	}
	_, said := wallettest.Printed(t, func() error { p.RetryAll(t.Context(), false); return nil })
	if got := fateIn(p, first); got != want {
		t.Errorf("%s, a letter that waits: got %+v, want %+v; the news is %s", path, got, want, said)
	}
	return first
}

func fateIn(p Retrier, err error) fate {
	f := fate{state: statesIn(p)}
	f.pauses = slices.ContainsFunc(p.entries(), func(e entry) bool { return !e.NextTry.IsZero() })
	if err != nil {
		f.code = cli.ExitCode(err)
	}
	return f
}

// leave puts the letter of a command into the outbox, as after an outage.
func leave(t *testing.T, s Send) {
	t.Helper()
	to, err := s.writer().Recipient(s.To)
	c, senderErr := s.writer().letterSender(t.Context(), to)
	slot, slotErr := outbox.In(s.Mail).Lock(uuid.NewV4().String())
	if err := cmp.Or(err, senderErr, slotErr); err != nil {
		t.Fatal(err)
	}
	defer slot.Unlock()
	party, err := c.partyOf(to.DID)
	wallettest.WantError(t, err, "")
	envelope, err := c.encrypt(Draft{Text: *s.Text}, party, nil)
	wallettest.WantError(t, err, "")
	l := outbox.Letter{State: outbox.Waiting, Since: time.Now(), Place: time.Now().UnixMicro(), Identity: c.Identity.DID(), To: to.DID, Options: c.options}
	l.Digest = Draft{Text: *s.Text}.digest(outbox.Labels{}, c.from(), did.Party{ID: to.DID})
	wallettest.WantError(t, slot.Save(l, envelope), "")
}
