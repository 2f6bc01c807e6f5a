package sending

import (
	"context"
	"encoding/json"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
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
		down, none, page = "down", "none", "page"
		tight            = `{"uploadLimit":5242880,"room":6291456}`
		wide             = `{"uploadLimit":41943040,"room":0}`
	)
	for _, tt := range []struct {
		name   string
		bytes  int64
		offers []string
		want   shape
		asked  string
		reason string
	}{
		{"a small draft", 550e3, []string{down}, whole, "", ""},
		{"no form", MaxWholeBytes, []string{none, roomyOffer}, whole, "g", ""},
		{"an envelope that suffices", 16e6, []string{wide}, whole, "g", ""},
		{"the default envelope suffices", 2.94e6, []string{roomyOffer}, whole, "g", ""},
		{"room", 2.95e6, []string{roomyOffer, none}, inParts, "g", ""},
		{"all the room", 147.6e6, []string{roomyOffer}, inParts, "g", ""},
		{"the fallback has room", 4e6, []string{tight, roomyOffer}, inParts, "gg", ""},
		{"a large draft passes a relay without a form", MaxWholeBytes + 1, []string{none, roomyOffer}, inParts, "gg", ""},
		{"the fallback of a relay that is down", 4e6, []string{down, none}, whole, "geg", ""},
		{"one is down, and the draft is small", 4e6, []string{tight, down}, sealed, "gge", "502"},
		{"one is down, and the draft is large", 20e6, []string{down, tight}, inParts, "gg", "502"},
		{"too little room", 3.5e6, []string{tight}, unfitting, "g", "it has 3.5 MB, and the limit is 3.4 MB; its operator can raise ARCHON_DIDCOMM_MAX_RECIPIENT_BYTES"},
		{"just too little room", 147.65e6, []string{roomyOffer}, unfitting, "g", "it has 147.7 MB, and the limit is 147.6 MB"},
		{"a policy", 20e6, []string{wide}, unfitting, "g", "the limit is 16.7 MB, because the recipient's delivery policy"},
		{"an older relay", 4e6, []string{`{"uploadLimit":5242880}`}, unfitting, "g", "the limit is 2.9 MB, because that relay is too old"},
		{"a small envelope", 4e6, []string{`{"uploadLimit":900000,"room":1e9}`}, unfitting, "g", "the limit is 505 kB, because its envelopes are too small"},
		{"a large draft and no form", 20e6, []string{none}, unfitting, "g", "offers no form"},
		{"a large draft and an error page", 20e6, []string{page}, inParts, "g", "404"},
		{"a small draft and an error page", 4e6, []string{page}, sealed, "gee", "404"},
		{"more than any relay takes", 501e6, []string{`{"uploadLimit":5242880,"room":1e99}`}, unfitting, "", "no relay takes more than 500 MB"},
		{"that, at a relay with little room", 5e9, []string{tight}, unfitting, "", "no relay takes more than 500 MB"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			u := newUploading(t, len(tt.offers))
			for i, offer := range tt.offers {
				u.relays[i].offer = offer
				u.relays[i].answerAll(map[string]answer{down: relayOff, none: noForm, page: errorPage}[offer])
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
			if got.shape != tt.want || asked != tt.asked {
				t.Errorf("got the shape %d after the requests %q, want %d after %q", got.shape, asked, tt.want, tt.asked)
			}
			wallettest.WantError(t, got.held.err, tt.reason)
			wallettest.WantTemporary(t, got.held.err, tt.reason == "502" || tt.reason == "404")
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
		if c := p.choose(t.Context()); c.shape != whole {
			t.Errorf("%s: got the shape %d, want a whole envelope", reason, c.shape)
		}
		p.draft, p.relays = unread(t, "", MaxWholeBytes+1), nil
		wallettest.WantError(t, p.choose(t.Context()).held.err, reason)
	}
	u.want(t, "")
}

func TestWithoutTorOnlyTheSendersRelayLetsADraftGo(t *testing.T) {
	turnTorOff(t)
	s := newSend(t, deadRelay, onionEndpoint)
	for _, tt := range []struct {
		tag    string // rules the sender's relay out
		bytes  int64
		want   shape
		isHeld bool
	}{{"", MaxWholeBytes, whole, false}, {"a", MaxWholeBytes, sealed, true}, {"", MaxWholeBytes + 1, inParts, true}} {
		s.Tag = tt.tag
		o, err := s.writer().address(t.Context(), contacts.Contact{DID: did.ID(s.To)})
		wallettest.WantError(t, err, "")
		o.draft = unread(t, "", tt.bytes)
		if got := o.chooseOnce(t.Context()); got.shape != tt.want || (got.held.err != nil) != tt.isHeld {
			t.Errorf("%+v: got the shape %d, and the error %v", tt, got.shape, got.held.err)
		}
	}
}

func TestALongTextFailsBeforeItsFilesAreRead(t *testing.T) {
	u := newUploading(t, 1)
	_, err := u.writer().Prepare(t.Context(), "", contacts.Contact{DID: u.owner.DID()}, unread(t, strings.Repeat("x", 750e3), 20e6))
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
	u.want(t, "gppppppl", photo)
	u.wantFiles(t)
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
		"parts": {roomyOffer, "gegppppppl", ""},
		"whole": {`{"uploadLimit":20000000}`, "gegw", ""},
		"none":  {`{"uploadLimit":5242880,"room":0}`, "geg", "policy"},
	} {
		t.Run(name, func(t *testing.T) {
			u := newUploading(t, 1)
			u.offer, u.Retry = tt.offer, 60
			u.answerWith(func(request) answer {
				if len(u.requests) <= 2 {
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
