//go:build slow

package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage"
)

// fakeClock stops the page's clocks, and keeps each pause until endPause. After runClock, each pause ends at once. The clocks
// advance only by the pauses. The time limit of a request is longer than a minute, and stays real.
func (b *tab) fakeClock(t testing.TB) {
	t.Helper()
	b.do(t, "evaluate", `{
		const later = setTimeout, [date, ticks] = [Date.now(), performance.now()];
		window.clock = { passed: 0, pauses: [], runs: false, end() {} };
		Date.now = () => date + clock.passed;
		performance.now = () => ticks + clock.passed;
		window.setTimeout = (f, ms) => {
			if (ms > 60000) return later(f, ms);
			clock.pauses.push(ms / 1000);
			clock.end = () => { clock.end = () => {}; clock.passed += ms; f(); };
			return clock.runs ? later(clock.end) : 0;
		};
	}`)
}

func (b *tab) endPause(t testing.TB) { t.Helper(); b.do(t, "evaluate", "clock.end()") }
func (b *tab) runClock(t testing.TB) {
	t.Helper()
	b.do(t, "evaluate", "clock.runs = true; clock.end()")
}

// pauses waits until the page has begun these pauses, in seconds.
func (b *tab) pauses(t testing.TB, want string) { t.Helper(); b.finds(t, "clock.pauses", want) }

// lasting has h answer all requests for the endpoint, or ends that if h is nil.
func (s *formSite) lasting(h http.HandlerFunc) { s.always.Store(&h) }

// awaitPosts waits for less time than a silent request takes to end.
func (s *formSite) awaitPosts(t testing.TB, want int) {
	t.Helper()
	eventually(t, 50*time.Second, func() (bool, string) {
		got := len(s.deposits.all())
		return got == want, fmt.Sprintf("the page has posted %d times, want %d", got, want)
	})
}

func reset(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }

func errorOf(status int, text string) http.HandlerFunc {
	return refuseWith(status, fmt.Sprintf(`{"error":%q}`, text), "Retry-After", "60")
}

// cutLarge is a proxy that has h answer each body above 1 MB.
func (s *formSite) cutLarge(h http.HandlerFunc) {
	s.lasting(func(w http.ResponseWriter, r *http.Request) {
		if r.ContentLength > 1e6 {
			h(w, r)
		} else {
			s.passOn(w, r)
		}
	})
}

const returnToPage = "document.dispatchEvent(new Event('visibilitychange'))"

func TestTheFormInOutages(t *testing.T) {
	t.Parallel()
	inEachBrowser(t, func(t *testing.T, browser string) {
		b := openTab(t, nil, browser)
		b.inOrder = true
		for _, story := range []struct {
			name  string
			check func(*testing.T, *tab)
		}{
			{"says what it waits for, and goes on", checkOutageKinds},
			{"gives up after ten minutes without news", checkOutagePatience},
			{"uploads less often while the rate limit lasts", checkOutageLongLimit},
			{"hurries when it is online or visible again", checkOutageHurry},
			{"repeats no refusal for room, and offers to continue", checkOutageRoom},
			{"remembers an unconfirmed try", checkOutageUnconfirmed},
			{"says that a proxy cuts a message off, and keeps its bytes", checkOutageCuts},
			{"takes no outage for such a cut", checkOutageWithoutCuts},
		} {
			t.Run(story.name, func(t *testing.T) { story.check(t, b) })
		}
	})
}

func checkOutageKinds(t *testing.T, b *tab) {
	s := newFormSite(t)
	for _, tt := range []struct {
		outage        http.HandlerFunc
		waits, pauses string
	}{
		{reset, "Waiting for a connection", "1"},
		{refuseWith(http.StatusRequestTimeout, ""), "connection", "1"}, // Firefox reports it as no response
		{refuseWith(http.StatusBadGateway, "<h1>502</h1>"), "server, which has a problem", "1"},
		{errorOf(http.StatusServiceUnavailable, storage.ErrNotAnswering.Error()), "server, which has a problem", "1"},
		{refuseWith(http.StatusTooManyRequests, "<h1>429</h1>"), "server, which is busy", "1"},
		{refuseWith(http.StatusTooManyRequests, `{"error":"Rate limit exceeded"}`, "Retry-After", "1"), "asks for a pause", "20"},
	} {
		before := len(s.deposits.all())
		b.write(t, s.link, "hello")
		b.fakeClock(t)
		s.lasting(tt.outage)
		b.do(t, "click", "#send")
		b.sees(t, "#status", tt.waits, "goes on by itself")
		b.pauses(t, tt.pauses)
		s.lasting(nil)
		b.endPause(t)
		b.sees(t, "#status", "Sent")
		s.ann.reads(t, "hello")
		if posted := s.deposits.all()[before:]; len(slices.Compact(posted)) != 1 {
			t.Errorf("while it says %q, the page has posted different envelopes", tt.waits)
		}
	}
}

func checkOutagePatience(t *testing.T, b *tab) {
	const tenMinutes = "1,2,4,8,16,30,30,30,30,30,30,30,30,30,30,30,30,30,30,30,30,30,30,30"
	s, file, down := newFormSite(t, smallEnvelopes), noiseOf(threeParts), refuseWith(http.StatusGatewayTimeout, "")
	b.write(t, s.link, "patient", savedAs(t, "scan", file))
	b.fakeClock(t)
	s.lasting(down)
	b.do(t, "click", "#send")
	b.pauses(t, "1")
	for i, news := range []func(){
		func() { s.next(s.passOn); b.endPause(t) },
		func() {
			s.next(errorOf(http.StatusTooManyRequests, "Rate limit exceeded"))
			b.endPause(t)
			b.sees(t, "#status", "asks for a pause")
			b.endPause(t)
		},
		func() { b.do(t, "evaluate", returnToPage) },
	} {
		b.do(t, "evaluate", "clock.passed += 3600_000")
		news()
		b.finds(t, "clock.pauses.filter((seconds) => seconds < 60).length", fmt.Sprint(i+2))
	}
	b.do(t, "evaluate", "clock.pauses = clock.pauses.slice(-1)")
	b.runClock(t)
	b.sees(t, "#status", "did not get through", "server has a problem", "goes on where")
	b.pauses(t, tenMinutes)
	s.lasting(nil)
	b.click(t, "#send", "Sent")
	s.ann.readsFiles(t, "patient", file)
}

func checkOutageLongLimit(t *testing.T, b *tab) {
	s := newFormSite(t)
	b.write(t, s.link, "busy")
	b.fakeClock(t)
	s.lasting(refuseWith(http.StatusTooManyRequests, `{"error":"Rate limit exceeded"}`))
	b.do(t, "click", "#send")
	for _, want := range []string{"20", "20,20", "20,20,20", "20,20,20,30", "20,20,20,30,45"} {
		b.pauses(t, want)
		b.endPause(t)
	}
	b.click(t, "#stop", "You have stopped")
}

func checkOutageHurry(t *testing.T, b *tab) {
	const online = "dispatchEvent(new Event('online'))"
	s := newFormSite(t)
	b.write(t, s.link, "soon")
	b.fakeClock(t)
	s.lasting(refuseWith(http.StatusBadGateway, ""))
	b.do(t, "click", "#send")
	b.pauses(t, "1")
	b.endPause(t)
	b.pauses(t, "1,2")
	b.do(t, "evaluate", online)
	b.pauses(t, "1,2,1")
	s.lasting(errorOf(http.StatusTooManyRequests, "Rate limit exceeded"))
	b.do(t, "evaluate", returnToPage)
	b.pauses(t, "1,2,1,60")
	b.do(t, "evaluate", online+";"+returnToPage) // the rate limit does not care
	b.click(t, "#stop", "Your message may have arrived", "You have stopped")
	s.wantPosts(t, "m===")

	s.lasting(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	b.do(t, "click", "#send")
	s.awaitPosts(t, 5)
	b.do(t, "evaluate", online)
	s.awaitPosts(t, 6)
	b.do(t, "evaluate", "clock.passed += 61_000;"+returnToPage)
	s.awaitPosts(t, 7)
	b.do(t, "evaluate", "dispatchEvent(new Event('offline'))")
	b.sees(t, "#status", "Waiting for a connection")
	s.lasting(nil)
	b.do(t, "evaluate", online)
	b.sees(t, "#status", "Sent")
}

func checkOutageRoom(t *testing.T, b *tab) {
	wantButton := func(label, percent string) {
		t.Helper()
		if got, want := b.text(t, "#send, #percent, #stop"), strings.TrimSuffix(label+"|"+percent, "|"); got != want {
			t.Errorf("the button and the bar show %q, want %q", got, want)
		}
	}
	s, file := newFormSite(t, smallEnvelopes), noiseOf(threeParts)
	b.write(t, s.link, "a", savedAs(t, "scan", file))
	b.fakeClock(t)
	b.runClock(t)
	s.next(errorOf(http.StatusTooManyRequests, "mailbox full"))
	b.click(t, "#send", "did not get through", "no room")
	wantButton("Encrypt and send", "")
	s.after(1, errorOf(http.StatusServiceUnavailable, storage.ErrDiskFull.Error()))
	b.click(t, "#send", "did not get through", "no room", "goes on where")
	wantButton("Continue", "49%")
	b.addText(t, "b")
	wantButton("Continue", "49%")
	s.after(2, errorOf(http.StatusServiceUnavailable, storage.ErrMemoryFull.Error()))
	b.click(t, "#send", "did not get through", "no room")
	s.next(s.loseReceipt)
	b.click(t, "#send", "may have arrived")
	wantButton("Continue", "100%")
	b.addText(t, "c") // a changed draft needs new parts now
	wantButton("Encrypt and send", "")
	b.do(t, "press", "Backspace")
	wantButton("Continue", "100%")
	b.click(t, "#send", "Sent")
	wantButton("Encrypt and send", "")
	b.pauses(t, "")
	s.wantPosts(t, "p=p=pm==")
	s.ann.readsFiles(t, "ab", file)
}

func checkOutageUnconfirmed(t *testing.T, b *tab) {
	s, file := newFormSite(t, smallEnvelopes), noiseOf(threeParts)
	b.write(t, s.link, "a", savedAs(t, "scan", file))
	b.fakeClock(t)
	b.runClock(t)
	s.after(3, func(w http.ResponseWriter, r *http.Request) {
		s.passOn(httptest.NewRecorder(), r)
		s.next(errorOf(http.StatusTooManyRequests, "mailbox full"))
		w.WriteHeader(http.StatusGatewayTimeout)
	})
	b.click(t, "#send", "Your message may have arrived", "no room")
	b.addText(t, "b")
	s.next(refuseWith(http.StatusForbidden, ""))
	b.click(t, "#send", "An earlier attempt may have arrived")
	b.click(t, "#send", "Sent")
	s.wantPosts(t, "pppm=p=ppm")
	s.ann.readsFiles(t, "a,ab", file)
}

func checkOutageCuts(t *testing.T, b *tab) {
	for _, cut := range []http.HandlerFunc{refuseWith(http.StatusBadGateway, ""), reset} {
		s, photo := newFormSite(t), noiseOf(threeParts)
		s.cutLarge(func(w http.ResponseWriter, r *http.Request) {
			s.passOn(httptest.NewRecorder(), r)
			cut(w, r)
		})
		b.write(t, s.link, "look", savedAs(t, "photo", photo))
		b.fakeClock(t)
		b.runClock(t)
		b.click(t, "#send", "may have arrived", "may be too large")
		b.pauses(t, "1")
		s.ann.readsFiles(t, "look", photo)
		s.lasting(nil)
		b.click(t, "#send", "Sent")
		s.wantEnvelopes(t, 1, 0)
		s.ann.reads(t, "")
	}
}

func checkOutageWithoutCuts(t *testing.T, b *tab) {
	var s *formSite // Each case has its own, because the form sends raw parts once the owner has read.
	badGateway := refuseWith(http.StatusBadGateway, "")
	onlyPosts := func(h http.HandlerFunc) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPost {
				h(w, r)
			} else {
				s.passOn(w, r)
			}
		}
	}
	for name, tt := range map[string]struct {
		outage http.HandlerFunc
		size   int
	}{
		"no connection":            {reset, threeParts},
		"the relay is down":        {badGateway, threeParts},
		"the store does not work":  {onlyPosts(refuseWith(http.StatusServiceUnavailable, "")), threeParts},
		"it is as small as a part": {onlyPosts(badGateway), partBytes},
	} {
		t.Log(name)
		s = newFormSite(t)
		photo := noiseOf(tt.size)
		b.write(t, s.link, "look", savedAs(t, "photo", photo))
		b.fakeClock(t)
		s.lasting(tt.outage)
		b.do(t, "click", "#send")
		b.pauses(t, "1")
		b.endPause(t)
		b.pauses(t, "1,2")
		s.lasting(nil)
		b.endPause(t)
		b.sees(t, "#status", "Sent")
		s.ann.readsFiles(t, "look", photo)
	}

	// A phone ends the connections of a page that is out of sight.
	s = newFormSite(t)
	b.write(t, s.link, "away", savedAs(t, "photo", noiseOf(threeParts)))
	b.fakeClock(t)
	posted, back := make(chan struct{}), make(chan struct{})
	s.cutLarge(func(w http.ResponseWriter, r *http.Request) {
		posted <- struct{}{}
		<-back
		badGateway(w, r)
	})
	b.do(t, "click", "#send")
	for i := range 2 {
		select {
		case <-posted:
		case <-time.After(3 * time.Minute):
			t.Fatalf("the page has not repeated the envelope, and reports %q", b.text(t, "#status"))
		}
		b.do(t, "evaluate", returnToPage)
		if i == 1 {
			s.lasting(nil)
		}
		back <- struct{}{}
	}
	b.sees(t, "#status", "Sent")
}
