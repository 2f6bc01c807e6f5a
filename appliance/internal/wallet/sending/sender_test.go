package sending

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

const farEndpoint = "https://relay.invalid/didcomm"

// watchLookups fails all lookups of names, and returns a function that reports whether there was one since its last call.
func watchLookups(t *testing.T) (lookedUp func() bool) {
	var asked atomic.Bool
	system := net.DefaultResolver
	t.Cleanup(func() { net.DefaultResolver = system })
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		asked.Store(true)
		return nil, errors.New("no name server")
	}}
	return func() bool { return asked.Swap(false) }
}

func retryAll(t *testing.T, s Send) {
	wallettest.Printed(t, func() error { NewRetrier(s.CorrespondentFlags).RetryAll(t.Context(), false); return nil })
}

func TestWithoutTorTheLetterOfAnOnionAddressWaits(t *testing.T) {
	turnTorOff(t)
	lookedUp := watchLookups(t)
	for _, anonymous := range []bool{false, true} {
		t.Setenv("HOLDMAIL_HIDE_IP", "")
		s := newSend(t, onionEndpoint, farEndpoint)
		s.Anonymous = anonymous
		err := run(t, s)
		wallettest.WantTemporary(t, err, true)
		wallettest.WantError(t, err, "HOLDMAIL_HIDE_IP=off")
		retryAll(t, s)
		if state := statesIn(NewRetrier(s.CorrespondentFlags)); lookedUp() || state != outbox.Waiting {
			t.Errorf("anonymous = %v: the letter is %q, or its relay was looked up", anonymous, state)
		}
		t.Setenv("HOLDMAIL_HIDE_IP", "off")
		if retryAll(t, s); !lookedUp() {
			t.Errorf("anonymous = %v: the setting does not let the letter go", anonymous)
		}
	}
}

func TestOnlyTheFrontGetsTheWarningsOfASend(t *testing.T) {
	turnTorOff(t)
	watchLookups(t)
	mistyped := rand.Text() // a process warns of each value once
	t.Setenv("HOLDMAIL_HIDE_IP", mistyped)
	s := newSend(t, onionEndpoint, farEndpoint)
	var warnings []string
	s.Notify = func(n notice.Notice) error {
		if n.Kind == notice.Warning {
			warnings = append(warnings, n.Text)
		}
		return nil
	}
	out, said := wallettest.Printed(t, func() error {
		wallettest.WantTemporary(t, s.Run(t.Context()), true)
		_, err := s.writer().Recipient("did:example:ann.")
		return err
	})
	if out+said != "" {
		t.Errorf("it has printed %q", out+said)
	}
	if len(warnings) != 2 || !strings.Contains(warnings[0], mistyped) || !strings.Contains(warnings[1], "full stop") {
		t.Errorf("got the warnings %q, want one for the setting and one for the DID", warnings)
	}
}

func TestALetterThatWentWithoutTorKeepsItsWay(t *testing.T) {
	turnTorOff(t)
	lookedUp := watchLookups(t)
	s := newSend(t, onionEndpoint, farEndpoint)
	t.Setenv("HOLDMAIL_HIDE_IP", "off") // the letter is then saved as the releases have saved it
	wallettest.WantTemporary(t, run(t, s), true)
	lookedUp()
	t.Setenv("HOLDMAIL_HIDE_IP", "")
	if retryAll(t, s); !lookedUp() {
		t.Error("the letter now waits for Tor")
	}
}

func TestWithoutTorTheSendersRelayDeliversFromTheLocalNetwork(t *testing.T) {
	turnTorOff(t)
	lookedUp := watchLookups(t)
	own := newStandIn(t, answer{status: http.StatusOK, body: `{"ids":["1"]}`})
	for anonymous, want := range map[bool]int{false: 1, true: 0} {
		s := newSend(t, onionEndpoint, farEndpoint)
		_, s.Identity = wallettest.SavedIdentity(t, onionEndpoint, onionEndpoint, own.URL)
		s.Anonymous = anonymous
		err := run(t, s)
		if posts := len(own.takePosts()); posts != want || (err != nil) != anonymous || lookedUp() {
			t.Errorf("anonymous = %v: %v after %d posts to the sender's relay, want %d and no lookup", anonymous, err, posts, want)
		}
	}
}

func TestWhatAnOnionAddressLooksUp(t *testing.T) {
	turnTorOff(t)
	lookedUp := watchLookups(t)
	for _, tt := range []struct {
		to, gatekeeper, said string
		direct               bool
	}{
		{to: "did:web:ann.invalid", said: "HOLDMAIL_HIDE_IP=off"},
		{to: "did:cid:bafkreiabc", gatekeeper: "https://node.invalid", said: "HOLDMAIL_HIDE_IP=off"},
		{to: "did:cid:bafkreiabc", gatekeeper: "http://node.invalid", said: "learns your IP address", direct: true},
		{to: withEndpoints("https://stranger.lan"), said: "add --private"},
	} {
		s := newSend(t, onionEndpoint, farEndpoint)
		s.To, s.Gatekeeper, s.Private = tt.to, tt.gatekeeper, false
		var err error
		_, warned := wallettest.Printed(t, func() error { err = s.Run(t.Context()); return nil })
		if direct := lookedUp(); err == nil || !strings.Contains(warned+err.Error(), tt.said) || direct != tt.direct {
			t.Errorf("%+v: %s%v; a lookup without Tor = %v", tt, warned, err, direct)
		}
	}
}

// useTorsocks sets the variables of torsocks for a Tor that hangs up on each call, and returns the number of those calls.
func useTorsocks(t *testing.T) (proxy string, calls *atomic.Int32) {
	tor, err := net.Listen("tcp", "127.0.0.1:0")
	wallettest.WantError(t, err, "")
	calls, done := new(atomic.Int32), make(chan struct{})
	go func() {
		defer close(done)
		for conn, err := tor.Accept(); err == nil; conn, err = tor.Accept() {
			calls.Add(1)
			conn.Read(make([]byte, 16))
			conn.Close()
		}
	}()
	t.Cleanup(func() { tor.Close(); <-done })
	expectTorAt(t, tor.Addr().String())
	return tor.Addr().String(), calls
}

func expectTorAt(t *testing.T, proxy string) {
	host, port, _ := net.SplitHostPort(proxy)
	t.Setenv("LD_PRELOAD", "libtorsocks.so")
	t.Setenv("TORSOCKS_TOR_ADDRESS", host)
	t.Setenv("TORSOCKS_TOR_PORT", port)
}

func optionsIn(t *testing.T, s Send) outbox.Options {
	t.Helper()
	entries := NewRetrier(s.CorrespondentFlags).entries()
	if len(entries) != 1 || entries[0].State != outbox.Waiting {
		t.Fatalf("the outbox has %v, want one letter that waits", entries)
	}
	return entries[0].Options
}

func TestALetterThatIsWrittenUnderTorsocksKeepsTor(t *testing.T) {
	lookedUp := watchLookups(t)
	t.Setenv("HOLDMAIL_HIDE_IP", "off")
	proxy, calls := useTorsocks(t)
	s := newSend(t, farEndpoint, farEndpoint)
	for _, try := range []struct {
		name string
		run  func()
	}{
		{"the first try", func() { run(t, s); t.Setenv("LD_PRELOAD", "") }},
		{"a later try", func() { retryAll(t, s) }},
		{"a repeat", func() { run(t, s) }},
	} {
		try.run()
		// Older releases know only Socks.
		if options := optionsIn(t, s); calls.Swap(0) == 0 || lookedUp() || options.Socks != proxy {
			t.Errorf("%s has not gone through Tor, or has left the options %+v", try.name, options)
		}
	}
}

func TestTheRepeatOfALetterFromTorsocksLooksUpThroughTor(t *testing.T) {
	lookedUp := watchLookups(t)
	useTorsocks(t)
	s := newSend(t, farEndpoint, farEndpoint)
	s.To = "did:web:ann.invalid"
	run(t, s)
	t.Setenv("LD_PRELOAD", "")
	_, said := wallettest.Printed(t, func() error { wallettest.WantTemporary(t, s.Run(t.Context()), true); return nil })
	if lookedUp() || !optionsIn(t, s).Torsocks {
		t.Error("the repeat has called without Tor")
	}
	wallettest.WantSaid(t, said, "keeps Tor; to send it without Tor, first run: holdmail outbox --cancel ")
}

func TestALetterThatWaitsTakesTorOnlyUnderTorsocks(t *testing.T) {
	lookedUp := watchLookups(t)
	s := newSend(t, farEndpoint, farEndpoint)
	run(t, s)
	lookedUp()
	_, calls := useTorsocks(t)
	if retryAll(t, s); calls.Swap(0) == 0 || lookedUp() {
		t.Error("under torsocks, the letter has not gone through Tor")
	}
	t.Setenv("LD_PRELOAD", "")
	if retryAll(t, s); calls.Load() > 0 || !lookedUp() {
		t.Errorf("afterwards the letter has the options %+v, want its own", optionsIn(t, s))
	}
}

func TestSocksWinsOverTorsocks(t *testing.T) {
	named, namedCalls := useTorsocks(t)
	_, calls := useTorsocks(t)
	s := newSend(t, farEndpoint, farEndpoint)
	s.Socks = named
	run(t, s)
	if options := optionsIn(t, s); calls.Load() > 0 || namedCalls.Load() == 0 || options.Socks != named {
		t.Errorf("%d calls to torsocks's proxy, %d to the named one, and the options %+v", calls.Load(), namedCalls.Load(), options)
	}
}

func TestUnderTorsocksNoRelayStandsInForTor(t *testing.T) {
	turnTorOff(t)
	own := newStandIn(t, answer{status: http.StatusOK, body: `{"ids":["1"]}`})
	written, waiting, via := newSend(t, own.URL, onionEndpoint), newSend(t, own.URL, onionEndpoint), newSend(t, own.URL, farEndpoint)
	via.Via = own.URL
	leave(t, waiting)
	leave(t, via)
	expectTorAt(t, os.Getenv("ARCHON_DIDCOMM_TOR_PROXY"))
	wallettest.WantTemporary(t, run(t, written), true)
	retryAll(t, waiting)
	retryAll(t, via)
	optionsIn(t, via)
	via.Text = new("Another letter")
	wallettest.WantError(t, run(t, via), "would deliver without it")
	if posts := own.takePosts(); len(posts) > 0 {
		t.Errorf("the sender's relay has got %d letters, want none", len(posts))
	}
	written.Via, written.Text = own.URL, new("For an onion, which the relay calls through Tor")
	wallettest.WantError(t, run(t, written), "")
}

func TestTorsocksEndsNoLetter(t *testing.T) {
	useTorsocks(t)
	to, _ := wallettest.SavedIdentity(t, farEndpoint)
	p, l := Retrier{notify: notice.Print, mail: t.TempDir()}, waitingFor(to.DID())
	l.Since = time.Now().Add(-outbox.TTL - time.Hour)
	putLetter(t, p, l)
	_, said := wallettest.Printed(t, func() error { p.RetryAll(t.Context(), false); return nil })
	if got := statesIn(p); got != outbox.Waiting || !strings.Contains(said, "without torsocks") {
		t.Errorf("the letter is %q after the news %q, want that it waits for a command without torsocks", got, said)
	}
}

func TestUnderTorsocksANeighbourNeedsNoTorAndNoLookup(t *testing.T) {
	useTorsocks(t)
	neighbour := newStandIn(t, stored)
	s := newSend(t, "http://"+porttest.Closed(t)+"/didcomm", neighbour.URL+"/didcomm")
	s.Private = false
	wallettest.WantError(t, run(t, s), "")
	s.To = withEndpoints("https://stranger.lan/didcomm")
	wallettest.WantError(t, run(t, s), "add --private")
}

func TestWithTorDownACommandWarnsOnce(t *testing.T) {
	turnTorOff(t)
	s := newSend(t, onionEndpoint, farEndpoint)
	s.Text, s.Gatekeeper = new("Hello"), "https://node.invalid"
	recipients := []string{"did:web:ann.invalid", "did:cid:bafkreiabc", withEndpoints(onionEndpoint)}
	for i := range maxQueues {
		recipients = append(recipients, withEndpoints(fmt.Sprintf("https://relay%d.invalid/didcomm", i)))
	}
	for _, s.To = range recipients {
		wallettest.WantTemporary(t, run(t, s), true)
	}
	p := NewRetrier(s.CorrespondentFlags)
	want := fmt.Sprintf("%d messages to %[1]d recipients wait in the outbox", len(recipients))
	wantOnce := func(command, said string) {
		t.Helper()
		if strings.Count(said, "\n") != 1 || !strings.Contains(said, want) || !strings.Contains(said, "Tor") {
			t.Errorf("%s says %q, want one line with %q", command, said, want)
		}
	}
	_, said := wallettest.Printed(t, func() error { p.RetryAll(t.Context(), false); return nil })
	wantOnce("read", said)

	if said := firstWarningOfFollow(t, p); strings.Count(said, "\n") != 1 || !strings.Contains(said, "Tor") {
		t.Errorf("read --follow says %q, want one line about Tor", said)
	}

	s.Text = new("Hello again")
	_, said = wallettest.Printed(t, func() error { s.Run(t.Context()); return nil })
	wantOnce("send", said)
}

func TestWithTorDownAnAnnouncementWarnsOnce(t *testing.T) {
	turnTorOff(t)
	u := newUser(t, deadRelay)
	names := []string{"ben", "cat", "dan"}
	u.Contacts = wallettest.WriteFile(t, "contacts", fmt.Sprintf("ben %s\ncat %s\ndan %s\n",
		withEndpoints("https://ben.invalid"), withEndpoints("https://cat.invalid"), withEndpoints("https://dan.invalid")))
	expectTorAt(t, os.Getenv("ARCHON_DIDCOMM_TOR_PROXY"))
	u.moveTo(t, deadRelay)
	for _, name := range names[:2] {
		wallettest.WantTemporary(t, run(t, Send{name, new("hi"), u.LetterFlags}), true)
	}
	said, err := u.announce(t, Announcement{Names: names})
	wallettest.WantTemporary(t, err, true)
	wallettest.WantError(t, err, "has not reached ben, cat, dan: ")
	wallettest.WantError(t, err, "needs Tor")
	if got := strings.Count(said, "needs Tor"); got != 1 {
		t.Errorf("announce warns %d times of Tor, want once:\n%s", got, said)
	}
}

// firstWarningOfFollow returns what Follow says until it is stopped, which happens once it has begun to say something.
func firstWarningOfFollow(t *testing.T, p Retrier) string {
	r, w, err := os.Pipe()
	wallettest.WantError(t, err, "")
	defer r.Close()
	defer func(stderr *os.File) { os.Stderr = stderr }(os.Stderr)
	os.Stderr = w
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	go func() {
		p.Follow(ctx)
		w.Close()
	}()
	first := make([]byte, 1)
	r.Read(first)
	time.Sleep(100 * time.Millisecond) // more warnings would follow at once
	stop()
	rest, _ := io.ReadAll(r)
	return string(first) + string(rest)
}
