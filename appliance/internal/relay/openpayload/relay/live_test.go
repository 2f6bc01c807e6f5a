package relay

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/coder/websocket"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/live"
)

// device is a live session of an owner.
type device struct {
	*websocket.Conn
	texts chan string // closed when the session ends
}

// connect turns live receive on, and returns a session of an owner. Unless it confirms, it hangs up after
// the first envelope.
func (w *world) connect(o owner, confirms bool) device {
	w.Live, w.Cached = live.NewHub(1), func([]byte) {}
	boxes, err := Owners{w.Directory}.Boxes(w.t.Context(), did.ID(o.did))
	w.must(err)
	server := httptest.NewServer(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		if err := w.Live.Serve(rw, r, live.Client{Box: boxes[0], Check: func(context.Context) error { return nil }}); err != nil {
			w.t.Error(err)
		}
	}))
	w.t.Cleanup(server.Close)
	w.t.Cleanup(w.Live.Close)
	d := device{texts: make(chan string, 8)}
	d.Conn, _, err = websocket.Dial(w.t.Context(), server.URL, nil)
	w.must(err)
	go d.read(confirms)
	<-d.texts // the welcome
	return d
}

func (d device) read(confirms bool) {
	defer close(d.texts)
	defer d.CloseNow()
	for n := 0; confirms || n < 2; n++ { // the welcome and one envelope
		_, text, err := d.Read(context.Background())
		if err != nil {
			return
		}
		d.texts <- string(text)
	}
}

func (w *world) mustAccept(envelopes ...string) {
	w.t.Helper()
	for _, e := range envelopes {
		_, err := w.accept(e, mailbox.Labels{})
		w.must(err)
	}
}

func (w *world) wantNext(d device, want string) {
	if w.t.Helper(); <-d.texts != want {
		w.t.Errorf("the device has not got %s next", want)
	}
}

func TestAMessageThatWasReceivedLiveLeavesTheCacheUnlessACopyIsWanted(t *testing.T) {
	for _, keep := range []bool{false, true} {
		w := newWorld(t)
		w.LiveCopy = keep
		ann := w.register("ann", "Cache "+here)
		d, first, second := w.connect(ann, true), envelopeFor(ann.did), envelopeFor(ann.did)
		w.mustAccept(first, second)
		w.wantNext(d, first)
		w.wantNext(d, second) // the session has finished with the first
		if n := w.cached(ann); (n == 2) != keep {
			t.Errorf("with LiveCopy = %t the cache has %d of 2 messages", keep, n)
		}
	}
}

func TestAMessageThatIsNotConfirmedStaysInTheCache(t *testing.T) {
	w := newWorld(t)
	ann := w.register("ann", "Cache "+here)
	d, envelope := w.connect(ann, false), envelopeFor(ann.did)
	w.mustAccept(envelope)
	w.wantNext(d, envelope)
	w.Live.Close()
	if n := w.cached(ann); n != 1 {
		t.Errorf("the cache has %d messages, want 1", n)
	}
}

func TestOnlyNewMessagesForTheDIDItselfArePushed(t *testing.T) {
	w := newWorld(t)
	w.LiveCopy = true
	ann := w.register("ann", "Cache "+here)
	d, first, last := w.connect(ann, true), envelopeFor(ann.did), envelopeFor(ann.did)
	var told []string
	w.Cached = func(text []byte) { told = append(told, string(text)) }
	w.mustAccept(first, first, envelopeFor("ann"), last)
	w.wantNext(d, first)
	w.wantNext(d, last)
	if len(told) != 2 || told[0] == told[1] {
		t.Errorf("the other relays were told %q, want two messages", told)
	}
}

func TestARecipientWithoutACacheGetsAMessageLiveAndOnce(t *testing.T) {
	w := newWorld(t)
	ann := w.register("ann")
	d, first, second := w.connect(ann, true), envelopeFor(ann.did), envelopeFor(ann.did)
	w.mustAccept(first, first, second)
	w.wantNext(d, first)
	w.wantNext(d, second)
	if n := w.cached(ann); n != 0 {
		t.Errorf("the cache has %d messages, want none", n)
	}
}

func TestWithoutACacheOrAReceiptTheSenderIsRefused(t *testing.T) {
	w := newWorld(t)
	ann := w.register("ann")
	w.connect(ann, false)
	if _, err := w.accept(envelopeFor(ann.did), mailbox.Labels{}); openpayload.CodeOf(err) != openpayload.DeliveryFailed {
		t.Errorf("Accept = %v, want %s", err, openpayload.DeliveryFailed)
	}
}
