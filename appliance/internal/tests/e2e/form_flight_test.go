//go:build slow

package e2e

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
)

// watchGzip makes a page list the statuses of its compressed posts, and count the envelopes that it has compressed.
const watchGzip = `{
	const [{ setRequestHeader }, compress] = [XMLHttpRequest.prototype, gzip];
	Object.assign(window, { statusesOfGzip: [], compressions: 0, postsInGzip: 0 });
	XMLHttpRequest.prototype.setRequestHeader = function (name, value) {
		if (name === 'Content-Encoding') {
			postsInGzip++;
			this.addEventListener('loadend', () => statusesOfGzip.push(this.status));
		}
		setRequestHeader.call(this, name, value);
	};
	gzip = (...all) => compress(...all).then((bytes) => (bytes && compressions++, bytes));
}`

// compressAlways is watchGzip for a page that finishes each compression that it begins, as on a slow line.
const compressAlways = watchGzip + `{
	const { compress } = Compressor.prototype;
	Compressor.prototype.compress = function (payload) { return compress.call(this, payload, () => false); };
}`

// heldPost is a post that waits for its answer.
type heldPost struct {
	coding, receipts string
	bytes            int64
	answer           chan http.HandlerFunc
	ended            chan string // gets the receipt
}

// heldPosts are the posts to a site in the order of their arrival.
type heldPosts struct {
	site    *formSite
	arrived chan heldPost
}

// holdPosts keeps each post from the relay until the test answers it.
func (s *formSite) holdPosts() heldPosts {
	held := heldPosts{s, make(chan heldPost, 100)}
	s.lasting(func(w http.ResponseWriter, r *http.Request) {
		p := heldPost{r.Header.Get("Content-Encoding"), r.Header.Get("Holdmail-Receipt"), r.ContentLength, make(chan http.HandlerFunc, 1), make(chan string, 1)}
		held.arrived <- p
		select {
		case h := <-p.answer:
			h(w, r)
		case <-r.Context().Done():
		}
		p.ended <- w.Header().Get("Holdmail-Receipt")
	})
	return held
}

func (h heldPosts) next(t testing.TB) heldPost {
	t.Helper()
	select {
	case p := <-h.arrived:
		return p
	case <-time.After(3 * time.Minute):
		t.Fatalf("no post follows the first %d", len(h.site.deposits.all()))
		return heldPost{}
	}
}

// nextTwo returns a full part and the short one after it, which may have overtaken it.
func (h heldPosts) nextTwo(t testing.TB) (full, short heldPost) {
	t.Helper()
	full, short = h.next(t), h.next(t)
	if full.bytes < short.bytes {
		return short, full
	}
	return full, short
}

// pass hands a post to the relay, and returns the receipt.
func (h heldPosts) pass(p heldPost) string { return p.gets(h.site.passOn) }

func (p heldPost) gets(h http.HandlerFunc) (receipt string) {
	p.answer <- h
	return <-p.ended
}

func (p heldPost) shows(t testing.TB, receipts ...string) {
	t.Helper()
	if want := strings.Join(receipts, ","); p.receipts != want {
		t.Errorf("a post shows the receipts %q, want %q", p.receipts, want)
	}
}

// wantEnvelopes checks how many different envelopes the page has posted, and how many of them are raw parts.
func (s *formSite) wantEnvelopes(t testing.TB, all, raw int) {
	t.Helper()
	envelopes := slices.Compact(slices.Sorted(slices.Values(s.deposits.all())))
	gotAll := len(envelopes)
	gotRaw := len(slices.DeleteFunc(envelopes, func(e string) bool { return !didcrypt.IsRawPart(strings.NewReader(e)) }))
	if gotAll != all || gotRaw != raw {
		t.Errorf("the page has posted %d envelopes with %d raw parts, want %d with %d", gotAll, gotRaw, all, raw)
	}
}

func TestTheFormUsesTheLine(t *testing.T) {
	t.Parallel()
	inEachBrowser(t, func(t *testing.T, browser string) {
		b := openTab(t, nil, browser)
		for _, story := range []struct {
			name  string
			check func(*testing.T, *tab)
		}{
			{"sends raw parts while the reader takes them", checkRawParts},
			{"keeps the form of parts whose message may have arrived", checkRawPartsKept},
			{"has two parts under way", checkFlight},
			{"goes on at the first unconfirmed part", checkFlightFailure},
			{"repeats a part only in its turn", checkFlightPause},
			{"posts parts again that the relay has lost", checkFlightLost},
			{"compresses a part while the line is busy", checkGzipParts},
			{"keeps no free line waiting", checkGzipTooSlow},
			{"posts plain if gzip is refused", checkGzipRefused},
		} {
			t.Run(story.name, func(t *testing.T) { story.check(t, b) })
		}
		if browser == "chromium" {
			t.Run("compresses a whole envelope on a slow line", func(t *testing.T) { checkGzipWhole(t, b) })
		}
	})
}

// fetchesAsOldReader makes a fetch that does not announce raw parts.
func (s *formSite) fetchesAsOldReader(t testing.TB) {
	t.Helper()
	s.ann.must(t, "fetch", s.url, "--out", t.TempDir())
}

func checkRawParts(t *testing.T, b *tab) {
	s, file := newFormSite(t, smallEnvelopes), noiseOf(threeParts)
	b.write(t, s.link, "raw", savedAs(t, "scan", file))
	b.sees(t, "#size", "up to 3.4 MB")
	s.ann.reads(t, "")
	b.click(t, "#send", "Sent")
	b.sees(t, "#size", "up to 4.5 MB")
	s.wantEnvelopes(t, 4, 3)
	s.ann.readsFiles(t, "raw", file)

	b.write(t, s.link, "changed", savedAs(t, "scan", file))
	s.next(refuseWith(http.StatusForbidden, ""))
	b.click(t, "#send", "did not get through")
	s.fetchesAsOldReader(t)
	b.click(t, "#send", "Sent")
	s.wantEnvelopes(t, 4+1+4, 3+1)
	s.ann.readsFiles(t, "changed", file)

	b.write(t, s.link, "large", savedAs(t, "video", noiseOf(4_000_000)))
	s.fetchesAsOldReader(t)
	b.click(t, "#send", "too large")
	b.sees(t, "#size.over", "up to 3.4 MB")
	s.wantEnvelopes(t, 4+1+4, 3+1)
}

func checkRawPartsKept(t *testing.T, b *tab) {
	s, file := newFormSite(t, smallEnvelopes), noiseOf(threeParts)
	s.ann.reads(t, "")
	b.write(t, s.link, "once", savedAs(t, "scan", file))
	s.after(3, s.loseReceipt)
	b.click(t, "#send", "may have arrived")
	s.ann.readsFiles(t, "once", file)
	s.fetchesAsOldReader(t)
	b.click(t, "#send", "Sent")
	s.wantEnvelopes(t, 4, 3)
	s.ann.reads(t, "")
}

// beginFlight lets the first of three parts pass, and returns its receipt.
func beginFlight(t *testing.T, b *tab, s *formSite) (posts heldPosts, receipt string) {
	t.Helper()
	posts = s.holdPosts()
	b.do(t, "click", "#send")
	first := posts.next(t)
	first.shows(t)
	return posts, posts.pass(first)
}

func checkFlight(t *testing.T, b *tab) {
	s, scan, video := newFormSite(t, smallEnvelopes), noiseOf(threeParts), noiseOf(partBytes)
	b.write(t, s.link, "two", savedAs(t, "scan", scan), savedAs(t, "video", video))
	posts, first := beginFlight(t, b, s)
	full, short := posts.nextTwo(t)
	full.shows(t, first)
	short.shows(t, first)
	b.sees(t, "#percent", "66%")
	third := posts.pass(short)
	second := posts.pass(full)
	ofVideo := posts.next(t)
	if ofVideo.receipts != first+","+second { // the page may take both answers before it posts
		ofVideo.shows(t, second, third)
	}
	fourth := posts.pass(ofVideo)
	letter := posts.next(t)
	letter.shows(t, third, fourth)
	posts.pass(letter)
	b.sees(t, "#status", "Sent")
	s.wantPosts(t, "ppppm")
	s.ann.readsFiles(t, "two", scan, video)
}

func checkFlightFailure(t *testing.T, b *tab) {
	full429 := errorOf(http.StatusTooManyRequests, "mailbox full")
	for name, tt := range map[string]struct {
		fail            func(posts heldPosts, full, short heldPost)
		advice, percent string
	}{
		"Stop":               {func(heldPosts, heldPost, heldPost) { b.do(t, "click", "#stop") }, "You have stopped", "49%"},
		"the earlier of two": {func(_ heldPosts, full, short heldPost) { full.gets(full429); <-short.ended }, "no room", "49%"},
		"only the earlier":   {func(p heldPosts, full, short heldPost) { p.pass(short); full.gets(full429) }, "no room", "49%"},
		"only the later":     {func(p heldPosts, full, short heldPost) { short.gets(full429); p.pass(full) }, "no room", "99%"},
	} {
		t.Log(name)
		s, file := newFormSite(t, smallEnvelopes), noiseOf(threeParts)
		b.write(t, s.link, "again", savedAs(t, "scan", file))
		posts, _ := beginFlight(t, b, s)
		full, short := posts.nextTwo(t)
		tt.fail(posts, full, short)
		b.sees(t, "#status", tt.advice, "goes on where")
		b.sees(t, "#percent", tt.percent)
		s.lasting(nil)
		b.click(t, "#send", "Sent")
		s.wantEnvelopes(t, 4, 0)
		s.ann.readsFiles(t, "again", file)
	}
}

func checkFlightPause(t *testing.T, b *tab) {
	s, file := newFormSite(t, smallEnvelopes), noiseOf(threeParts)
	b.write(t, s.link, "patient", savedAs(t, "scan", file))
	b.fakeClock(t)
	posts, _ := beginFlight(t, b, s)
	full, short := posts.nextTwo(t)
	limited := errorOf(http.StatusTooManyRequests, "Rate limit exceeded")
	short.gets(limited)
	b.pauses(t, "60")
	b.endPause(t)
	full.gets(limited)
	b.sees(t, "#status", "asks for a pause")
	b.endPause(t)
	for _, want := range []heldPost{full, short} {
		got := posts.next(t)
		if got.bytes != want.bytes {
			t.Fatalf("the page repeats a body of %d bytes, want %d", got.bytes, want.bytes)
		}
		posts.pass(got)
	}
	posts.pass(posts.next(t))
	b.sees(t, "#status", "Sent")
	b.pauses(t, "60,60")
	s.ann.readsFiles(t, "patient", file)
}

// The later part is stored first, and is lost before the earlier one arrives.
func checkFlightLost(t *testing.T, b *tab) {
	s, file := newFormSite(t, smallEnvelopes), noiseOf(threeParts)
	b.write(t, s.link, "whole", savedAs(t, "scan", file))
	posts, _ := beginFlight(t, b, s)
	full, short := posts.nextTwo(t)
	posts.pass(short)
	s.lasting(nil)
	s.removeAll(t)
	posts.pass(full)
	b.sees(t, "#status", "Sent")
	s.wantEnvelopes(t, 4, 0)
	s.ann.readsFiles(t, "whole", file)
}

// beginWithGzip lets the first part pass once the second is compressed, and returns the post of the second.
func beginWithGzip(t *testing.T, b *tab, s *formSite) (heldPosts, heldPost) {
	t.Helper()
	b.do(t, "evaluate", watchGzip+"Flight.maxPosts = 1")
	posts := s.holdPosts()
	b.do(t, "click", "#send")
	first := posts.next(t)
	b.finds(t, "compressions", "1")
	posts.pass(first)
	second := posts.next(t)
	if first.coding != "" || second.coding != "gzip" {
		t.Fatalf("the first two posts have the codings %q and %q, want only the second in gzip", first.coding, second.coding)
	}
	return posts, second
}

func checkGzipParts(t *testing.T, b *tab) {
	s, file := newFormSite(t, smallEnvelopes), noiseOf(threeParts)
	s.ann.reads(t, "")
	b.write(t, s.link, "small", savedAs(t, "scan", file))
	posts, second := beginWithGzip(t, b, s)
	if most := int64(partBytes * 103 / 100); second.bytes > most {
		t.Errorf("a part takes %d bytes, want at most %d", second.bytes, most)
	}
	s.lasting(nil)
	posts.pass(second)
	b.sees(t, "#status", "Sent")
	s.wantPosts(t, "pppm")
	s.ann.readsFiles(t, "small", file)
}

func checkGzipTooSlow(t *testing.T, b *tab) {
	s, file := newFormSite(t, smallEnvelopes), noiseOf(threeParts)
	b.write(t, s.link, "plain", savedAs(t, "scan", file))
	b.do(t, "evaluate", watchGzip+`{
		const compress = gzip;
		gzip = async (bytes, isTooLate) => {
			while (!isTooLate()) await new Promise((resolve) => setTimeout(resolve, 10));
			return compress(bytes, isTooLate);
		};
		0;
	}`)
	b.click(t, "#send", "Sent")
	b.finds(t, "[compressions, postsInGzip]", "0,0")
	s.ann.readsFiles(t, "plain", file)
}

func checkGzipRefused(t *testing.T, b *tab) {
	for _, status := range []int{http.StatusUnsupportedMediaType, http.StatusForbidden} {
		s, file := newFormSite(t, smallEnvelopes), noiseOf(3*partBytes)
		b.write(t, s.link, "plain", savedAs(t, "scan", file))
		_, second := beginWithGzip(t, b, s)
		b.finds(t, "compressions", "2")
		s.lasting(nil)
		second.gets(refuseWith(status, "<h1>No</h1>"))
		b.sees(t, "#status", "Sent")
		b.finds(t, "statusesOfGzip", fmt.Sprint(status))
		s.wantPosts(t, "pp=pm")
		s.ann.readsFiles(t, "plain", file)
	}
}

func checkGzipWhole(t *testing.T, b *tab) {
	s, file := newFormSite(t), noiseOf(2_500_000)
	b.write(t, s.link, "slow", savedAs(t, "scan", file))
	b.do(t, "evaluate", watchGzip+"0")
	b.do(t, "throttle", "10000")
	b.do(t, "click", "#send")
	b.finds(t, "postsInGzip", "1")
	b.do(t, "throttle", "-1")
	b.sees(t, "#status", "Sent")
	b.finds(t, "statusesOfGzip", "202")
	s.wantPosts(t, "m")
	s.ann.readsFiles(t, "slow", file)
}
