//go:build slow

package e2e

import (
	"bytes"
	"compress/gzip"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/tests/proxytest"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// formSite is a relay behind a proxy, with an owner whose address names the proxy.
type formSite struct {
	relay     *relay
	url, link string
	ann       *penPal
	deposits  events                           // the bodies that were posted to the endpoint, without gzip
	instead   atomic.Pointer[http.HandlerFunc] // answers the next request for the endpoint
	always    atomic.Pointer[http.HandlerFunc] // answers the others
}

func newFormSite(t testing.TB, settings ...string) *formSite {
	t.Helper()
	s := &formSite{relay: startRelay(t, settings...)}
	proxy := httptest.NewServer(s)
	t.Cleanup(func() {
		proxy.CloseClientConnections()
		proxy.Close()
	})
	s.url, s.ann = proxy.URL, newPenPal(t).at(t, proxy.URL)
	s.link = s.ann.link(t)
	return s
}

func (s *formSite) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	renewsOffer := r.Method == http.MethodGet && r.Header.Get("Accept") == "application/json"
	if r.URL.Path == "/didcomm" && !renewsOffer {
		if r.Method == http.MethodPost {
			body, err := io.ReadAll(r.Body)
			if err != nil {
				return
			}
			s.deposits.add(string(withoutGzip(body)))
			r.Body = io.NopCloser(bytes.NewReader(body))
		}
		if h := s.instead.Swap(nil); h != nil {
			(*h)(w, r)
			return
		}
		if h := s.always.Load(); h != nil && *h != nil {
			(*h)(w, r)
			return
		}
	}
	s.passOn(w, r)
}

func withoutGzip(body []byte) []byte {
	if plain, err := gzip.NewReader(bytes.NewReader(body)); err == nil {
		body, _ = io.ReadAll(plain) // the relay refuses a damaged body
	}
	return body
}

func (s *formSite) passOn(w http.ResponseWriter, r *http.Request) {
	proxytest.To(s.relay.URL).ServeHTTP(w, r)
}

func (s *formSite) next(h http.HandlerFunc) { s.instead.Store(&h) }

func (s *formSite) nextGets(status int, body string) {
	s.next(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		io.WriteString(w, body)
	})
}

func savedAs(t testing.TB, name string, content []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func noiseOf(size int) []byte {
	content := make([]byte, size)
	rand.Read(content)
	return content
}

func wantContent(t testing.TB, path string, want []byte) {
	t.Helper()
	if got, err := os.ReadFile(path); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%s has %d bytes, %v; want the %d that were chosen", path, len(got), err, len(want))
	}
}

func TestTheForm(t *testing.T) {
	t.Parallel()
	inEachBrowser(t, func(t *testing.T, browser string) {
		b := openTab(t, nil, browser)
		b.inOrder = true
		for _, story := range []struct {
			name  string
			check func(*testing.T, *tab)
		}{
			{"carries a text, a name and files", checkFormMessage},
			{"writes to another project's wallet", checkFormWithLibrary},
			{"needs the relay's receipt", checkFormReceipt},
			{"delivers a draft once although a receipt is lost", checkFormLostReceipt},
			{"follows the limits and policies of the relay", checkFormRefusals},
			{"posts no draft that cannot arrive", checkFormDrafts},
			{"explains its absence", checkFormAbsence},
			{"shrinks a photo only if asked", checkFormOriginals},
			{"removes positions unless asked", checkFormPositions},
			{"asks before it sends what it cannot clean", checkFormUncleanFile},
			{"removes the position from a file that it holds open", checkFormPositionOfAnOpenFile},
			{"computes X25519 if the browser fails to", checkFormWithoutX25519},
			{"copies a file when it is chosen", checkFormCopies},
			{"holds larger files open on Android", checkFormOpenFiles},
			{"takes dropped and pasted files", checkFormDrops},
			{"advises on photos", checkFormPhotoAdvice},
		} {
			t.Run(story.name, func(t *testing.T) { story.check(t, b) })
		}
	})
}

func checkFormMessage(t *testing.T, b *tab) {
	const text, name = " Grüße,\nthe word is swordfish ", "<b>Vertrag ü.pdf"
	s, scan := newFormSite(t), noiseOf(2_900_000)
	b.write(t, s.link, text, savedAs(t, name, scan), savedAs(t, "empty", nil))
	b.sees(t, "body", "up to 3.4 MB", name, "whoever made this link", "No answer comes", "wallet")
	b.do(t, "click", "#name")
	b.do(t, "type", "Cleo")
	b.click(t, "#send", "Sent", "expires without notice")
	b.click(t, "#send", "Sent") // another click neither sends again nor hides the receipt

	got := s.ann.reads(t, text+"\nCleo")[0]
	if got.Proved || got.Claimed != "" || len(got.Attachments) != 2 || got.Attachments[0].Name != name || got.Attachments[0].MediaType != "application/pdf" {
		t.Fatalf("read prints %+v, want no sender and both files", got)
	}
	wantContent(t, got.Attachments[0].Path, scan)
	wantContent(t, got.Attachments[1].Path, nil)

	for range 2 { // after a receipt, the same words are a new message
		b.do(t, "click", "#text")
		b.do(t, "type", "ring")
		if stale := b.text(t, "#status"); stale != "" {
			t.Errorf("beside a new draft the page reports %q", stale)
		}
		b.click(t, "#send", "Sent")
	}
	s.ann.reads(t, "ring\nCleo,ring\nCleo")
}

// The library's DID has its key for encryption in the second place.
func checkFormWithLibrary(t *testing.T, b *tab) {
	r, wallets, file := startRelay(t), startLibrary(t, "didcomm-node"), noiseOf(1000)
	bob := wallets.create(t, r.URL+"/didcomm/")
	b.write(t, did.ID(bob).Invitation(r.URL+"/didcomm"), "hello", savedAs(t, "key", file))
	b.click(t, "#send", "Sent")
	got := wallets.do(t, extra{"open": wallets.fetchOne(t, r, bob)}).Message
	if got.From != "" || got.Body.Content != "hello" || len(got.Attachments) != 1 || got.Attachments[0].Data.Base64 != base64.RawURLEncoding.EncodeToString(file) {
		t.Errorf("the library opens %+v, want the text and the file", got)
	}
}

func checkFormReceipt(t *testing.T, b *tab) {
	const failed, unknown = "did not get through", "Your message may have arrived"
	responses := []struct {
		status              int
		body, title, advice string
	}{
		{413, "<h1>Request Entity Too Large</h1>", failed, "smaller files"},
		{403, "null", failed, "Tell the person"},
		{200, "<h1>Log in</h1>", unknown, "log in"},
		{200, `{"ids":["1"]}`, unknown, "No confirmation"},
		{202, "", unknown, "may also be off"},
		{202, `{"ids":[]}`, unknown, "No confirmation"},
		{429, `{"error":"mailbox full"}`, "An earlier attempt may have arrived", "read their mail"},
	}
	s := newFormSite(t)
	b.write(t, s.link, "hello")
	for _, r := range responses {
		s.nextGets(r.status, r.body)
		b.click(t, "#send", r.title, r.advice)
	}
	if all := s.deposits.all(); len(all) != len(responses) || len(slices.Compact(all)) != 1 {
		t.Errorf("%d clicks have posted %q, want the same bytes for each", len(responses), s.deposits.all())
	}
	if got := b.do(t, "evaluate", "outcomeOf(408, {}).advice"); !strings.Contains(got, "too slow") { // a browser may repeat a real 408 by itself
		t.Errorf("the advice for a 408 is %q, want that the line is too slow", got)
	}
	if leaves := b.do(t, "evaluate", "dispatchEvent(new Event('beforeunload', { cancelable: true }))"); leaves != "false" {
		t.Error("a reload would drop the draft without a question")
	}
	b.do(t, "click", "#text")
	b.do(t, "type", " again")
	b.click(t, "#send", "Sent")
	s.ann.reads(t, "hello again")
}

func checkFormLostReceipt(t *testing.T, b *tab) {
	s, file, stored := newFormSite(t), savedAs(t, "scan", noiseOf(1000)), make(chan struct{})
	b.write(t, s.link, "once", file)
	s.next(func(_ http.ResponseWriter, r *http.Request) {
		s.passOn(httptest.NewRecorder(), r)
		close(stored)
		<-r.Context().Done()
	})
	b.do(t, "click", "#send")
	b.sees(t, "#status", "Sending")
	<-stored
	b.sees(t, "textarea:disabled", "once")
	b.do(t, "click", "#send")
	b.click(t, "#stop", "may have arrived", "You have stopped")
	s.ann.reads(t, "once")

	s.relay.kill(t)
	s.relay.start(t)
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	b.do(t, "click", "#text")
	b.do(t, "type", "x")
	b.do(t, "press", "Backspace")
	b.click(t, "#send", "Sent")
	s.ann.reads(t, "")
	if n := len(s.deposits.all()); n != 2 {
		t.Errorf("the page has posted %d times, want twice", n)
	}

	b.write(t, s.link, "into silence")
	s.next(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	b.do(t, "evaluate", "window.timers = []; window.setTimeout = (f, ms) => timers.push({ f, ms }); 0")
	b.do(t, "click", "#send")
	eventually(t, time.Minute, func() (bool, string) { return s.instead.Load() == nil, "the page has not posted" })
	b.do(t, "evaluate", "timers.findLast(({ ms }) => ms > 60000).f()")
	b.sees(t, "#status", "Waiting for a connection")
	b.click(t, "#stop", "may have arrived")
}

func checkFormRefusals(t *testing.T, b *tab) {
	s := newFormSite(t, "HOLDMAIL_MAX_RECIPIENT_MESSAGES=1")
	s.ann.must(t, "send", string(s.ann.DID), "first")
	b.write(t, s.link, "second")
	b.click(t, "#send", "did not get through", "no room")
	s.ann.reads(t, "first")
	b.click(t, "#send", "Sent")
	s.ann.reads(t, "second")

	work := newPenPal(t).at(t, s.url+"/didcomm/as/work")
	b.write(t, work.link(t), "to a persona that does not exist")
	b.click(t, "#send", "did not get through", "refused")
}

func checkFormDrafts(t *testing.T, b *tab) {
	s := newFormSite(t, "ARCHON_DIDCOMM_UPLOAD_LIMIT=100000")
	b.write(t, s.link, " \n")
	b.click(t, "#send")
	b.sees(t, "form", "Write something")

	b.do(t, "choose", savedAs(t, "large", noiseOf(56_000)))
	b.click(t, "#send", "the limit for one message is 55 kB")
	b.click(t, "#attachments button")
	b.do(t, "evaluate", "File.prototype.arrayBuffer = () => Promise.reject(new DOMException('', 'NotReadableError'))")
	b.do(t, "choose", savedAs(t, "gone.txt", noiseOf(10)))
	b.sees(t, "#attachments", "gone.txt")
	b.click(t, "#send", "gone.txt cannot be read")
	b.wantUntranslated(t, "Remove gone.txt")

	var many []string
	for i := range 101 {
		many = append(many, savedAs(t, fmt.Sprintf("%0200d", i), noiseOf(500)))
	}
	b.write(t, s.link, "many", many...)
	b.sees(t, "#refused", "Nothing was added", "can have 100 files", "Zip them")
	b.do(t, "choose", many[:100]...)
	b.sees(t, "#attachments li:nth-child(100)", "99")
	b.click(t, "#send", "too large") // because of their names
	if n := len(s.deposits.all()); n != 0 {
		t.Errorf("the page has posted %d times, want never", n)
	}
	b.write(t, s.link, "", savedAs(t, "fits", noiseOf(55_000)))
	b.click(t, "#send", "Sent")

	s = newFormSite(t, "ARCHON_DIDCOMM_UPLOAD_LIMIT=64mb", "ARCHON_DIDCOMM_MAX_RECIPIENT_BYTES=128mb")
	b.write(t, s.link, "")
	if got := b.do(t, "evaluate", "envelopeLimit(offer)"); got != fmt.Sprint(16<<20) {
		t.Errorf("one envelope takes %s bytes, want 16 MiB", got)
	}
}

func checkFormAbsence(t *testing.T, b *tab) {
	wantNoForm := func(link, reason string) {
		t.Helper()
		b.do(t, "open", link)
		b.sees(t, "body", reason, "what a form needs", "wallet app")
		if all := b.text(t, "p, li"); all != b.text(t, "#reason") {
			t.Errorf("the page shows %q, want one paragraph", all)
		}
		if form := b.text(t, "form"); form != "" {
			t.Errorf("beside %q the page shows the form %q", reason, form)
		}
	}
	s := newFormSite(t)
	domain := strings.Replace(s.url, "127.0.0.1", "mail.test", 1) + "/didcomm"
	for _, elsewhere := range []string{domain, s.url + "/", s.relay.URL + "/didcomm"} {
		wantNoForm(s.ann.DID.Invitation(elsewhere), "does not name this page")
	}

	s.next(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Security-Policy", "script-src 'self'")
		s.passOn(w, r)
	})
	wantNoForm(s.link, "needs JavaScript")

	listed := wallettest.NewAddress(t, domain).DID()
	s.relay.kill(t)
	s.relay.Env = append(s.relay.Env, "HOLDMAIL_MAILBOXES="+string(listed))
	s.relay.start(t)
	wantNoForm(listed.Invitation(domain), "does not use HTTPS")
}
