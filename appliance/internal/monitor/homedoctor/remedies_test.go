package homedoctor_test

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/hooks/doubt"
	"github.com/holdmail/holdmail/appliance/internal/tests/doctortest"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

var refused = journal.Target{State: journal.Refused, Status: 400, Tries: 1}

// advice returns what to do about the only problem.
func (h *home) advice(t *testing.T) string {
	t.Helper()
	problems := doctortest.Wrong(h.check(t))
	if len(problems) != 1 {
		t.Fatalf("got %+v, want one problem", problems)
	}
	return problems[0].Do
}

func TestTheAdviceToGiveUpNamesEachFailureOfTheEvent(t *testing.T) {
	madeUp := journal.Target{State: journal.Repeat, MadeUpBy: 3}
	for _, targets := range [][2]journal.Target{{refused, refused}, {madeUp, {State: journal.Waiting, Status: 500, Tries: 1}}} {
		h := homeWith(t, "site site-id")
		h.failed = []journal.Entry{entryOf("site", 1, targets[0]), entryOf("site", 2, madeUp), entryOf("site", 3, targets[1])}
		h.failed[0].Event, h.failed[1].Event, h.failed[2].Event = [32]byte{1}, [32]byte{2}, [32]byte{1}
		if got := h.advice(t); !strings.Contains(got, "holdmail hook drop 1 3") {
			t.Errorf("got %q, want the ids 1 and 3", got)
		}
	}
}

func TestADeliveryThatWaitsForADecisionIsReplayedByItsID(t *testing.T) {
	for reason, want := range map[string]string{
		doubt.Target: "holdmail hook replay 1 --to PROGRAM",
		doubt.Push:   "holdmail hook replay 1",
	} {
		h := homeWith(t, "site site-id")
		h.failed = []journal.Entry{entryOf("site", 1, journal.Target{State: journal.SetAside, Error: reason + "; more"})}
		if got := h.advice(t); !strings.Contains(got, want) || strings.Contains(got, "--failed") {
			t.Errorf("%s: got %q, want %q and no --failed", reason, got, want)
		}
	}
}

func TestTheAdviceToReplayWarnsUnlessResendsAreRecognised(t *testing.T) {
	for _, tt := range []struct {
		name, options      string
		change             func(*journal.Entry)
		warns, namesOption bool
	}{
		{"no id", "", func(*journal.Entry) {}, true, true},
		{"an id", "", func(e *journal.Entry) { e.Event = [32]byte{1} }, false, false},
		{"no body", "", func(e *journal.Entry) { e.Size = 0 }, true, false},
		{"from before the option", "repeats=withhold", func(*journal.Entry) {}, true, false},
		{"from before the check", "verify=paddle", func(*journal.Entry) {}, true, true},
		{"a wrong secret of a sender with ids", "verify=stripe", func(e *journal.Entry) { e.Unverified = true }, false, false},
		{"a wrong secret of another sender", "verify=hmac:X-Mac", func(e *journal.Entry) { e.Unverified = true }, true, true},
	} {
		h := homeWith(t, "site site-id "+tt.options)
		h.failed = []journal.Entry{entryOf("site", 1, refused)}
		h.failed[0].Size = 2
		tt.change(&h.failed[0])
		got := h.advice(t)
		if strings.Contains(got, "twice") != tt.warns || strings.Contains(got, "the event's own id, holdmail hook set site --repeats withhold") != tt.namesOption {
			t.Errorf("%s: got %q; want a warning: %v, with --repeats: %v", tt.name, got, tt.warns, tt.namesOption)
		}
	}
}

func TestALateRefusalGetsTheRemedyOfItsSender(t *testing.T) {
	const none, wider = "correct the program", "the last had waited 6s: if the program refuses it as too old, widen its tolerance"
	stripe, paddle := [][2]string{{"Stripe-Signature", "t=1,v1=00"}}, [][2]string{{"Paddle-Signature", "ts=1;h1=00"}}
	svix := [][2]string{{"Svix-Id", "1"}, {"Svix-Timestamp", "1"}, {"Svix-Signature", "v1,AA=="}}
	token := [][2]string{{"Authorization", "Bearer eyJhbGciOiJSUzI1NiJ9.eyJleHAiOjF9.c2ln"}} // RS256, and {"exp":1}
	const byArrival = "the last had waited 1h0m0s: if the program refuses it as too old, let it check the token against the time in the header Holdmail-Received-At"
	for _, tt := range []struct {
		verified     string
		headers      [][2]string
		waited, took time.Duration
		want         string
	}{
		{"", stripe, 5 * time.Second, time.Minute, none},
		{"", stripe, 6 * time.Second, 0, "the last had waited 6s: if the program refuses it as too old, run holdmail hook secret site --verify stripe,"},
		{"", paddle, time.Hour, 0, "the last had waited 1h0m0s: if the program refuses it as too old, run holdmail hook secret site --verify paddle,"},
		{"", svix, 6 * time.Second, 0, "the last had waited 6s: if the program refuses it as too old, run holdmail hook secret site --verify svix,"},
		{"", nil, 6 * time.Second, 0, wider},
		{"", token, time.Hour, 0, byArrival},
		{"teams", token, time.Hour, 0, byArrival},
		{"hmac:Linear-Signature", nil, 6 * time.Second, 0, wider},
		{"stripe", stripe, time.Hour, 0, none},
	} {
		h, e := homeWith(t, "site site-id"), entryOf("site", 1, refused)
		h.hooks[0].Verify, e.Verified = tt.verified, tt.verified
		e.Targets[0].LastTry, e.Targets[0].Took = e.Received.Add(tt.waited+tt.took), tt.took
		h.failed = []journal.Entry{e}
		h.addRequest(t, e, "{}", tt.headers...)
		if got := h.advice(t); !strings.HasPrefix(got, tt.want) {
			t.Errorf("%q, %v after %v: got %q, want %q", tt.verified, tt.headers, tt.waited, got, tt.want)
		}
	}
}

func TestACertificateOfATargetGetsItsRemedy(t *testing.T) {
	forNAS := &x509.Certificate{DNSNames: []string{"nas"}, IPAddresses: []net.IP{{10, 0, 0, 1}}}
	for _, tt := range []struct {
		err  error
		want string
	}{
		{x509.UnknownAuthorityError{}, "SSL_CERT_FILE"},
		{x509.HostnameError{Certificate: forNAS, Host: "nas.local"}, "for another name"},
		{x509.HostnameError{Certificate: forNAS, Host: "10.0.0.2"}, "for another name"},
		{x509.HostnameError{Certificate: &x509.Certificate{}, Host: "10.0.0.2"}, "for another name"},
		{x509.HostnameError{Certificate: &x509.Certificate{}, Host: "nas"}, "for another name"},
		{x509.CertificateInvalidError{Reason: x509.Expired}, "renew"},
	} {
		for _, state := range []journal.State{journal.Waiting, journal.SetAside} {
			h, err := homeWith(t, "site site-id"), &tls.CertificateVerificationError{Err: tt.err}
			h.failed = []journal.Entry{entryOf("site", 1, journal.Target{State: state, Tries: 1, Error: err.Error()})}
			for _, h.alerts = range []bool{false, true} {
				doctortest.WantOnly(t, h.check(t), "x509", tt.want)
			}
		}
	}
}

func TestOnlyTheLastChallengeGetsAHintIfItsAnswerWasMissed(t *testing.T) {
	for _, tt := range []struct {
		answered []bool
		hint     bool
	}{{[]bool{true}, false}, {[]bool{true, false}, true}, {[]bool{false, true}, false}} {
		h := homeWith(t, "site site-id")
		for _, answered := range tt.answered {
			h.addEvent(t, "", "{}", func(e *journal.Entry) { e.Challenge, e.Answered = true, answered })
		}
		h.addEvent(t, "", "{}", nil)
		found, hint := h.check(t), false
		wantNone(t, found)
		for _, f := range found {
			hint = hint || strings.Contains(f.Text, "challenge")
		}
		if hint != tt.hint {
			t.Errorf("answered %v: got a hint: %v, want %v", tt.answered, hint, tt.hint)
		}
	}
}

func TestAChallengeWhoseAnswerWasKeptBackGetsTheOptionAsItsRemedy(t *testing.T) {
	for options, want := range map[string]bool{"": true, " answer=output": false} {
		h := homeWith(t, "site site-id"+options)
		h.addEvent(t, "", "{}", func(e *journal.Entry) { e.Challenge, e.Targets[0].KeptBack = true, true })
		found := h.check(t)
		if got := strings.Contains(fmt.Sprint(found), "holdmail hook set site --answer output"); got != want {
			t.Errorf("with %q, the findings name the option: %v, want %v\n%v", options, got, want, found)
		}
	}
}
