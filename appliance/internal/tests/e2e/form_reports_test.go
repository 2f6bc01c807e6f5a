//go:build slow

package e2e

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/ratelimit/membudget"
)

func TestTheFormSaysOnlyWhatHolds(t *testing.T) {
	t.Parallel()
	inEachBrowser(t, func(t *testing.T, browser string) {
		b := openTab(t, nil, browser)
		b.inOrder = true
		for _, story := range []struct {
			name  string
			check func(*testing.T, *tab)
		}{
			{"takes a double tap as one", checkFormDoubleTap},
			{"takes a double tap on any button as one", checkFormDoubleTapAnywhere},
			{"does not send at Enter in the name", checkFormEnterInName},
			{"says what a long pause is for", checkFormStall},
			{"leaves no doubt while the relay is away", checkFormWithoutDoubt},
			{"rounds sizes away from the limit", checkFormSizes},
			{"offers smaller photos only if the draft then fits", checkFormShrinkingOffer},
			{"offers smaller photos if many small ones are too large", checkFormManyPhotos},
			{"reads the limit again after a refusal", checkFormNewLimit},
			{"does not call a full relay a full mailbox", checkFormFullRelay},
			{"says that a draft is still too large", checkFormStillTooLarge},
		} {
			t.Run(story.name, func(t *testing.T) { story.check(t, b) })
		}
		if browser == "chromium" {
			t.Run("leaves no doubt about an unfinished post", func(t *testing.T) { checkFormUnfinishedPost(t, b) })
		}
	})
}

// tap taps a button at a place of the screen, and at a time in milliseconds.
func (b *tab) tap(t testing.TB, button string, x, time int) {
	t.Helper()
	b.do(t, "evaluate", fmt.Sprintf(`{
		const event = new MouseEvent('click', { bubbles: true, cancelable: true, detail: 1, clientX: %d });
		document.querySelector(%q).dispatchEvent(Object.defineProperty(event, 'timeStamp', { value: %d }));
	}`, x, button, time))
}

func checkFormDoubleTap(t *testing.T, b *tab) {
	s := newFormSite(t)
	b.write(t, s.link, "once")
	s.holdPosts()
	b.do(t, "evaluate", "window.taps = []; document.addEventListener('click', ({ target }) => taps.push(target.id))")
	b.tap(t, "#send", 280, 0)
	b.tap(t, "#stop", 290, 300)
	s.awaitPosts(t, 1)
	b.finds(t, "taps", "send")

	b.tap(t, "#stop", 290, 2000)
	b.sees(t, "#status", "You have stopped")
	b.tap(t, "#send", 290, 2300)
	b.finds(t, "[taps, ui.draft.disabled]", "send,stop,false")

	b.tap(t, "#send", 100, 2400) // a tap elsewhere is meant
	b.sees(t, "#status", "Sending")
	b.tap(t, "#stop", 290, 2500)
	b.sees(t, "#status", "You have stopped")
}

func checkFormDoubleTapAnywhere(t *testing.T, b *tab) {
	doubleTap := func(button string, report ...string) {
		t.Helper()
		b.click(t, button, report...)
		b.do(t, "evaluate", "window.taps = []; window.focused = document.activeElement; document.onclick = ({ target }) => { taps.push(target.nodeName); }; 0")
		b.do(t, "clickAgain")
		if got := b.do(t, "evaluate", "[document.activeElement === focused, ...taps]"); got != "true" {
			t.Errorf("after a second tap on %s, the focus has stayed, and the page got clicks: %s; want true, and no click", button, got)
		}
	}
	s, photo, note := newFormSite(t), phonePhoto(t, 1600, 1200), []byte("note")
	b.write(t, s.link, "once", savedAs(t, "a", note), savedAs(t, "b", note), savedAs(t, "c.jpg", photo))
	b.sees(t, "form", "Make photos smaller")
	doubleTap("#attachments button")
	doubleTap("#shrink", "smaller now")
	doubleTap("#attachments img + button")
	doubleTap("#send", "Sent")
	if got := b.text(t, "#empty"); got != "" {
		t.Errorf("beside the receipt, the page says %q", got)
	}
	s.ann.readsFiles(t, "once", note, photo)
}

func checkFormEnterInName(t *testing.T, b *tab) {
	s := newFormSite(t)
	b.write(t, s.link, "hello")
	b.do(t, "click", "#name")
	b.do(t, "type", "Cleo")
	b.do(t, "press", "Enter")
	if got := b.text(t, "#status"); got != "" {
		t.Fatalf("after Enter, the page reports %q", got)
	}
	b.do(t, "type", " Lee")
	b.click(t, "#send", "Sent")
	s.ann.reads(t, "hello\nCleo Lee")
}

func checkFormStall(t *testing.T, b *tab) {
	s := newFormSite(t)
	b.write(t, s.link, "slow")
	b.do(t, "evaluate", `{
		const gate = new Promise((resolve) => { window.finishReading = resolve; });
		File.prototype.arrayBuffer = function () { return gate.then(() => Blob.prototype.arrayBuffer.call(this)); };
	}`)
	b.do(t, "choose", savedAs(t, "scan", noiseOf(1000)))
	b.sees(t, "#attachments", "scan")
	b.fakeClock(t)
	posts := s.holdPosts()
	b.do(t, "click", "#send")
	b.sees(t, "#status", "Sending")
	if got := b.text(t, "#status"); strings.Contains(got, "Waiting") {
		t.Errorf("before any pause, the page says %q", got)
	}
	b.do(t, "evaluate", "clock.passed += 10_000")
	b.sees(t, "#status", "Waiting for this device")

	b.do(t, "evaluate", "finishReading()")
	post := posts.next(t)
	b.sees(t, "#percent", "100%")
	b.do(t, "evaluate", "clock.passed += 10_000")
	b.sees(t, "#status", "Waiting for the server to answer")
	posts.pass(post)
	b.sees(t, "#status", "Sent")
}

func checkFormWithoutDoubt(t *testing.T, b *tab) {
	const failed = "Your message did not get through"
	s := newFormSite(t)
	stopsAt := func(waits string) {
		t.Helper()
		b.fakeClock(t)
		b.do(t, "click", "#send")
		b.sees(t, "#status", waits)
		b.click(t, "#stop", failed, "You have stopped")
	}
	for _, err := range []error{membudget.ErrBusy, membudget.ErrPreempted} {
		b.write(t, s.link, "busy")
		s.next(errorOf(http.StatusServiceUnavailable, err.Error()))
		stopsAt("server, which is busy")
	}

	b.write(t, s.link, "behind a proxy")
	s.relay.kill(t)
	stopsAt("server, which has a problem")
	s.wantPosts(t, "mm")

	r := startRelay(t)
	ann := newPenPal(t).at(t, r.URL)
	b.write(t, ann.link(t), "no connection")
	r.kill(t)
	stopsAt("Waiting for a connection")
	b.runClock(t)
	b.click(t, "#send", failed, "may also be off")
	r.start(t)
	b.click(t, "#send", "Sent")
	ann.reads(t, "no connection")
}

func checkFormUnfinishedPost(t *testing.T, b *tab) {
	s := newFormSite(t)
	for change, title := range map[string]string{"0": "Your message did not get through", returnToPage: "Your message may have arrived"} {
		b.write(t, s.link, "slow", savedAs(t, "scan", noiseOf(2_000_000)))
		b.do(t, "throttle", "10000")
		b.do(t, "click", "#send")
		b.finds(t, "ui.progress.value > 0", "true")
		b.do(t, "evaluate", change)
		b.click(t, "#stop", title, "You have stopped")
	}
	s.wantPosts(t, "")
}

func checkFormSizes(t *testing.T, b *tab) {
	s := newFormSite(t)
	b.write(t, s.link, "", savedAs(t, "fits", noiseOf(3_455_000)))
	b.sees(t, "#size", "up to 3.4 MB. This one has 3.4 MB.")
	b.sees(t, "#attachments", "fits\n3.4 MB")

	s = newFormSite(t, "ARCHON_DIDCOMM_UPLOAD_LIMIT=100000")
	b.write(t, s.link, "")
	b.do(t, "evaluate", "addFiles([new File([new Uint8Array(messageLimit(offer) + 1)], 'over')])")
	b.sees(t, "#size", "up to 55 kB. This one is too large, with 56 kB.")
	b.sees(t, "#attachments", "over\n56 kB")
}

// wantNoShrinking waits until the page has checked its photos, and wants no offer to make them smaller.
func (b *tab) wantNoShrinking(t testing.TB, photos int) {
	t.Helper()
	b.finds(t, "attachments.filter((photo) => 'canShrink' in photo).length", fmt.Sprint(photos))
	if offer := b.text(t, "#shrink"); offer != "" {
		t.Errorf("the page offers %q", offer)
	}
}

func checkFormShrinkingOffer(t *testing.T, b *tab) {
	s, photo := newFormSite(t), savedAs(t, "a.jpg", phonePhoto(t, 1600, 1200))
	b.write(t, s.link, "", savedAs(t, "garden.HEIC", noiseOf(600_000)))
	b.wantNoShrinking(t, 1)

	b.write(t, s.link, "", savedAs(t, "video", noiseOf(3_440_000)), photo)
	b.wantNoShrinking(t, 1)
	b.click(t, "#send", "too large", "Choose smaller files")

	b.write(t, s.link, "tight", savedAs(t, "video", noiseOf(3_000_000)), photo, photo) // two usual copies would not fit
	b.sees(t, "#size.over + div", "Make photos smaller")
	b.click(t, "#shrink", "smaller now")
	b.click(t, "#send", "Sent")
	for _, a := range s.ann.reads(t, "tight")[0].Attachments[1:] {
		wantCopy(t, a.Path, skyBlue, grassGreen)
	}
}

func checkFormManyPhotos(t *testing.T, b *tab) {
	photoOf := func(size int) []byte {
		photo := phonePhoto(t, 400, 300)
		return append(photo, make([]byte, size-len(photo))...)
	}
	s, small, photo := newFormSite(t), photoOf(150_000), savedAs(t, "a.jpg", photoOf(473_000))
	b.write(t, s.link, "album", savedAs(t, "small.jpg", small), photo)
	b.wantNoShrinking(t, 2)
	b.do(t, "choose", slices.Repeat([]string{photo}, 9)...)
	b.sees(t, "#size.over + div", "Make photos smaller")
	b.finds(t, "shrinkingPlan().photos.length", "10")
	b.click(t, "#shrink", "smaller now")
	b.click(t, "#send", "Sent")
	got := s.ann.reads(t, "album")[0].Attachments
	wantContent(t, got[0].Path, small)
	wantCopy(t, got[10].Path, skyBlue, grassGreen)
}

func checkFormNewLimit(t *testing.T, b *tab) {
	s, file := newFormSite(t), noiseOf(4_000_000)
	b.write(t, s.link, "after a read", savedAs(t, "video", file))
	b.click(t, "#send", "the limit for one message is 3.4 MB")
	s.ann.reads(t, "")
	b.click(t, "#send", "Sent")
	s.ann.readsFiles(t, "after a read", file)

	s, file = newFormSite(t), noiseOf(threeParts)
	restartWith := func(setting string) {
		s.relay.kill(t)
		s.relay.Env = append(s.relay.Env, setting)
		s.relay.start(t)
	}
	b.write(t, s.link, "after a restart", savedAs(t, "scan", file))
	restartWith("ARCHON_DIDCOMM_UPLOAD_LIMIT=100000")
	s.next(refuseWith(http.StatusRequestEntityTooLarge, "", "Holdmail-Refused-By", "upload=100000")) // the relay's own may reset the proxy's upload
	b.click(t, "#send", "allows less than this page says")
	b.click(t, "#send", "the limit for one message is 55 kB")
	b.sees(t, "#size.over", "up to 55 kB")
	restartWith(smallEnvelopes)
	b.click(t, "#send", "Sent")
	s.wantPosts(t, "mpppm")
	s.ann.readsFiles(t, "after a restart", file)
}

func checkFormFullRelay(t *testing.T, b *tab) {
	s := newFormSite(t, "ARCHON_DIDCOMM_MAX_TOTAL_BYTES=100000", "ARCHON_DIDCOMM_MAX_RECIPIENT_BYTES=100000", "ARCHON_DIDCOMM_UPLOAD_LIMIT=100000")
	ben, file := newPenPal(t).at(t, s.url), savedAs(t, "scan", noiseOf(40_000))
	b.write(t, ben.link(t), "for Ben", file)
	b.click(t, "#send", "Sent")
	b.write(t, s.link, "for Ann", file)
	b.click(t, "#send", "did not get through", "The server has no room")
	if got := b.text(t, "#status"); strings.Contains(got, "mailbox") {
		t.Errorf("the page says %q, although the mailbox is empty", got)
	}
}

// damagedPhoto returns a file that only begins like a JPEG.
func damagedPhoto(size int) []byte { return append([]byte{0xff, 0xd8}, make([]byte, size)...) }

func checkFormStillTooLarge(t *testing.T, b *tab) {
	b.write(t, newFormSite(t).link, "", savedAs(t, "a.jpg", phonePhoto(t, 1600, 1200)), savedAs(t, "b.jpg", damagedPhoto(3_500_000)))
	b.sees(t, "form", "Make photos smaller")
	b.click(t, "#shrink", "Left unchanged: b.jpg", "still too large", "screenshot")
}
