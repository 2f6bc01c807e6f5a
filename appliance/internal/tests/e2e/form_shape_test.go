//go:build slow

package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
)

func TestTheFormChoosesOneShape(t *testing.T) {
	t.Parallel()
	inEachBrowser(t, func(t *testing.T, browser string) {
		b := openTab(t, nil, browser)
		b.inOrder = true
		for _, story := range []struct {
			name  string
			check func(*testing.T, *tab)
		}{
			{"sends raw parts above 1 MB, and keeps small files inline", checkShapes},
			{"keeps within the room", checkShapeAtTheLimit},
			{"makes parts of inline files after a 413", checkShapeAfterRefusal},
			{"keeps the bytes that may have arrived", checkShapeKept},
			{"keeps those bytes while another draft is tried", checkShapeKeptAcrossDrafts},
		} {
			t.Run(story.name, func(t *testing.T) { story.check(t, b) })
		}
	})
}

func filesOfSizes(t testing.TB, sizes ...int) (paths []string, contents [][]byte) {
	t.Helper()
	for i, size := range sizes {
		contents = append(contents, noiseOf(size))
		paths = append(paths, savedAs(t, fmt.Sprint("file ", i), contents[i]))
	}
	return paths, contents
}

func checkShapes(t *testing.T, b *tab) {
	for name, tt := range map[string]struct {
		sizes      []int
		hasRead    bool
		parts      int
		exceeds1MB bool
	}{
		"just below 1 MB":         {[]int{560_000}, true, 0, false},
		"just above 1 MB":         {[]int{563_000}, true, 2, false},
		"without raw parts":       {[]int{threeParts}, false, 0, true},
		"the smallest are inline": {[]int{300_000, threeParts, 0, 400_000, 200_000}, true, 4, false},
		"some small files":        {slices.Repeat([]int{50_000}, 29), true, 18, false},
		"many small files":        {slices.Repeat([]int{50_000}, 30), true, 0, true},
	} {
		t.Run(name, func(t *testing.T) {
			s := newFormSite(t)
			paths, files := filesOfSizes(t, tt.sizes...)
			b.write(t, s.link, "look", paths...)
			if tt.hasRead { // the page is open already
				s.ann.reads(t, "")
			}
			b.click(t, "#send", "Sent")
			s.wantEnvelopes(t, tt.parts+1, tt.parts)
			if size := len(s.deposits.all()[tt.parts]); (size > 1e6) != tt.exceeds1MB {
				t.Errorf("the message has %d bytes; want more than 1 MB: %t", size, tt.exceeds1MB)
			}
			s.ann.readsFiles(t, "look", files...)
		})
	}
}

func checkShapeAtTheLimit(t *testing.T, b *tab) {
	s := newFormSite(t)
	s.ann.reads(t, "")
	paths, files := filesOfSizes(t, 4_040_000, 550_000)
	b.write(t, s.link, "full", paths...)
	b.click(t, "#send", "Sent")
	posted := 0
	for _, envelope := range s.deposits.all() {
		posted += len(envelope)
	}
	if b.do(t, "evaluate", fmt.Sprint("offer.room >= ", posted)) != "true" {
		t.Errorf("the envelopes have %d bytes, want at most %s", posted, b.do(t, "evaluate", "offer.room"))
	}
	s.ann.readsFiles(t, "full", files...)
}

func checkShapeAfterRefusal(t *testing.T, b *tab) {
	s, tooLarge := newFormSite(t), refuseWith(http.StatusRequestEntityTooLarge, "")
	s.ann.reads(t, "")
	paths, files := filesOfSizes(t, threeParts, 500_000)
	b.write(t, s.link, "look", paths...)
	s.after(1, tooLarge)
	b.click(t, "#send", "did not get through", "too large for this mailbox")
	s.after(2, tooLarge)
	b.click(t, "#send", "Sent")
	s.wantPosts(t, "pp=pmpm")
	s.ann.readsFiles(t, "look", files...)
}

func checkShapeKept(t *testing.T, b *tab) {
	s, photo, tooLarge := newFormSite(t), noiseOf(threeParts), refuseWith(http.StatusRequestEntityTooLarge, "")
	b.write(t, s.link, "once", savedAs(t, "photo", photo))
	b.fakeClock(t)
	b.runClock(t)
	s.next(func(w http.ResponseWriter, r *http.Request) {
		s.passOn(httptest.NewRecorder(), r)
		s.cutLarge(tooLarge)
		w.WriteHeader(http.StatusGatewayTimeout)
	})
	b.click(t, "#send", "Your message may have arrived", "too large")
	s.ann.readsFiles(t, "once", photo) // the offer has raw parts from now on
	b.click(t, "#send", "An earlier attempt may have arrived", "too large")
	s.lasting(nil)
	b.click(t, "#send", "Sent")
	s.wantPosts(t, "m===")
	s.ann.reads(t, "")
}

func checkShapeKeptAcrossDrafts(t *testing.T, b *tab) {
	s, photo := newFormSite(t), noiseOf(threeParts)
	s.ann.reads(t, "")
	b.write(t, s.link, "a", savedAs(t, "photo", photo))
	s.after(3, s.loseReceipt)
	b.click(t, "#send", "may have arrived")

	b.click(t, "#attachments button")
	b.do(t, "choose", savedAs(t, "photo", noiseOf(threeParts))) // only its content differs
	s.after(3, refuseWith(http.StatusForbidden, ""))
	b.click(t, "#send", "An earlier attempt may have arrived")

	b.click(t, "#attachments button")
	b.do(t, "choose", savedAs(t, "photo", photo))
	b.click(t, "#send", "Sent")
	s.wantPosts(t, "pppmpppm?")
	s.ann.readsFiles(t, "a", photo)
}
