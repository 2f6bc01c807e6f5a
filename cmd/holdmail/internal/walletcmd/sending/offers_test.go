package sending

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/contacts"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/didcrypt"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/outbox"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/transport"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallettest"
)

// photoBytes is more than a relay with its defaults takes in one envelope, and makes six parts.
const photoBytes = 3e6

// unread returns a draft with a file that must not be opened.
func unread(t *testing.T, text string, size int64) Draft {
	d := Draft{Text: text}
	d.AttachReader("a", size, func() (io.ReadCloser, error) {
		t.Error("the file was opened")
		return nil, io.ErrClosedPipe
	})
	return d
}

func TestTheOffersDecideTheShapeOfADraft(t *testing.T) {
	const (
		down, none = "down", "none"
		tight      = `{"uploadLimit":5242880,"room":6291456}`
		wide       = `{"uploadLimit":41943040,"room":0}`
	)
	for _, tt := range []struct {
		name   string
		bytes  int64
		offers []string
		want   shape
		asked  int
		reason string
	}{
		{"a small draft", 2.9e6, []string{down}, whole, 0, ""},
		{"no form", MaxWholeBytes, []string{none, roomyOffer}, whole, 1, ""},
		{"an envelope that suffices", 16e6, []string{wide}, whole, 1, ""},
		{"the default envelope suffices", 2.94e6, []string{roomyOffer}, whole, 1, ""},
		{"room", 2.95e6, []string{roomyOffer, none}, inParts, 1, ""},
		{"all the room", 147.6e6, []string{roomyOffer}, inParts, 1, ""},
		{"the fallback has room", 4e6, []string{tight, roomyOffer}, inParts, 2, ""},
		{"a large draft passes a relay without a form", MaxWholeBytes + 1, []string{none, roomyOffer}, inParts, 2, ""},
		{"the fallback of a relay that is down", 4e6, []string{down, none}, whole, 2, ""},
		{"one is down, and the draft is small", 4e6, []string{tight, down}, sealed, 2, "502"},
		{"one is down, and the draft is large", 20e6, []string{down, tight}, inParts, 2, "502"},
		{"too little room", 3.5e6, []string{tight}, unfitting, 1, "it has 3.5 MB, and the limit is 3.4 MB, because it has no more room"},
		{"just too little room", 147.65e6, []string{roomyOffer}, unfitting, 1, "it has 147.7 MB, and the limit is 147.6 MB"},
		{"a policy", 20e6, []string{wide}, unfitting, 1, "the limit is 16.7 MB, because the recipient's delivery policy"},
		{"an older relay", 4e6, []string{`{"uploadLimit":5242880}`}, unfitting, 1, "the limit is 2.9 MB, because that relay is too old"},
		{"a small envelope", 4e6, []string{`{"uploadLimit":900000,"room":1e9}`}, unfitting, 1, "the limit is 505 kB, because its envelopes are too small"},
		{"a large draft and no form", 20e6, []string{none}, unfitting, 1, "offers no form (404 Not Found)"},
		{"more than any relay takes", 501e6, []string{`{"uploadLimit":5242880,"room":1e99}`}, unfitting, 1, "the limit is 500 MB"},
		{"that, while the relay is down", 501e6, []string{down}, unfitting, 1, "no relay takes more than 500 MB"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			u := newUploading(t, len(tt.offers))
			for i, offer := range tt.offers {
				u.relays[i].offer = offer
				u.relays[i].answerAll(map[string]answer{down: relayOff, none: errorPage}[offer])
			}
			o, err := u.writer().address(t.Context(), contacts.Contact{DID: u.owner.DID()})
			wallettest.WantError(t, err, "")
			defer o.hangUp()
			o.draft = unread(t, "", tt.bytes)
			got, asked := o.chooseOnce(t.Context()), ""
			for _, f := range u.relays {
				kinds, _ := f.take()
				asked += kinds
			}
			if got.shape != tt.want || asked != strings.Repeat("g", tt.asked) {
				t.Errorf("got the shape %d after the requests %q, want %d after %d queries", got.shape, asked, tt.want, tt.asked)
			}
			wallettest.WantError(t, got.held.err, tt.reason)
			wallettest.WantTemporary(t, got.held.err, tt.reason == "502")
		})
	}
}

func TestSomeWaysHaveNoOffer(t *testing.T) {
	u := newUploading(t, 1)
	party, _ := u.owner.DID().Party()
	for reason, change := range map[string]func(*parcel){
		"--via":     func(p *parcel) { p.Via = deadRelay },
		"mediator":  func(p *parcel) { p.party.Routes = []did.Route{{URI: u.url, RoutingKeys: []string{"did:key:z6Mk"}}} },
		"looked up": func(p *parcel) { p.party.ID = "did:web:ann.example" },
	} {
		p := parcel{party: party, draft: unread(t, "", MaxWholeBytes)}
		change(&p)
		if c := p.choose(t.Context(), false); c.shape != whole {
			t.Errorf("%s: got the shape %d, want a whole envelope", reason, c.shape)
		}
		p.draft = unread(t, "", MaxWholeBytes+1)
		wallettest.WantError(t, p.choose(t.Context(), false).held.err, reason)
	}
	u.want(t, "")
}

func TestWithoutTorOnlyTheSendersRelayKeepsADraftWhole(t *testing.T) {
	turnTorOff(t)
	s := newSend(t, deadRelay, onionEndpoint)
	for _, tt := range []struct {
		tag   string // rules the sender's relay out
		bytes int64
		want  shape
	}{{"", MaxWholeBytes, whole}, {"a", MaxWholeBytes, sealed}, {"", MaxWholeBytes + 1, inParts}} {
		s.Tag = tt.tag
		o, err := s.writer().address(t.Context(), contacts.Contact{DID: did.ID(s.To)})
		wallettest.WantError(t, err, "")
		o.draft = unread(t, "", tt.bytes)
		if got := o.chooseOnce(t.Context()).shape; got != tt.want {
			t.Errorf("%+v: got the shape %d", tt, got)
		}
	}
}

func TestALongTextFailsBeforeItsFilesAreRead(t *testing.T) {
	u := newUploading(t, 1)
	_, err := u.writer().Prepare(t.Context(), contacts.Contact{DID: u.owner.DID()}, unread(t, strings.Repeat("x", 750e3), 20e6))
	wallettest.WantError(t, err, "attach the text as a file")
	u.want(t, "g")
}

func TestAPhotoGoesInPartsAndStaysProved(t *testing.T) {
	u, photo := newUploading(t, 1), draftWith("look", 0, photoBytes, 1)
	u.To, u.Tag = u.To+"@work", "Legal"
	u.answerWith(func(q request) answer {
		path, tag := "/didcomm/as/work", "Legal"
		if q.kind == 'g' {
			path, tag = "/didcomm", ""
		}
		if q.URL.Path != path || q.Header.Get("Holdmail-Tag") != tag || q.RemoteAddr != u.requests[0].RemoteAddr {
			t.Errorf("%c goes to %s with the tag %q; want %s with %q, on the first connection", q.kind, q.URL.Path, q.Header.Get("Holdmail-Tag"), path, tag)
		}
		return answer{}
	})
	wallettest.WantError(t, u.send(t, photo), "")
	if got := u.arrivals; len(got) != 1 || got[0].Proof != didcrypt.Proved {
		t.Errorf("got %d messages, want one that is proved", len(got))
	}
	u.want(t, "gpppppppl", photo)
	u.wantFiles(t)
}

func TestAnEnvelopeThatIsRefusedForItsSizeGoesInParts(t *testing.T) {
	d := draftWith("hi", 10, 20)
	for name, tt := range map[string]struct {
		offer, requests, reason string
		flags                   LetterFlags
	}{
		"with room":          {roomyOffer, "wgppl", "", LetterFlags{}},
		"without the outbox": {roomyOffer, "wgppl", "", LetterFlags{NoOutbox: true}},
		"without room":       {`{"uploadLimit":5242880,"room":0}`, "wg", "too large for the recipient's relay", LetterFlags{}},
	} {
		t.Run(name, func(t *testing.T) {
			u := newUploading(t, 1)
			u.offer, u.NoOutbox = tt.offer, tt.flags.NoOutbox
			u.answerAll(proxyLimit, 'w')
			for range 2 { // nothing of the first stays
				wallettest.WantError(t, u.send(t, d), tt.reason)
				u.want(t, tt.requests, map[bool][]Draft{true: {d}}[tt.reason == ""]...)
				u.wantFiles(t)
			}
		})
	}
}

func TestAnEnvelopeThatMayHaveArrivedIsNotCut(t *testing.T) {
	const advice = "only a new message, with --again"
	u, d := newUploading(t, 2), draftWith("hi", 10, 20)
	u.answerAll(relayOff)
	u.relays[1].answerAll(proxyLimit, 'w')
	wallettest.WantError(t, u.send(t, d), advice)
	u.answerAll(proxyLimit, 'w')
	wallettest.WantError(t, u.send(t, d), advice)
	for _, f := range u.relays {
		f.want(t, "ww")
	}
	u.edit(t, func(l *outbox.Letter) { l.To = "did:x:other" }) // so that it holds up nothing
	u.Again = true
	wallettest.WantError(t, u.send(t, d), "")
	u.want(t, "wgppl", d)
}

func TestAPhotoWaitsSealedUntilARelayShowsWhatItTakes(t *testing.T) {
	photo := draftWith("look", photoBytes)
	for name, tt := range map[string]struct {
		outage       answer
		first, again string
	}{"a relay that is down": {relayOff, "g", "g"}, "the error page of a proxy": {errorPage, "gww", "gee"}} {
		t.Run(name, func(t *testing.T) {
			u := newUploading(t, 1)
			u.answerAll(tt.outage)
			wallettest.WantTemporary(t, u.send(t, photo), true)
			u.want(t, tt.first)
			e := u.retrier().entries()[0]
			before, _ := os.Stat(e.box.File(e.ID))
			wallettest.WantTemporary(t, u.sendWaiting(t), true)
			u.want(t, tt.again)
			if after, _ := os.Stat(e.box.File(e.ID)); !os.SameFile(before, after) || !e.NoFallback {
				t.Errorf("a try in vain has saved the letter again, or NoFallback is %v", e.NoFallback)
			}

			u.answerAll(answer{})
			u.change(func() { u.offer = `{"uploadLimit":5242880,"room":0}` })
			wallettest.WantSaid(t, u.read(t), "waits in the outbox")
			u.wantListed(t, "waiting", "delivery policy")
			u.change(func() { u.offer = roomyOffer })
			u.read(t)
			u.want(t, "ggppppppl", photo)
			u.wantFiles(t, "")
		})
	}
}

func TestTheLastTryOfASealedDraft(t *testing.T) {
	photo := draftWith("look", photoBytes)
	for name, tt := range map[string]struct {
		refused         byte
		requests, state string
	}{"without an offer": {'g', "ggw", "sent"}, "with an offer": {'w', "gppppppl", "sent"}, "that fails": {'l', "gppppppl", "given up"}} {
		t.Run(name, func(t *testing.T) {
			u := newUploading(t, 1)
			u.answerAll(relayOff)
			wallettest.WantTemporary(t, u.send(t, photo), true)
			u.take()
			u.edit(t, func(l *outbox.Letter) { l.Since = time.Now().Add(-outbox.TTL - time.Minute) })
			u.answerAll(relayOff, tt.refused)
			u.read(t)
			u.want(t, tt.requests, map[string][]Draft{"sent": {photo}}[tt.state]...)
			u.wantListed(t, tt.state, "")
		})
	}
}

func TestAPhotoThatCannotWaitSealedGoesWhole(t *testing.T) {
	u, photo := newUploading(t, 1), draftWith("look", photoBytes)
	u.NoOutbox = true
	u.answerAll(relayOff)
	wallettest.WantTemporary(t, u.send(t, photo), true)
	first := u.requests[1].digest
	u.want(t, "gw")
	u.answerAll(answer{})
	wallettest.WantError(t, u.send(t, photo), "")
	if u.requests[0].digest != first {
		t.Error("the repeat has posted other bytes")
	}
	u.want(t, "w", photo)
}

func TestTheAgeOfPartsIsLimitedWhateverTheRelaySays(t *testing.T) {
	for lifetime, want := range map[string]time.Duration{"3": 1500 * time.Millisecond, "604800": 24 * time.Hour, "1e300": 24 * time.Hour, "0": 24 * time.Hour} {
		var o transport.Offer
		wallettest.WantError(t, json.Unmarshal([]byte(`{"lifetime":`+lifetime+`}`), &o), "")
		if got := maxPartAge(o); got != want {
			t.Errorf("the lifetime %s allows %v, want %v", lifetime, got, want)
		}
	}
}

func TestADraftThatWasRefusedWholeIsNotPostedWholeAgain(t *testing.T) {
	u, d := newUploading(t, 1), album("hi", 2)
	for _, outage := range []answer{relayOff, errorPage} {
		u.answerWith(func(q request) answer { return map[byte]answer{'w': proxyLimit, 'g': outage}[q.kind] })
		if outage == relayOff {
			wallettest.WantTemporary(t, u.send(t, d), true)
			u.want(t, "wg")
		}
		wallettest.WantTemporary(t, u.sendWaiting(t), true)
	}
	u.answerAll(answer{})
	wallettest.WantError(t, u.sendWaiting(t), "")
	u.want(t, "g"+"gg"+"gppl", d)
}

func TestARefusalThroughTheSendersRelayEndsAtOnce(t *testing.T) {
	turnTorOff(t)
	s := newSend(t, newStandIn(t, answer{502, `{"error":"delivery failed"}`, "Holdmail-Refused-With: 413"}).URL, onionEndpoint)
	_, err := command(t, func(ctx context.Context) error { return s.sendDraft(ctx, album("hi", 2)) })
	wallettest.WantError(t, err, "is too large")
	wallettest.WantError(t, err, errFallback.Error())
	wallettest.WantTemporary(t, err, false)
}

func TestADraftIsSavedWhileItsRelayIsAskedAgain(t *testing.T) {
	photo := draftWith("look", photoBytes)
	for name, tt := range map[string]struct{ offer, requests, reason string }{
		"parts": {roomyOffer, "ggppppppl", ""},
		"whole": {`{"uploadLimit":20000000}`, "ggw", ""},
		"none":  {`{"uploadLimit":5242880,"room":0}`, "gg", "policy"},
	} {
		t.Run(name, func(t *testing.T) {
			u := newUploading(t, 1)
			u.offer, u.Retry = tt.offer, 60
			u.answerWith(func(request) answer {
				if len(u.requests) == 1 {
					return relayOff
				}
				u.wantListed(t, "sending", "")
				return answer{}
			})
			wallettest.WantError(t, u.send(t, photo), tt.reason)
			u.want(t, tt.requests, map[bool][]Draft{true: {photo}}[tt.reason == ""]...)
			u.wantFiles(t)
		})
	}
}

func TestAnAlarmThatIsInterruptedDuringTheQueryWaits(t *testing.T) {
	u := newUploading(t, 1)
	u.Again = true
	_, err := command(t, func(ctx context.Context) error {
		ctx, interrupt := context.WithCancel(ctx)
		u.answerWith(func(request) answer { interrupt(); return relayOff })
		return u.sendDraft(ctx, draftWith("look", photoBytes))
	})
	wallettest.WantTemporary(t, err, true)
	u.wantListed(t, "waiting", "interrupted")
}

func TestWithoutTheOutboxARepeatAsksAgainIfNothingHasArrived(t *testing.T) {
	u, photo := newUploading(t, 1), draftWith("look", photoBytes)
	u.NoOutbox = true
	u.answerAll(rateLimited)
	wallettest.WantTemporary(t, u.send(t, photo), true)
	u.answerAll(answer{})
	wallettest.WantError(t, u.send(t, photo), "")
	u.want(t, "gw"+"gppppppl", photo)
}

func TestAnAgentThatFailsEveryQueryGetsASealedDraftAfterAMinute(t *testing.T) {
	photo := draftWith("look", photoBytes)
	for name, query := range map[string]func() answer{
		"with a 502":        func() answer { return relayOff },
		"without an answer": func() answer { panic(http.ErrAbortHandler) },
	} {
		t.Run(name, func(t *testing.T) {
			u := newUploading(t, 1)
			u.answerWith(func(request) answer { return query() })
			wallettest.WantTemporary(t, u.send(t, photo), true)
			u.edit(t, func(l *outbox.Letter) { l.Since = l.Since.Add(-2 * briefOutage) })
			wallettest.WantTemporary(t, u.sendWaiting(t), true)
			if kinds, _ := u.take(); strings.Contains(kinds, "w") {
				t.Errorf("an outage has the requests %q, want the draft to stay sealed", kinds)
			}
			u.answerWith(func(q request) answer {
				if q.kind == 'g' {
					return query()
				}
				return map[byte]answer{'e': unexplained}[q.kind]
			})
			wallettest.WantError(t, u.sendWaiting(t), "")
			if _, arrivals := u.take(); len(arrivals) != 1 || !arrivals[0].is(photo) {
				t.Errorf("the agent has got %d messages, want the photo", len(arrivals))
			}
		})
	}
}

// A kill during the post would otherwise show the message twice.
func TestAResealedDraftIsSavedWholeBeforeItIsPosted(t *testing.T) {
	u, photo := newUploading(t, 1), draftWith("look", photoBytes)
	u.answerAll(errorPage)
	wallettest.WantTemporary(t, u.send(t, photo), true)
	u.take()
	u.answerWith(func(q request) answer {
		if q.kind == 'w' && u.retrier().entries()[0].Draft {
			t.Error("the envelope is posted, and the outbox still has the draft")
		}
		return map[byte]answer{'g': errorPage, 'e': unexplained}[q.kind]
	})
	wallettest.WantError(t, u.sendWaiting(t), "")
	if _, arrivals := u.take(); len(arrivals) != 1 || !arrivals[0].is(photo) {
		t.Errorf("the agent has got %d messages, want the photo", len(arrivals))
	}
}
