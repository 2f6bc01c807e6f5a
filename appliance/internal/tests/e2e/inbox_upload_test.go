//go:build slow

package e2e

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/proxytest"
)

// browserTunnel stands between a browser and the inbox, as ssh does.
type browserTunnel struct {
	to     atomic.Pointer[url.URL]
	submit atomic.Pointer[func(r *http.Request, pass func(*http.Request))] // stands in for the calls submit, which then get no response
}

func (u *browserTunnel) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	proxy := proxytest.To("http://" + u.to.Load().Host)
	proxy.ErrorHandler = func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) }
	if submit := u.submit.Load(); submit != nil && r.URL.Path == "/submit" {
		proxy.Transport = new(http.Transport) // it passes a body on as it comes
		(*submit)(r, func(r *http.Request) { proxy.ServeHTTP(httptest.NewRecorder(), r) })
		panic(http.ErrAbortHandler)
	}
	proxy.ServeHTTP(w, r)
}

// cutAfter passes on so many bytes of each submit, and then waits for an end.
func (u *browserTunnel) cutAfter(bytes int64, end <-chan struct{}) {
	u.submit.Store(new(func(r *http.Request, pass func(*http.Request)) {
		rest, hold := io.Pipe()
		go func() {
			<-end
			hold.CloseWithError(io.ErrUnexpectedEOF)
		}()
		r.Body = io.NopCloser(io.MultiReader(io.LimitReader(r.Body, bytes), rest))
		pass(r)
	}))
}

func TestTheInboxSendsAVideoOnceAndWhole(t *testing.T) {
	t.Parallel()
	inEachBrowser(t, func(t *testing.T, browser string) {
		s, b, u := newFormSite(t, roomOfTheGuide()...), openTab(t, nil, browser), new(browserTunnel)
		ben, video := newPenPal(t).at(t, s.url), movieOf(noiseOf(17_000_000), nil)
		ben.must(t, "contact", "add", "Ann", string(s.ann.DID))
		near := httptest.NewServer(u)
		t.Cleanup(near.Close)
		t.Cleanup(near.CloseClientConnections)
		start := func() (link string, command follower) {
			link, command = ben.inbox(t)
			far, _ := url.Parse(link)
			u.to.Store(far)
			return near.URL + "/#" + far.Fragment, command
		}
		awaitOutbox := func(pattern string, want int) {
			t.Helper()
			eventually(t, time.Minute, func() (bool, string) {
				found, _ := filepath.Glob(filepath.Join(ben.path("identity.mail"), "outbox", pattern))
				return len(found) == want, fmt.Sprintf("the outbox has %q, and the page says %q", found, b.text(t, "#writing"))
			})
		}
		write := func(text string) {
			b.typeDraft(t, text)
			b.do(t, "choose", savedAs(t, "video.mp4", video))
		}
		link, command := start()
		b.do(t, "open", link)
		b.sees(t, "header", "Last fetched")
		b.do(t, "click", "#write")
		b.answerQuestions(t, false)
		write("first")

		t.Log("Stop, a broken tunnel and Ctrl-C, while the files are on their way to the command")
		for _, interrupt := range []func(cut func()){
			func(func()) { b.do(t, "click", "#stop"); b.sees(t, "#outcome", "Nothing was sent") },
			func(cut func()) { cut(); b.sees(t, "#outcome", "Not sent", "interrupted") },
			func(func()) { command.Process.Signal(os.Interrupt); command.Wait() },
		} {
			end := make(chan struct{})
			cut := sync.OnceFunc(func() { close(end) })
			t.Cleanup(cut)
			u.cutAfter(2e6, end)
			b.do(t, "click", "#send")
			awaitOutbox("*.parts", 1)
			b.finds(t, "document.getElementById('bar').checkVisibility()", "true")
			interrupt(cut)
			awaitOutbox("*", 0)
			cut()
		}
		b.sees(t, "#outcome", "may have gone out")
		link, command = start()
		b.do(t, "evaluate", fmt.Sprintf("location.href = %q; 0", link))
		b.sees(t, "#renewed", "drafts are kept")
		b.answerQuestions(t, true)

		t.Log("a lost response, and Ctrl-C during the upload to the relay")
		u.submit.Store(new(func(r *http.Request, pass func(*http.Request)) { pass(r) }))
		holdPart := func() {
			s.after(12, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
			b.do(t, "click", "#send")
			b.finds(t, draftText, "")
			b.sees(t, "#turns li", "sending", " MiB of 16 MiB uploaded")
		}
		holdPart()
		b.finds(t, "questions", "1")
		eventually(t, time.Minute, func() (bool, string) { return s.instead.Load() == nil, "no part is held" })
		command.Process.Signal(os.Interrupt)
		command.prints(t, "run: holdmail outbox --send")
		command.Wait()
		link, _ = start()
		b.do(t, "evaluate", fmt.Sprintf("location.href = %q; 0", link))
		eventually(t, time.Minute, func() (bool, string) {
			return strings.Contains(ben.must(t, "outbox"), " sent "), "the upload does not go on"
		})
		s.ann.readsFiles(t, "first", video)

		t.Log("Cancel")
		u.submit.Store(nil)
		b.sees(t, "header", "Last fetched")
		b.do(t, "click", "#write")
		write("second")
		holdPart()
		b.do(t, "click", "#turns button")
		b.sees(t, "#turns li", "cancelled")
		awaitOutbox("*.parts", 0)
		s.ann.reads(t, "")
	})
}

// BenchmarkInboxSending140MB reports the peak RSS of the inbox, from its start until the relay has the message.
func BenchmarkInboxSending140MB(b *testing.B) {
	video := noiseOf(140_000_000)
	for b.Loop() {
		r := startRelay(b, roomOfTheGuide()...)
		ann, ben := newPenPal(b).at(b, r.URL), newPenPal(b).at(b, r.URL)
		ben.must(b, "contact", "add", "Ann", string(ann.DID))
		page := openTab(b, nil, "chromium")
		command := page.openInbox(b, ben)
		page.do(b, "click", "#write")
		page.do(b, "choose", savedAs(b, "video.mp4", video))
		page.do(b, "click", "#send")
		eventually(b, 3*time.Minute, func() (bool, string) { return strings.Contains(ben.must(b, "outbox"), " sent "), "it is not sent" })
		b.ReportMetric(mebibytes(statusBytes(command.Process.Pid, "VmHWM")), "inbox-MiB")
		ann.readsFiles(b, "", video)
	}
}
