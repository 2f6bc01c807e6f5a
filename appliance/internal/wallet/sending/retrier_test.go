package sending

import (
	"context"
	"encoding/base64"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"uuid"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestALetterIsHeldBackWhereATryWouldRevealMore(t *testing.T) {
	const far, near, tor = "https://relay.example/didcomm", "http://192.168.1.5:4236/didcomm", "127.0.0.1:9050"
	for _, tt := range []struct {
		name, relay  string
		options      outbox.Options
		socks, proxy string // the --socks and the HTTPS_PROXY of the present command
		want         string
	}{
		{name: "direct, as before", relay: far},
		{name: "its own proxy", relay: far, options: outbox.Options{Socks: tor}, socks: "127.0.0.1:1080"},
		{name: "the command allows no direct call", relay: far, socks: tor, want: "--socks"},
		{name: "a neighbour needs no proxy", relay: near, socks: tor},
		{name: "a neighbour through a far relay", relay: near, options: outbox.Options{Via: far}, socks: tor, want: "--socks"},
		{name: "the variable is gone", relay: far, options: outbox.Options{Proxied: true}, want: "HTTPS_PROXY"},
		{name: "the variable is set", relay: far, options: outbox.Options{Proxied: true}, proxy: "http://127.0.0.1:3128"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Setenv("https_proxy", "") // first, because on Windows both are one variable
			t.Setenv("HTTPS_PROXY", tt.proxy)
			to := wallettest.NewAddress(t, tt.relay)
			err := Retrier{socks: tt.socks}.heldBack(outbox.Letter{To: to.DID(), Options: tt.options})
			if (err == nil) != (tt.want == "") || err != nil && !strings.Contains(err.Error(), tt.want) {
				t.Errorf("heldBack = %v, want %q", err, tt.want)
			}
		})
	}
}

func TestANeighbourBehindAMediatorIsHeldBack(t *testing.T) {
	const near = `{"t":"dm","s":{"uri":"http://192.168.1.5/didcomm"}}`
	for services, wantHeld := range map[string]bool{
		near: false,
		near + ` {"t":"dm","s":{"uri":"did:web:mediator.example"}}`:                              true,
		`{"t":"dm","s":{"uri":"http://192.168.1.5/didcomm","r":["did:web:mediator.example#1"]}}`: true,
	} {
		to := did.ID("did:peer:2.Ez6LSbysY2xFMRpGMhb7tFTLMpeuPRaqaWM1yECx2AtzE3KCc")
		for service := range strings.FieldsSeq(services) {
			to += did.ID(".S" + base64.RawURLEncoding.EncodeToString([]byte(service)))
		}
		if err := (Retrier{socks: "127.0.0.1:9050"}).heldBack(outbox.Letter{To: to}); (err != nil) != wantHeld {
			t.Errorf("%s: heldBack = %v, want an error: %v", services, err, wantHeld)
		}
	}
}

func TestFollowPausesLongerEachTimeAndObeysTheRelay(t *testing.T) {
	var s schedule
	now, one := time.Now().Round(0), queue{{}}
	for i, want := range []time.Duration{2, 4, 8, 16, 32, 64, 128, 256, 300, 300} {
		if isNews := s.failed(delay{left: one}, now); isNews != (i == 0) || s.due.Sub(now) != want*time.Second {
			t.Errorf("failure %d: news = %v, pause = %v; want %d s", i, isNews, s.due.Sub(now), want)
		}
	}
	if isNews := s.failed(delay{left: queue{{}, {}}, asked: 20 * time.Minute}, now); !isNews || s.isDue(now.Add(19*time.Minute)) {
		t.Errorf("news = %v, pause = %v; want news of the second letter, and 20 minutes", isNews, s.due.Sub(now))
	}
	s.failed(delay{left: one, asked: 1000 * time.Hour}, now)
	if !s.isDue(now.Add(time.Hour)) || !s.isDue(now.Add(-time.Hour)) {
		t.Error("want a try after an hour at the latest, and when the clock is set back")
	}
}

func TestFollowTriesANewLetterAtOnceBehindOneThatIsTooLarge(t *testing.T) {
	for _, tooLarge := range []bool{false, true} {
		now, one := time.Now(), queue{{To: "did:x:bob", TooLarge: tooLarge}}
		plans := plansFor([]queue{one}, nil)
		s := plans["did:x:bob"]
		s.failed(delay{left: one}, now)
		plansFor([]queue{one}, plans)
		before := s.isDue(now)
		plansFor([]queue{append(one, entry{ID: "new"})}, plans)
		if before || s.isDue(now) != tooLarge {
			t.Errorf("too large = %t: due = %t, and with a new letter %t; want false and %[1]t", tooLarge, before, s.isDue(now))
		}
	}
}

// idOf returns an id that begins with n.
func idOf(n byte) string { return uuid.UUID{n}.String() }

// putLetter saves a letter in the outbox of a Retrier, always in the same slot, and returns its entry.
func putLetter(t *testing.T, p Retrier, l outbox.Letter) entry {
	t.Helper()
	slot, err := outbox.In(p.mail).Lock(idOf(1))
	if err != nil {
		t.Fatal(err)
	}
	defer slot.Unlock()
	wallettest.WantError(t, slot.Save(l, []byte("{}")), "")
	return p.entries()[0]
}

// statesIn returns the states of the letters in the outbox of a Retrier.
func statesIn(p Retrier) (states outbox.State) {
	for _, e := range p.entries() {
		states += e.State
	}
	return states
}

// answering returns the DID of a recipient whose relay gives one answer to all posts, and the number of those.
func answering(t *testing.T, status int, body string) (did.ID, *atomic.Int32) {
	t.Helper()
	posts := new(atomic.Int32)
	relay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		posts.Add(1)
		io.Copy(io.Discard, r.Body)
		w.WriteHeader(status)
		io.WriteString(w, body)
	}))
	t.Cleanup(relay.Close)
	to, _ := wallettest.SavedIdentity(t, relay.URL+"/didcomm")
	return to.DID(), posts
}

func waitingFor(to did.ID) outbox.Letter {
	return outbox.Letter{State: outbox.Waiting, Since: time.Now(), To: to, Options: outbox.Options{Anonymous: true, Private: true}}
}

func TestALetterIsGivenUpOnlyOnceItsSenderIsTold(t *testing.T) {
	to, _ := answering(t, 403, `{"error":"no ads","code":"policy_rejected"}`)
	p := Retrier{notify: notice.Print, mail: t.TempDir()}
	putLetter(t, p, waitingFor(to))
	wallettest.WithFullStderr(t, func() { p.RetryAll(t.Context(), false) })
	if got := statesIn(p); got != outbox.Waiting {
		t.Errorf("the letter is %q, want %q", got, outbox.Waiting)
	}
}

func TestAnOversizedFileHoldsUpNoOtherLetter(t *testing.T) {
	to, _ := answering(t, 200, `{"ids":["1"]}`)
	p := Retrier{notify: notice.Print, mail: t.TempDir()}
	e := putLetter(t, p, waitingFor(to))
	path := func(id string) string { return filepath.Join(string(e.box), id) }
	huge := path(idOf(2))
	wallettest.WantError(t, errors.Join(os.Rename(path(e.ID), huge), os.Truncate(huge, 64<<20+1)), "")
	putLetter(t, p, waitingFor(to))
	_, said := wallettest.Printed(t, func() error { p.RetryAll(t.Context(), false); return nil })
	if !strings.Contains(said, "too large for a letter") || !strings.Contains(said, "--cancel 02000000") || statesIn(p) != outbox.Sent {
		t.Errorf("the letters are %q after the news %q, want one sent and the other named", statesIn(p), said)
	}
}

func TestALetterWaitsWhileTheIdentityOfItsWriterIsMissing(t *testing.T) {
	to, posts := answering(t, 200, `{"ids":["1"]}`)
	p, l := Retrier{notify: notice.Print, mail: t.TempDir()}, waitingFor(to)
	l.Identity = "did:x:gone"
	putLetter(t, p, l)
	_, said := wallettest.Printed(t, func() error { p.RetryAll(t.Context(), false); return nil })
	wallettest.WantSaid(t, said, "name its file with --identity")
	if got := statesIn(p); got != outbox.Waiting || posts.Load() > 0 {
		t.Errorf("the letter is %q after %d posts, want %q after none", got, posts.Load(), outbox.Waiting)
	}
}

func TestSendAndFollowNameAnInterruptedLetter(t *testing.T) {
	p := newPenPals(t, stored)
	putLetter(t, p.retrier(), outbox.Letter{State: outbox.Started, Since: time.Now(), To: did.ID(p.To), Name: "bob"})
	_, said := wallettest.Printed(t, func() error { return p.letter(1).Run(t.Context()) })
	wallettest.WantSaid(t, said, "to bob was interrupted")
	p.wantPosts(t, 1)

	ended, stop := context.WithCancel(t.Context())
	stop()
	_, said = wallettest.Printed(t, func() error { p.retrier().Follow(ended); return nil })
	wallettest.WantSaid(t, said, "to bob was interrupted")
}

func TestASendSaysThatItWaitsForAnotherCommand(t *testing.T) {
	box, id := outbox.In(t.TempDir()), idOf(1)
	for held, want := range map[time.Duration]string{time.Second: "", time.Minute: "another command is sending this message; waiting for it"} {
		synctest.Test(t, func(t *testing.T) {
			other, err := box.Lock(id)
			if err != nil {
				t.Fatal(err)
			}
			time.AfterFunc(held, other.Unlock)
			_, said := wallettest.Printed(t, func() error {
				slot, err := awaitSlot(t.Context(), box, id, notice.Print)
				if err == nil {
					slot.Unlock()
				}
				return err
			})
			wallettest.WantSaid(t, said, want)
		})
	}
}

func TestAgeAloneEndsNoOpenLetter(t *testing.T) {
	for state, want := range map[outbox.State]outbox.State{outbox.Started: outbox.Started, outbox.Waiting: outbox.Waiting, outbox.GivenUp: "", outbox.Sent: ""} {
		p := Retrier{notify: notice.Print, mail: t.TempDir(), offline: true}
		putLetter(t, p, outbox.Letter{State: state, Since: time.Now().AddDate(0, 0, -8), To: "did:x:bob"})
		p.retry(t.Context(), func(outbox.Letter) bool { return true })
		if got := statesIn(p); got != want {
			t.Errorf("a letter that was %q eight days ago is %q, want %q", state, got, want)
		}
	}
}

func TestALetterThatAnotherCommandHasChangedIsLeftAlone(t *testing.T) {
	for change, edit := range map[string]func(*outbox.Letter){
		"nothing":   func(*outbox.Letter) {},
		"its state": func(l *outbox.Letter) { l.State = outbox.Sent },
		"its time":  func(l *outbox.Letter) { l.Since = l.Since.Add(time.Hour) },
	} {
		p, l := Retrier{notify: notice.Print, mail: t.TempDir()}, outbox.Letter{State: outbox.Waiting, Since: time.Unix(1e9, 0), To: "did:x:bob", Draft: true}
		listed := putLetter(t, p, l)
		edit(&l)
		putLetter(t, p, l)
		got := false
		err := withSlot(listed, func(*outbox.Slot, outbox.Letter, []byte) error { got = true; return nil })
		if want := change == "nothing"; got != want || err != nil {
			t.Errorf("%s has changed: tried = %v, %v; want %v", change, got, err, want)
		}
	}
}

func TestSendSaysThatALetterWaitsOnlyIfItIsSaved(t *testing.T) {
	u := newUploading(t, 1)
	u.answerWith(func(request) answer { // a folder takes the name of the state file
		wallettest.WantError(t, os.Mkdir(outbox.In(u.Mail).Files(u.letters(t)[0].ID)[1], 0o700), "")
		return mailboxFull
	})
	err := u.send(t, Draft{Text: "hi"})
	wallettest.WantError(t, err, "it cannot wait in the outbox")
	wallettest.WantTemporary(t, err, true)
	u.wantFiles(t)
}

func TestLettersToOthersGoDuringASend(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second) // a letter that waits for the other
	defer cancel()
	var posts atomic.Int32
	both := make(chan struct{})
	theirs := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if posts.Add(1) == 2 {
			close(both)
		}
		select {
		case <-both:
			w.WriteHeader(http.StatusAccepted)
		case <-ctx.Done():
		}
	}))
	defer theirs.Close()
	s := newSend(t, onionEndpoint, theirs.URL)
	other, _ := wallettest.SavedIdentity(t, theirs.URL)
	p := NewRetrier(s.CorrespondentFlags)
	putLetter(t, p, waitingFor(other.DID()))
	wallettest.Printed(t, func() error { return s.Run(ctx) })
	if statesIn(p) != outbox.Sent {
		t.Errorf("the outbox has %q, want the other letter as sent", statesIn(p))
	}
}

func TestALateLetterDoesNotFollowAFailedTry(t *testing.T) {
	for name, tt := range map[string]struct {
		letters, want int32
		oneRecipient  bool
	}{
		"more recipients than turns": {maxQueues + 1, maxQueues, false},
		"two sets of options":        {2, 1, true},
	} {
		p := Retrier{notify: notice.Print, mail: t.TempDir(), until: time.Now().Add(-time.Second)}
		theirs := newStandIn(t, relayOff)
		to, _ := wallettest.SavedIdentity(t, theirs.URL)
		for i := range tt.letters {
			if !tt.oneRecipient {
				to, _ = wallettest.SavedIdentity(t, theirs.URL)
			}
			l := waitingFor(to.DID())
			l.Options.Gatekeeper = strings.Repeat("g", int(i))
			slot, err := outbox.In(p.mail).Lock(idOf(byte(i)))
			if err != nil {
				t.Fatal(err)
			}
			wallettest.WantError(t, slot.Save(l, []byte("{}")), "")
			slot.Unlock()
		}
		_, said := wallettest.Printed(t, func() error { p.RetryAll(t.Context(), false); return nil })
		tries := int32(len(theirs.takePosts()))
		if tries != tt.want || !strings.Contains(said, errLate.Error()) || strings.Count(string(statesIn(p)), "waiting") != int(tt.letters) {
			t.Errorf("%s: %d tries leave %q and say %q; want %d tries, and all letters waiting", name, tries, statesIn(p), said, tt.want)
		}
	}
}
