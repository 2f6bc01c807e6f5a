//go:build slow

package e2e

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

const draftText = "document.getElementById('draft').value"

func (b *tab) typeDraft(t testing.TB, text string) {
	t.Helper()
	b.do(t, "click", "#draft")
	b.do(t, "type", text)
}

// answerQuestions makes the page's questions get an answer, and counts them in window.questions.
func (b *tab) answerQuestions(t testing.TB, answer bool) {
	t.Helper()
	b.do(t, "evaluate", fmt.Sprintf("window.questions ??= 0; confirm = () => (questions++, %v); 0", answer))
}

func checkInboxPhotos(t *testing.T, b *tab) {
	_, ann, ben := annAndBen(t)
	ben.must(t, "send", "Ann", "Yours?", "--attach", savedAs(t, "mine.jpg", phonePhoto(t, 1600, 1200)))
	b.openInbox(t, ann)
	if !b.bring(t, "drop", "early", "") {
		t.Error("without a draft, the browser may leave the page for a dropped file")
	}
	b.chooseRow(t, "Yours?")
	b.finds(t, "[...document.images].map((i) => [i.draggable, i.height <= 160])", "false,true")
	b.do(t, "click", "#files .picture")
	b.finds(t, "document.images[0].height > 300", "true")

	b.bring(t, "paste", "pasted", "")
	b.bring(t, "drop", "dropped", "")
	b.do(t, "choose", savedAs(t, "garden.jpg", append(phonePhoto(t, 1600, 1200), make([]byte, 16<<20)...)))
	b.do(t, "click", "#send")
	b.sees(t, "#outcome", "Not sent", "the limit is 3.4 MB")
	shrink := func() {
		b.sees(t, "#shrinking", "Make photos smaller")
		b.do(t, "click", "#shrink")
		b.sees(t, "#outcome", "smaller now")
		b.finds(t, "document.querySelectorAll('#uploads img').length", "1")
	}
	shrink()
	b.do(t, "click", "#uploads ::-p-text(Use the original)")
	shrink()
	b.do(t, "click", "#send")
	b.sees(t, "#outcome", "Sent")
	got := ben.reads(t, "")[0].Attachments
	if len(got) != 3 || got[0].Name != "pasted" || got[1].Name != "dropped" || got[2].Name != "garden.jpg" {
		t.Errorf("got the files %+v, want the pasted one, the dropped one and the photo", got)
	}
}

func checkInboxShrinkingOffer(t *testing.T, b *tab) {
	const offered = "!writingUI.shrinking.hidden"
	_, ann, ben := annAndBen(t)
	ben.must(t, "send", "Ann", "Photos?")
	b.openInbox(t, ann)
	b.chooseRow(t, "Photos?")
	b.sees(t, "#writing", "Your reply")
	b.do(t, "choose", savedAs(t, "garden.HEIC", noiseOf(600_000)))
	b.finds(t, "[writing.draft.files[0]?.canShrink, "+offered+"]", "false,false")

	b.do(t, "choose", savedAs(t, "video", noiseOf(2_735_000)))
	b.do(t, "choose", savedAs(t, "a.jpg", phonePhoto(t, 1600, 1200)))
	b.do(t, "choose", savedAs(t, "more", noiseOf(240_000)))
	b.finds(t, offered, "true")
	b.do(t, "click", "#shrink")
	b.sees(t, "#outcome", "smaller now")
	b.do(t, "click", "#send")
	b.sees(t, "#outcome", "Not sent", "the limit is 3.4 MB")
	b.finds(t, offered, "false") // no legible copy fits

	b.do(t, "click", "#uploads [aria-label='Remove more']")
	b.finds(t, offered, "true")
	b.do(t, "click", "#shrink")
	b.sees(t, "#outcome", "smaller now")
	b.do(t, "click", "#send")
	b.sees(t, "#outcome", "Sent") // in parts
}

func checkInboxUndo(t *testing.T, b *tab) {
	const undo, height = "[1, 2, 3].forEach(() => document.execCommand('undo')), " + draftText, "document.getElementById('draft').offsetHeight > 200"
	r, ann, ben := annAndBen(t)
	ben.must(t, "send", "Ann", "from Ben")
	newPenPal(t).at(t, r.URL).must(t, "send", string(ann.DID), "from May")
	b.openInbox(t, ann)
	b.chooseRow(t, "from Ben")
	b.typeDraft(t, "secret")
	b.do(t, "evaluate", "document.execCommand('selectAll')")
	b.do(t, "press", "Backspace")
	b.chooseRow(t, "from May")
	b.sees(t, "#title", "stranger")
	b.do(t, "click", "#draft")
	if got := b.do(t, "evaluate", "document.execCommand('undo'), "+draftText); got != "" {
		t.Fatalf("undo puts %q into another draft", got)
	}
	b.typeDraft(t, strings.Repeat("line\n", 10))
	b.finds(t, height, "true")
	b.do(t, "click", "#send")
	b.sees(t, "#outcome", "Sent")
	b.finds(t, height, "false")
	b.finds(t, undo, "")
	b.do(t, "type", "next") // the box has kept the focus
	b.finds(t, draftText, "next")
	b.finds(t, undo, "")
}

func checkInboxBanners(t *testing.T, b *tab) {
	const banners = "document.querySelectorAll('#notices .box, #missed .box').length"
	const sendAndLeave = "document.getElementById('send').click(), document.getElementById('back').click()"
	_, ann, ben := annAndBen(t)
	ben.must(t, "send", "Ann", "Hello")
	b.openInbox(t, ann)
	b.chooseRow(t, "Hello")
	b.do(t, "choose", savedAs(t, "video", noiseOf(3_500_000)))
	b.do(t, "click", "#send")
	b.sees(t, "#outcome", "Not sent", "3.4 MB")
	b.finds(t, "ask('state', NO_ROWS).then((s) => s.notices.length)", "0")

	b.do(t, "evaluate", sendAndLeave)
	b.sees(t, "#notices", "your message to Ben was not sent")
	b.do(t, "click", "#write")
	b.sees(t, "#writing", "video", "Not sent")
	b.finds(t, banners, "0")

	b.do(t, "click", "#uploads button")
	b.typeDraft(t, "ok")
	b.do(t, "evaluate", loseResponse)
	b.do(t, "evaluate", sendAndLeave)
	b.sees(t, "#missed", "Your message to Ben may not have gone out")
	b.do(t, "click", "#write")
	b.finds(t, banners, "0")
	b.do(t, "evaluate", "mend()")
	b.sees(t, "#outcome", "Sent") // without a click
}

func checkInboxNewLink(t *testing.T, b *tab) {
	r, ann, ben := annAndBen(t)
	other, port := newPenPal(t).at(t, r.URL), porttest.Reserved(t)
	other.must(t, "contact", "add", "Ben", string(ben.DID))
	link, command := ann.inbox(t, "--port", port)
	command.prints(t, "out of sight for a day")
	stop := func() { command.Process.Signal(os.Interrupt); command.Wait() }
	follow := func() { b.do(t, "evaluate", fmt.Sprintf("location.href = %q; 0", link)) }
	restartAs := func(p *penPal) { stop(); link, command = p.inbox(t, "--port", port) }
	send := func(outcome ...string) {
		t.Helper()
		b.do(t, "click", "#send")
		b.sees(t, "#outcome", outcome...)
	}
	b.do(t, "open", link)
	b.sees(t, "header", "Last fetched")
	b.do(t, "click", "#write")
	b.typeDraft(t, "once")
	b.answerQuestions(t, false)

	stop()
	send("Not sent", "run holdmail inbox for a new one")
	b.sees(t, "#problem", "Your drafts stay")
	restartAs(ann)
	send("Not sent", "before a restart", "press Enter where holdmail inbox runs")
	follow()
	b.sees(t, "#renewed", "drafts are kept")
	b.finds(t, "[location.hash, document.getElementById('outcome').innerText, document.getElementById('writing').hidden]", ",,false")

	b.do(t, "evaluate", loseResponse)
	send("may have gone out")
	restartAs(ann)
	b.do(t, "evaluate", "mend()")
	follow()
	b.sees(t, "#renewed", "drafts are kept")
	b.sees(t, "#outcome", "Sent") // the new command has found the copy
	ben.reads(t, "once")

	b.typeDraft(t, "once")
	b.do(t, "evaluate", loseResponse)
	send("may have gone out")
	ann.must(t, "delete", "Ben")
	restartAs(ann)
	b.do(t, "evaluate", "mend()")
	follow()
	b.sees(t, "#renewed", "drafts are kept")
	send("may have gone out")
	b.finds(t, "questions", "1")
	ben.reads(t, "once")

	b.answerQuestions(t, true)
	restartAs(other)
	follow()
	b.sees(t, "main", "another identity", "Draft for Ben\nonce")
	send("Not sent", "another identity")
	restartAs(ann)
	b.do(t, "evaluate", "state.command.version += '-old'")
	follow()
	b.sees(t, "#problem", "another version")
	send("Not sent", "another version")
	ben.reads(t, "")

	b.do(t, "evaluate", "state.command.version = state.command.version.slice(0, -4)")
	restartAs(ann)
	follow()
	b.sees(t, "#renewed", "drafts are kept")
	send("Sent")
	ben.reads(t, "once")
}
