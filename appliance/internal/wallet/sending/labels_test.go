package sending

import (
	"encoding/base64"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestThePersonaOfARecipient(t *testing.T) {
	ann, club := contacts.Contact{Name: "ann", DID: "did:web:ann.example"}, contacts.Contact{Name: "ann@club.example", DID: "did:web:club.example"}
	var w Writer
	w.Notify = notice.Print
	w.Contacts = wallettest.WriteFile(t, "contacts", ann.String()+"\n"+club.String()+"\n")
	for _, tt := range []struct {
		typed        string
		want         contacts.Contact
		persona, err string
	}{
		{typed: "ann", want: ann},
		{typed: "Ann@Work", want: ann, persona: "work"},
		{typed: "ann@club.example", want: club},
		{typed: "ann@club.example@work", want: club, persona: "work"},
		{typed: "did:web:ann.example@shop.example", want: ann, persona: "shop.example"},
		{typed: wallet.InvitationOf(ann.DID) + "@work", want: ann, persona: "work"},
		{typed: ann.DID.Invitation("https://relay.example/@ann"), want: ann},
		{typed: "ann@shop.example", err: "looks like an email address"},
		{typed: "ann@", err: "the name of a persona"},
		{typed: "did:web:ann.example@a/b", err: "the name of a persona"},
		{typed: "bob@work", err: `"bob@work" is neither a DID nor a contact`},
	} {
		t.Run(tt.typed, func(t *testing.T) {
			got, persona, err := w.RecipientWithPersona(tt.typed)
			wallettest.WantError(t, err, tt.err)
			if got != tt.want || persona != tt.persona {
				t.Errorf("got %+v as %q, want %+v as %q", got, persona, tt.want, tt.persona)
			}
		})
	}
}

// labelRelay notes the URL and the tag of each post.
type labelRelay struct {
	url string

	mu     sync.Mutex // guards the rest
	status int
	posts  []string
}

func newLabelRelay(t *testing.T, status int) *labelRelay {
	l := &labelRelay{status: status}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		l.mu.Lock()
		defer l.mu.Unlock()
		l.posts = append(l.posts, r.RequestURI+" "+r.Header.Get("Holdmail-Tag"))
		w.WriteHeader(l.status)
	}))
	t.Cleanup(server.Close)
	l.url = server.URL
	return l
}

// accept forgets the posts so far, and accepts all further ones.
func (l *labelRelay) accept() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.status, l.posts = http.StatusAccepted, nil
}

func (l *labelRelay) wantPosts(t *testing.T, want ...string) {
	t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	if !slices.Equal(l.posts, want) {
		t.Errorf("the posts are %q, want %q", l.posts, want)
	}
}

func TestLabelsGoFromTheOutboxToTheFallback(t *testing.T) {
	first, second := newLabelRelay(t, http.StatusServiceUnavailable), newLabelRelay(t, http.StatusServiceUnavailable)
	s := newSend(t, deadRelay, deadRelay)
	s.To, s.Text = withEndpoints(first.url+"/didcomm/as/home", second.url+"/in?n=1"), new("hi")
	s.Tag, s.Persona = " 5% für", "work"
	wallettest.WantTemporary(t, run(t, s), true)
	first.wantPosts(t, "/didcomm/as/work %205%25%20f%C3%BCr")
	second.accept()
	retryAll(t, s)
	second.wantPosts(t, "/in/as/work?n=1 %205%25%20f%C3%BCr")
}

func TestOtherLabelsMakeAnotherMessage(t *testing.T) {
	s := newSend(t, deadRelay, deadRelay)
	all := []outbox.Labels{{}, {Tag: "a"}, {Tag: "b"}, {Persona: "a"}, {Tag: "a", Persona: "a"}}
	for _, labels := range all {
		s.Tag, s.Persona = labels.Tag, labels.Persona
		wallettest.WantTemporary(t, run(t, s), true)
		wallettest.WantTemporary(t, run(t, s), true)
	}
	if got := len(NewRetrier(s.CorrespondentFlags).entries()); got != len(all) {
		t.Errorf("%d letters wait, want %d", got, len(all))
	}
}

func TestATaggedLetterWaitsForTorAndHoldsUpNoOther(t *testing.T) {
	turnTorOff(t)
	own := newStandIn(t, answer{status: http.StatusOK, body: `{"ids":["1"]}`})
	s := newSend(t, own.URL, onionEndpoint)
	s.Tag = "Legal"
	wallettest.WantTemporary(t, run(t, s), true)
	retryAll(t, s)
	s.Tag, s.Persona = "", "work"
	wallettest.WantError(t, run(t, s), "")
	if posts, state := len(own.takePosts()), statesIn(NewRetrier(s.CorrespondentFlags)); posts != 1 || state != outbox.Waiting {
		t.Errorf("the sender's relay has %d letters, and the outbox %q; want one, and one that waits", posts, state)
	}
}

func TestALabelledLetterSkipsMediators(t *testing.T) {
	mediator, relay := newLabelRelay(t, http.StatusAccepted), newLabelRelay(t, http.StatusAccepted)
	mediatorDID := wallettest.NewAddress(t, mediator.url).DID()
	routed := ".S" + base64.RawURLEncoding.EncodeToString([]byte(`{"t":"dm","s":{"uri":"`+mediator.url+`","r":["`+string(mediatorDID)+`"]}}`))
	s := newSend(t, deadRelay, deadRelay)
	s.To, s.Persona = withEndpoints(string(mediatorDID))+routed, "work"
	err := run(t, s)
	wallettest.WantError(t, err, "only through a mediator")
	wallettest.WantTemporary(t, err, false)
	s.To, s.Tag, s.Persona = withEndpoints(string(mediatorDID), relay.url), "Legal", ""
	wallettest.WantError(t, run(t, s), "")
	mediator.wantPosts(t)
	relay.wantPosts(t, "/ Legal")
}
