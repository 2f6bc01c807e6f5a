//go:build slow

package e2e

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
)

func TestTheInboxThroughADay(t *testing.T) {
	t.Parallel()
	inEachBrowser(t, func(t *testing.T, browser string) {
		b := openTab(t, nil, browser)
		look := func(t *testing.T, state string) {
			t.Helper()
			if browser == "chromium" {
				checkViews(t, b, "inbox-"+state, [][]string{{"320", "dark"}, {"1200", "light"}})
			}
		}
		t.Run("deletes a conversation", func(t *testing.T) { checkInboxConversationDeleting(t, b) })
		t.Run("shows new mail and leaves it at the relay", func(t *testing.T) { checkInboxNewMail(t, b) })
		t.Run("lists what waits", func(t *testing.T) { checkInboxOutbox(t, b, look) })
		t.Run("has each outcome at the button", func(t *testing.T) { checkInboxOutcomes(t, b, look) })
		t.Run("warns once", func(t *testing.T) { checkInboxWarnings(t, b, look) })
		t.Run("plays a video", func(t *testing.T) { checkInboxVideo(t, b, look) })
	})
}

func checkInboxConversationDeleting(t *testing.T, b *tab) {
	r, ann, ben := annAndBen(t)
	cleo := newPenPal(t).at(t, r.URL)
	ann.must(t, "contact", "add", "Cleo", string(cleo.DID))
	ben.must(t, "send", "Ann", "joke")
	cleo.must(t, "send", string(ann.DID), "Do not tell Ben")
	form := didcrypt.Basic("", ann.DID, "", time.Now())
	form.Body = []byte(`{"content":"from the form","name":"Ben"}`)
	ann.gets(t, r, form, didcrypt.Secret{})
	ann.must(t, "send", "Ben", "haha")
	ann.getsBacklog(t, r, "spam", 55, 0)
	b.openInbox(t, ann)
	search := func(text, matches string) {
		t.Helper()
		b.do(t, "evaluate", fmt.Sprintf("listUI.search.value = %q; listUI.search.dispatchEvent(new Event('input'))", text))
		b.sees(t, "#summary", matches)
	}
	const what = " messages and their files? This cannot be undone.\n\n"
	b.do(t, "evaluate", "confirm = (text) => (window.question = text, window.answer); 0")

	search("Ben", "4 matches")
	b.do(t, "click", "#all")
	b.sees(t, "#delete-selected", "Delete 4")
	b.do(t, "click", "#delete-selected")
	b.finds(t, "window.question", "Delete 4"+what+"1 from you to Ben\n1 from Cleo\n1 from Ben\n1 from somebody who is not proved, named “Ben”")

	search("spam", "55 matches")
	b.do(t, "click", "#all")
	b.sees(t, "#delete-selected", "Delete 55")
	ann.getsBacklog(t, r, "spam since ", 1, 0)
	b.sees(t, "#summary", "56 matches")
	b.do(t, "evaluate", "window.answer = true")
	b.do(t, "click", "#delete-selected")
	b.finds(t, "question", "Delete 55"+what+"55 from anonymous senders")
	b.finds(t, "listUI.summary.innerText", "1 match")

	search("from:ben", "2 matches")
	b.chooseRow(t, "joke")
	b.sees(t, "#turns", "haha")
	b.finds(t, "conversationUI.delete.getBoundingClientRect().bottom <= conversationUI.turns.getBoundingClientRect().top", "true")
	b.do(t, "click", "#delete-conversation")
	b.finds(t, "question", "Delete 2"+what+"1 from Ben\n1 from you to Ben")
	b.sees(t, "#summary", "0 matches")
	ann.reads(t, "Do not tell Ben,from the form,spam since 0", "--all")
	ann.reads(t, "", "Ben")
}

func checkInboxNewMail(t *testing.T, b *tab) {
	const pointedTop = "Math.round(document.querySelector('#rows li:last-child').getBoundingClientRect().top)"
	r, ann, ben := annAndBen(t)
	ben.must(t, "send", "Ann", "first")
	b.openInbox(t, ann)
	b.sees(t, "#rows", "first")
	b.do(t, "resize", "800") // the warnings stand above the list
	b.do(t, "click", "#rows input")
	top := b.do(t, "evaluate", pointedTop)
	ben.must(t, "send", "Ann", "second")
	b.sees(t, "#rows", "second")
	r.stop(t)
	b.sees(t, "#notices", "fetching from")
	b.finds(t, pointedTop, top)
	b.finds(t, "document.querySelector('#rows li:hover .start').innerText", "first")
	b.do(t, "click", "#search")
	b.finds(t, "listUI.scroll.scrollTop", "0")
	b.do(t, "resize", "1200")
	r.start(t)

	// A new mail folder stands for a second computer.
	awaitAtRelay := func(want int) {
		t.Helper()
		eventually(t, time.Minute, func() (bool, string) {
			got := len(ann.read(t, "--keep", "--mail", t.TempDir()))
			return got == want, fmt.Sprintf("the relay has %d messages, want %d", got, want)
		})
	}
	b.finds(t, "document.getElementById('notices').innerText", "")
	awaitAtRelay(2)
	b.chooseRow(t, "second")
	awaitAtRelay(0)
	b.do(t, "click", "#unread")
	b.finds(t, "[...document.querySelectorAll('#rows .unread .start')].map((e) => e.innerText)", "second")
	ann.reads(t, "")

	ben.must(t, "send", "Ann", "third")
	b.sees(t, "#rows", "third")
	awaitAtRelay(1)
	b.do(t, "click", "#fetch")
	awaitAtRelay(0)
}

// annAndFarBen returns two contacts, and Ben's relay, which is stopped.
func annAndFarBen(t *testing.T) (far *relay, ann, ben *penPal) {
	far = startRelay(t)
	ann, ben = newPenPal(t).at(t, startRelay(t).URL), newPenPal(t).at(t, far.URL)
	ann.must(t, "contact", "add", "Ben", string(ben.DID))
	ben.must(t, "send", string(ann.DID), "Lunch?")
	far.stop(t)
	return far, ann, ben
}

func checkInboxOutbox(t *testing.T, b *tab, look func(*testing.T, string)) {
	far, ann, ben := annAndFarBen(t)
	b.openInbox(t, ann)
	b.chooseRow(t, "Lunch?")
	for _, text := range []string{"At noon", "At one"} {
		b.typeDraft(t, text)
		b.do(t, "click", "#send")
		b.sees(t, "#waiting", text)
		b.finds(t, draftText, "")
	}
	b.do(t, "click", "#delete")
	b.sees(t, "main", "No mail here")
	b.sees(t, "#outbox", "2 messages wait", "To Ben", "At noon", "Next try: ", "Try now", "Cancel")
	look(t, "outbox")
	b.do(t, "click", "#waiting [id^=withdraw]")
	b.sees(t, "#outbox", "1 message waits", "At one")
	b.do(t, "click", "#waiting [id^=try]")
	far.start(t)
	b.do(t, "evaluate", "document.querySelector('#waiting [id^=try]')?.click()")
	b.sees(t, "#left", "Your message to Ben has been sent.", "At one")
	b.finds(t, "document.getElementById('outbox').hidden", "true")
	look(t, "left")
	ben.reads(t, "At one")
	b.do(t, "click", "#left button")
	b.finds(t, "update().then(() => document.getElementById('left').innerText)", "")
}

func checkInboxOutcomes(t *testing.T, b *tab, look func(*testing.T, string)) {
	const note = "document.getElementById('left').innerText"
	s := newFormSite(t, roomOfTheGuide()...)
	ben := newPenPal(t).at(t, startRelay(t).URL)
	ben.must(t, "contact", "add", "Ann", string(s.ann.DID))
	b.openInbox(t, ben)
	b.do(t, "click", "#write")
	send := func(text string) {
		t.Helper()
		b.typeDraft(t, text)
		b.do(t, "click", "#send")
	}
	hang := func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }
	refuse := func() { s.always.Store(new(refuseWith(http.StatusServiceUnavailable, ""))) }
	accept := func() {
		s.always.Store(nil)
		b.do(t, "evaluate", "document.querySelector('#waiting [id^=try]')?.click()")
	}

	t.Log("a message that waits, and then leaves")
	refuse()
	send("waits")
	b.sees(t, "#outcome", "Not sent yet", "503")
	look(t, "waiting")
	accept()
	b.sees(t, "#outcome", "Sent")
	b.finds(t, note, "")

	t.Log("a note replaces the one before it")
	for _, text := range []string{"first", "second"} {
		refuse()
		outcomeOf(t, ben.command("send", "Ann", text, "--retry", "0"))
		b.sees(t, "#waiting", text)
		accept()
		b.sees(t, "#left", text)
	}
	b.finds(t, note+".includes('first')", "false")

	t.Log("an upload")
	release := make(chan struct{})
	s.after(2, func(w http.ResponseWriter, r *http.Request) {
		select {
		case <-release:
			s.passOn(w, r)
		case <-r.Context().Done():
		}
	})
	b.do(t, "choose", savedAs(t, "video", noiseOf(6_000_000)))
	send("uploads")
	b.sees(t, "#outcome", "Under way")
	b.finds(t, note, "")
	close(release)
	b.sees(t, "#outcome", "Sent")

	t.Log("Stop at a relay that hangs")
	s.next(hang)
	send("hangs")
	eventually(t, time.Minute, func() (bool, string) { return s.instead.Load() == nil, "no message is held" })
	b.sees(t, "#transfer", "Stop")
	b.do(t, "click", "#stop")
	b.sees(t, "#outcome", "Stopped", "may have gone out")
	b.finds(t, draftText, "hangs")
	b.finds(t, "ask('state', NO_ROWS).then((s) => s.waiting.length)", "0")
	b.do(t, "evaluate", "drafts.clear()") // otherwise the tab asks before it closes
}

func checkInboxWarnings(t *testing.T, b *tab, look func(*testing.T, string)) {
	const warnings = "update().then(() => document.querySelectorAll('#notices .box, #given-up .box').length)"
	far, ann, ben := annAndFarBen(t)
	for _, text := range []string{"At noon", "At one"} {
		outcomeOf(t, ann.command("send", "Ben", text, "--retry", "0"))
	}
	ann.age(t, 8*24*time.Hour)
	command := b.openInbox(t, ann)
	b.sees(t, "#given-up", "your message to Ben was given up", "At noon", "At one")
	b.finds(t, warnings, "2")
	look(t, "given-up")
	b.do(t, "evaluate", "[...document.querySelectorAll('#given-up .box')].find((e) => e.innerText.includes('noon')).lastChild.click()")
	b.finds(t, warnings, "1")

	command.Process.Signal(os.Interrupt)
	command.Wait()
	far.start(t)
	b.openInbox(t, ann)
	b.finds(t, warnings, "1")
	b.do(t, "click", "#given-up [id^=try]")
	b.sees(t, "#left", "At one")
	b.finds(t, warnings, "0")
	ben.reads(t, "At one")
}

// greenVideo is a WebM file with two green frames of 32 by 24 pixels, made by ffmpeg.
const greenVideo = "GkXfo59ChoEBQveBAULygQRC84EIQoKEd2VibUKHgQJChYECGFOAZwEAAAAAAAHWEU2bdLpNu4tTq4QVSalmU6yBoU27i1OrhBZUrmtTrIHGTbuMU6uEElTDZ1OsggEMTbuMU6uEHFO7a1OsggHA7AEAAAAAAABZAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAVSalmoCrXsYMPQkBNgIRMYXZmV0GETGF2ZkSJiEB5AAAAAAAAFlSua8GuAQAAAAAAADjXgQFzxYgAAAAAAAAAAZyBACK1nIN1bmSIgQCGhVZfVlA4g4EBI+ODhAvrwgDgibCBILqBGJqBAhJUw2fRc3POY8CLY8WIAAAAAAAAAAFnyJhFo4dFTkNPREVSRIeLTGF2YyBsaWJ2cHhnyKJFo4hEVVJBVElPTkSHlDAwOjAwOjAwLjQwMDAwMDAwMAAAH0O2ddnngQCjvYEAAIAQAwCdASogABgAAEcIhYWIhYSIAgICdaoD+AP6AghZDL0A/v1u8//itYdZxf+K3//TZPFXjP/piwCjlYEAyACxAQAFEKwAGAAYWC/0AAhwABxTu2uRu4+zgQC3iveBAfGCAWLwgQM="

func checkInboxVideo(t *testing.T, b *tab, look func(*testing.T, string)) {
	video, err := base64.StdEncoding.DecodeString(greenVideo)
	if err != nil {
		t.Fatal(err)
	}
	_, ann, ben := annAndBen(t)
	send := []string{"send", "Ann", "Look", "--attach", savedAs(t, "damaged.webm", video[:20])}
	for i := range 4 {
		send = append(send, "--attach", savedAs(t, fmt.Sprint(i, ".webm"), video))
	}
	ben.must(t, send...)
	b.openInbox(t, ann)
	b.chooseRow(t, "Look")
	b.sees(t, "#files", "cannot play the video")
	b.finds(t, "[...document.querySelectorAll('video')].map((v) => [v.videoWidth, v.ended])", "32,false,32,false,32,false")
	b.do(t, "click", "#files li:last-child > button")
	b.finds(t, "document.querySelectorAll('video')[3]?.ended", "true")
	look(t, "videos")
}

func TestTheInboxBlocksASender(t *testing.T) {
	t.Parallel()
	_, ann, ben := annAndBen(t)
	b := openTab(t, nil, "chromium")
	ben.must(t, "send", "Ann", "junk")
	b.openInbox(t, ann)
	b.chooseRow(t, "junk")
	b.do(t, "click", "#block")
	b.sees(t, "#blocked", "The sender is blocked.")
	checkLook(t, b, "inbox-blocked")
	b.do(t, "evaluate", "backToList()")

	ben.must(t, "send", "Ann", "unwanted")
	ben.must(t, "send", "Ann", "nameless", "--anonymous")
	b.do(t, "click", "#fetch")
	b.chooseRow(t, "nameless")
	b.sees(t, "#advice", "have your short link renamed")
	b.finds(t, `document.getElementById('rows').innerText.includes('unwanted') || !document.getElementById('block').hidden`, "false")
}
