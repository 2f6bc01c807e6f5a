//go:build slow

package e2e

import (
	"fmt"
	"net/http"
	"os"
	"testing"
	"time"
)

func checkFormPositions(t *testing.T, b *tab) {
	s := newFormSite(t, smallEnvelopes)
	photo, plainPhoto := locatedPhoto(t)
	video, plainVideo := locatedVideo(partBytes - 50) // the position lies in two parts
	b.write(t, s.link, "at once")
	b.do(t, "choose", savedAs(t, "a", photo))
	b.click(t, "#send", "Sent")
	s.ann.readsFiles(t, "at once", plainPhoto)

	files := []string{savedAs(t, "a.jpg", photo), savedAs(t, "b.jpg", photo), savedAs(t, "c.mp4", video), savedAs(t, "d.avi", noiseOf(partBytes)), savedAs(t, "e.txt", []byte("e"))}
	b.write(t, s.link, "asked", files...)
	b.sees(t, "li:nth-child(4) .position", "cannot be cleaned")
	b.sees(t, "li:nth-child(3) .position", "position is removed", "Keep the position")
	b.click(t, "li:nth-child(4) button")
	b.do(t, "choose", savedAs(t, "filler", make([]byte, partBytes)))
	for _, row := range []int{1, 2, 1} {
		b.click(t, fmt.Sprintf("li:nth-child(%d) .position button", row))
	}
	b.sees(t, "li:nth-child(2) .position", "position is kept", "Remove the position")
	if got := b.text(t, "li:nth-child(4) .position"); got != "" {
		t.Errorf("of a text file, the page says %q", got)
	}
	s.after(1, s.loseReceipt)
	b.click(t, "#send", "goes on where")
	b.click(t, "#send", "Sent")
	s.wantPosts(t, "mpp=m") // only the video goes in parts
	s.ann.readsFiles(t, "asked", plainPhoto, photo, plainVideo, []byte("e"), make([]byte, partBytes))
	wantContent(t, files[0], photo)
}

func checkFormUncleanFile(t *testing.T, b *tab) {
	s, gif := newFormSite(t), []byte("GIF89a")
	b.write(t, s.link, "joke", savedAs(t, "a.gif", gif))
	b.answerQuestions(t, false)
	b.click(t, "#send", "did not get through", "Your draft stays")
	s.wantPosts(t, "")
	b.answerQuestions(t, true)
	s.after(0, refuseWith(http.StatusTooManyRequests, `{"error":"mailbox full"}`))
	b.click(t, "#send", "no room")
	b.click(t, "#send", "Sent")
	b.finds(t, "questions", "2")
	s.ann.readsFiles(t, "joke", gif)
}

// On Android, the page reads a file whose time has changed from a stream.
func checkFormPositionOfAnOpenFile(t *testing.T, b *tab) {
	s := newFormSite(t, append(roomOfTheGuide(), smallEnvelopes)...)
	video, plain := locatedVideo(threeParts)
	path := savedAs(t, "video.mp4", video)
	b.write(t, s.link, "moved")
	b.do(t, "evaluate", `Object.defineProperty(navigator, 'userAgent', { value: 'Android' });
		addFiles([{ name: 'filler', type: 'image/jpeg', size: 100e6, arrayBuffer: async () => 0 }])`) // it takes the room for copies
	b.do(t, "choose", path)
	b.click(t, "#attachments button")
	b.sees(t, ".position", "position is removed")
	b.finds(t, "[...openFiles.values()][0]?.read(0, 1).then(() => true)", "true")
	if err := os.Chtimes(path, time.Time{}, time.Now().Add(time.Hour)); err != nil {
		t.Fatal(err)
	}
	b.click(t, "#send", "Sent")
	s.ann.readsFiles(t, "moved", plain)
}

func TestTheInboxRemovesPositionsUnlessAsked(t *testing.T) {
	t.Parallel()
	inEachBrowser(t, checkInboxPositions)
}

func checkInboxPositions(t *testing.T, browser string) {
	b := openTab(t, nil, browser)
	_, ann, ben := annAndBen(t)
	ben.must(t, "send", "Ann", "Where?")
	photo, plainPhoto := locatedPhoto(t)
	video, plainVideo := locatedVideo(1000)
	b.openInbox(t, ann)
	b.chooseRow(t, "Where?")
	b.do(t, "choose", savedAs(t, "a.jpg", photo), savedAs(t, "b.jpg", photo), savedAs(t, "c.mp4", video), savedAs(t, "d.gif", []byte("GIF89a")))
	b.sees(t, "#uploads li:nth-child(4)", "cannot be cleaned")
	b.sees(t, "#uploads li:nth-child(3)", "position is removed")
	b.do(t, "click", "#uploads li:nth-child(2) > button")
	b.sees(t, "#uploads li:nth-child(2)", "position is kept", "Remove the position")
	if browser == "chromium" {
		checkViews(t, b, "inbox-positions", [][]string{{"1100", "light"}, {"360", "dark"}})
	}
	b.answerQuestions(t, false)
	b.do(t, "click", "#send")
	b.finds(t, "window.questions === 1 && !isLocked()", "true")
	ben.reads(t, "")
	b.answerQuestions(t, true)
	b.do(t, "click", "#send")
	b.sees(t, "#outcome", "Sent")
	ben.readsFiles(t, "", plainPhoto, photo, plainVideo, []byte("GIF89a"))
}
