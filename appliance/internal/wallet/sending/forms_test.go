package sending

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/unbase64"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

const (
	roomyOffer = `{"uploadLimit":5242880,"room":268435456,"lifetime":604800}`
	rawOffer   = `{"uploadLimit":5242880,"room":268435456,"lifetime":604800,"rawParts":true,"encodings":["x-unbase64"]}`
)

var (
	errorPage   = answer{status: 404, body: "<html>"}
	noForm      = answer{status: 200, body: "<html>"}
	rateLimited = answer{429, `{"error":"Rate limit exceeded"}`, "Retry-After: 60"}
)

// request is what a formRelay is asked: 'g' for the form, 'p' to store a part, 'l' a letter with links, 'w' a message with
// its files inside, 't' a text, and 'e' an empty body.
type request struct {
	kind   byte
	digest [sha256.Size]byte
	isRaw  bool // it is a raw part
	*http.Request
}

// arrival is a message that a formRelay has stored.
type arrival struct {
	didcrypt.Opened
	text   string
	digest [sha256.Size]byte
	files  [][]byte // nil for one whose parts the relay lacks
}

// formRelay is a relay with a form, which opens what it stores.
type formRelay struct {
	url   string
	owner *identity.Identity

	address     string
	connections atomic.Int64 // that are open

	mu    sync.Mutex // guards the rest, but is not held during answer
	offer string
	// answer may stand in for the relay. With the status 0 the relay answers, and with a negative one it also stores the envelope.
	answer   func(request) answer
	requests []request
	parts    map[[sha256.Size]byte][]byte
	arrivals []arrival
	losses   int  // how often it has lost its parts; this is also its receipt
	isOld    bool // it gives no receipts
}

// lose makes the relay forget its parts, as after a restored backup.
func (f *formRelay) lose() {
	f.change(func() {
		clear(f.parts)
		f.losses++
	})
}

func (f *formRelay) receipt() (receipt string) {
	f.change(func() {
		if !f.isOld {
			receipt = fmt.Sprint(f.losses)
		}
	})
	return receipt
}

// refusesReceipt reports whether a request has a receipt from before the last loss.
func (f *formRelay) refusesReceipt(r *http.Request) bool {
	given := r.Header.Get("Holdmail-Receipt")
	return given != "" && slices.ContainsFunc(strings.Split(given, ","), func(r string) bool { return r != f.receipt() })
}

func (f *formRelay) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body := io.Reader(r.Body)
	if r.Header.Get("Content-Encoding") == unbase64.Name {
		body = unbase64.NewReader(body)
	}
	envelope, err := io.ReadAll(body)
	if err != nil {
		return
	}
	opened, _ := didcrypt.Open(envelope, wallet.SecretsOf(f.owner), did.ID.Party)
	q, files := request{kind: 'w', digest: sha256.Sum256(envelope), Request: r}, opened.Message.Attachments
	switch {
	case r.Method == http.MethodGet:
		q.kind = 'g'
	case len(envelope) == 0:
		q.kind = 'e'
	case didcrypt.IsPart(bytes.NewReader(envelope)):
		q.kind, q.isRaw = 'p', didcrypt.IsRawPart(bytes.NewReader(envelope))
	case len(files) == 0:
		q.kind = 't'
	case slices.ContainsFunc(files, func(a didcrypt.Attachment) bool { return a.Parts() != nil }):
		q.kind = 'l'
	}
	f.mu.Lock()
	f.requests = append(f.requests, q)
	standIn, offer := f.answer, f.offer
	f.mu.Unlock()
	var a answer
	if standIn != nil {
		a = standIn(q)
	}
	if a.status <= 0 && f.refusesReceipt(r) {
		a = answer{status: cmp.Or(-a.status, http.StatusPreconditionFailed), body: `{"error":"parts are lost"}`}
	} else if a.status == 0 && q.kind == 'p' {
		w.Header().Set("Holdmail-Receipt", f.receipt())
	}
	if a.status <= 0 && len(envelope) > 0 {
		f.store(q, opened)
	}
	if a.status == 0 && q.kind == 'g' {
		fmt.Fprintf(w, `<html><section data-offer="%s">`, base64.StdEncoding.EncodeToString([]byte(offer)))
		return
	}
	if name, value, ok := strings.Cut(a.header, ": "); ok {
		w.Header().Set(name, value)
	}
	w.WriteHeader(cmp.Or(max(a.status, -a.status), http.StatusAccepted))
	io.WriteString(w, a.body)
}

func (f *formRelay) store(q request, opened didcrypt.Opened) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if q.kind == 'p' {
		f.parts[q.digest] = opened.Message.Attachments[0].Content
		return
	}
	m := arrival{Opened: opened, digest: q.digest}
	m.text, _ = opened.Message.Text()
	for _, a := range opened.Message.Attachments {
		content := append([]byte{}, a.Content...)
		for _, link := range a.Parts() {
			if content = append(content, f.parts[link.Digest]...); int64(len(f.parts[link.Digest])) != link.Bytes {
				content = nil
				break
			}
		}
		m.files = append(m.files, content)
	}
	f.arrivals = append(f.arrivals, m)
}

func (f *formRelay) countConnections(_ net.Conn, state http.ConnState) {
	switch state {
	case http.StateNew:
		f.connections.Add(1)
	case http.StateClosed:
		f.connections.Add(-1)
	}
}

// awaitPosts returns once the relay has served all posts of a command that has ended, also those that it has broken off.
func (f *formRelay) awaitPosts(t *testing.T) {
	last, err := net.Dial("tcp", f.address)
	wallettest.WantError(t, err, "")
	defer last.Close()
	last.(*net.TCPConn).CloseWrite()
	io.Copy(io.Discard, last) // the relay has accepted all earlier connections when it closes this one
	for began := time.Now(); f.connections.Load() > 0; time.Sleep(time.Millisecond) {
		if time.Since(began) > time.Minute {
			t.Fatal("the command has left a connection open")
		}
	}
}

// change calls edit while no request reads the relay.
func (f *formRelay) change(edit func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	edit()
}

func (f *formRelay) answerWith(standIn func(request) answer) { f.change(func() { f.answer = standIn }) }

// answerAll gives one answer to all requests, or only to those of some kinds.
func (f *formRelay) answerAll(a answer, kinds ...byte) {
	f.answerWith(func(q request) answer {
		if len(kinds) > 0 && !slices.Contains(kinds, q.kind) {
			return answer{}
		}
		return a
	})
}

// breakAfter gives an answer to all requests once the relay has so many parts.
func (f *formRelay) breakAfter(parts int, a answer) {
	f.answerWith(func(request) (given answer) {
		f.change(func() {
			if len(f.parts) >= parts {
				given = a
			}
		})
		return given
	})
}

// take returns the kinds of the requests since the last call, and the messages that have arrived.
func (f *formRelay) take() (kinds string, arrivals []arrival) {
	f.change(func() {
		for _, q := range f.requests {
			kinds += string(q.kind)
		}
		arrivals, f.requests, f.arrivals = f.arrivals, nil, nil
	})
	return kinds, arrivals
}

// want fails the test unless the relay has had these requests since the last call, and has got these drafts whole.
func (f *formRelay) want(t *testing.T, kinds string, drafts ...Draft) {
	t.Helper()
	got, arrivals := f.take()
	if got != kinds || !slices.EqualFunc(arrivals, drafts, arrival.is) {
		t.Errorf("the relay had the requests %q and got %d messages; want %q and %d whole ones", got, len(arrivals), kinds, len(drafts))
	}
}

func (m arrival) is(d Draft) bool {
	return m.text == d.Text && slices.EqualFunc(m.files, d.files, func(got []byte, f file) bool { return got != nil && bytes.Equal(got, f.content) })
}

// uploading is a sender, and a recipient whose relays have forms.
type uploading struct {
	Send
	*formRelay // the first of relays
	relays     []*formRelay
}

// newUploading returns a sender that posts one part at a time, so that the requests have one order.
func newUploading(t *testing.T, relays int) uploading {
	usual := maxInFlight
	maxInFlight = 1
	t.Cleanup(func() { maxInFlight = usual })
	return newUploadingAtOnce(t, relays)
}

func newUploadingAtOnce(t *testing.T, relays int) (u uploading) {
	var urls []string
	for range relays {
		f := &formRelay{offer: roomyOffer, parts: map[[sha256.Size]byte][]byte{}}
		server := httptest.NewUnstartedServer(f)
		server.Config.ConnState = f.countConnections
		server.Start()
		t.Cleanup(server.Close)
		f.url, f.address = server.URL+"/didcomm", server.Listener.Addr().String()
		u.relays, urls = append(u.relays, f), append(urls, f.url)
	}
	owner := wallettest.NewAddress(t, urls[0], urls[1:]...)
	for _, f := range u.relays {
		f.owner = owner
	}
	u.formRelay, u.To, u.Mail, u.Private = u.relays[0], string(owner.DID()), t.TempDir(), true
	_, u.Identity = wallettest.SavedIdentity(t, deadRelay)
	u.Notify = notice.Print
	return u
}

// draftWith returns a draft with a file of each size.
func draftWith(text string, sizes ...int) Draft {
	d := Draft{Text: text}
	for i, size := range sizes {
		d.Attach(fmt.Sprint(i, ".jpg"), bytes.Repeat([]byte{byte(i), 1, 2, 3, 4, 5, 6}, size/7+1)[:size])
	}
	return d
}

func (u uploading) retrier() Retrier { return NewRetrier(u.CorrespondentFlags) }

// command runs f without showing what it prints, and returns its standard error.
func command(t *testing.T, f func(context.Context) error) (said string, err error) {
	_, said = wallettest.Printed(t, func() error { err = f(t.Context()); return nil })
	return said, err
}

func (u uploading) send(t *testing.T, d Draft) error {
	_, err := command(t, func(ctx context.Context) error { return u.sendDraft(ctx, d) })
	return err
}

func (u uploading) sendWaiting(t *testing.T) error {
	_, err := command(t, u.retrier().SendWaiting)
	return err
}

func (u uploading) read(t *testing.T) string {
	said, _ := command(t, func(ctx context.Context) error { u.retrier().RetryAll(ctx, false); return nil })
	return said
}

// lettersIn returns the letters in the outbox of a mail folder, in their order.
func lettersIn(t *testing.T, mail string) (letters []outbox.Letter) {
	t.Helper()
	ids, err := outbox.In(mail).IDs()
	wallettest.WantError(t, err, "")
	for _, id := range ids {
		if l, err := outbox.In(mail).Letter(id); err == nil {
			letters = append(letters, l)
		}
	}
	slices.SortFunc(letters, func(a, b outbox.Letter) int { return cmp.Compare(a.Place, b.Place) })
	return letters
}

func (u uploading) letters(t *testing.T) []outbox.Letter { return lettersIn(t, u.Mail) }

// editAll changes the records of the letters in a mail folder.
func editAll(t *testing.T, mail string, change func(*outbox.Letter)) {
	t.Helper()
	for _, l := range lettersIn(t, mail) {
		slot, err := outbox.In(mail).Lock(l.ID)
		wallettest.WantError(t, err, "")
		_, envelope, err := slot.Load()
		change(&l)
		wallettest.WantError(t, cmp.Or(err, slot.Save(l, envelope), slot.Update(l)), "")
		slot.Unlock()
	}
}

// edit changes the saved letters that are open.
func (u uploading) edit(t *testing.T, change func(*outbox.Letter)) {
	t.Helper()
	editAll(t, u.Mail, func(l *outbox.Letter) {
		if l.IsOpen() {
			change(l)
		}
	})
}

// wantFiles fails the test unless the files in the outbox have these endings after their ids. It ignores the state file of a letter.
func (u uploading) wantFiles(t *testing.T, endings ...string) {
	t.Helper()
	files, _ := os.ReadDir(string(outbox.In(u.Mail)))
	var got []string
	for _, f := range files {
		if ending := filepath.Ext(f.Name()); ending != ".state" || len(endings) == 0 {
			got = append(got, ending)
		}
	}
	if !slices.Equal(got, endings) {
		t.Errorf("the files of the outbox end with %q, want %q", got, endings)
	}
}

func (u uploading) wantListed(t *testing.T, state, reason string) {
	t.Helper()
	listed, err := u.retrier().List()
	if text, _ := json.Marshal(listed); err != nil || len(listed) != 1 || listed[0].State != state || !strings.Contains(listed[0].Reason, reason) {
		t.Errorf("the outbox lists %s, %v; want one message that is %s, with the reason %q", text, err, state, reason)
	}
}
