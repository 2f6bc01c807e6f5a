//go:build slow

package e2e

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"

	"github.com/holdmail/holdmail/appliance/internal/tests/proxytest"
)

func checkInboxMarking(t *testing.T, b *tab) {
	const newTurns = `[...document.querySelectorAll('#turns li:has(.new) .text')].map((e) => e.innerText)`
	const rows = `[...document.querySelectorAll('#rows .start')].map((e) => e.innerText)`
	_, ann, ben := annAndBen(t)
	for _, text := range []string{"first", "second", "third", "fourth", "fifth"} {
		ben.must(t, "send", "Ann", text)
	}
	b.openInbox(t, ann)
	address := b.do(t, "evaluate", "location.href")
	b.do(t, "click", "#only-new")
	b.chooseRow(t, "third")
	b.sees(t, "#others", "2 other new messages", "2 more messages")
	b.finds(t, rows, "fifth,fourth,third")
	b.finds(t, newTurns, "fifth,fourth,second,first")
	b.sees(t, "#turns", "Open message 1")
	b.do(t, "click", "#others button")
	b.do(t, "press", "Enter")
	b.sees(t, "#details", "Message 1")
	b.finds(t, newTurns, "fifth,fourth,second")
	// With no pause ending, only the owner's actions make the page ask for the list.
	b.do(t, "evaluate", `(real => { setTimeout = (f, ms, ...a) => ms < 2000 && real(f, ms, ...a); })(setTimeout)`)
	b.chooseRow(t, "fourth")
	b.sees(t, "#details", "Message 4")
	b.finds(t, newTurns, "fifth,second")
	b.finds(t, "location.href", address)

	b.do(t, "evaluate", "history.back()")
	b.sees(t, "main", "Choose a message")
	b.finds(t, rows, "fifth")
	b.finds(t, "document.activeElement.innerText.includes('fifth')", "true")
	b.do(t, "click", "#write")
	b.do(t, "press", "Escape")
	b.finds(t, "history.state", "null") // the next Back leaves the page
	ann.reads(t, "fifth")
}

func checkInboxAttaching(t *testing.T, b *tab) {
	r, ann, _ := annAndBen(t)
	cleo := newPenPal(t).at(t, r.URL)
	cleo.must(t, "send", string(ann.DID), "Hello")
	b.openInbox(t, ann)
	b.chooseRow(t, "Hello")
	scan := noiseOf(100_000)
	huge := savedAs(t, "huge", nil)
	if err := os.Truncate(huge, 500e6); err != nil {
		t.Fatal(err)
	}
	b.do(t, "choose", savedAs(t, "wrong", scan), huge, savedAs(t, "scan", scan), savedAs(t, "empty", nil))
	b.sees(t, "#outcome", "not attached: huge.")
	b.do(t, "click", "#write")
	b.finds(t, "document.getElementById('uploads').innerText", "") // this is the draft for Ben
	b.chooseRow(t, "Hello")
	b.do(t, "click", "#name")
	b.do(t, "type", "Ben\n")
	b.sees(t, "#named", "taken")
	b.do(t, "type", "ita\n")
	b.sees(t, "#title", "Benita")

	send := func(modifier, outcome string) {
		b.do(t, "evaluate", "document.getElementById('draft').dispatchEvent(new KeyboardEvent('keydown', { key: 'Enter', bubbles: true, "+modifier+": true }))")
		b.sees(t, "#outcome", outcome)
	}
	b.do(t, "evaluate", loseResponse)
	send("ctrlKey", "may have gone out")
	send("ctrlKey", "An earlier attempt may have gone out")
	b.do(t, "click", "#uploads button")
	b.do(t, "evaluate", "mend()")
	b.sees(t, "#outcome", "An earlier version of this draft has gone out")
	b.answerQuestions(t, true)
	send("metaKey", "Sent")
	b.finds(t, "questions", "1") // the draft has changed since it went out
	b.finds(t, "document.getElementById('uploads').innerText", "")
	got := cleo.reads(t, ",")[1].Attachments
	if len(got) != 2 || got[1].Path == "" {
		t.Fatalf("the second message has %+v, want two files", got)
	}
	if saved, err := os.ReadFile(got[0].Path); !bytes.Equal(saved, scan) {
		t.Errorf("the scan has %d bytes, %v", len(saved), err)
	}

	b.do(t, "click", "#search")
	b.do(t, "type", "wrong")
	b.sees(t, "#summary", "1 match")
	b.do(t, "click", "#rows button")
	b.sees(t, "#reading", "You to Benita", "File: wrong", "Hello")
	b.finds(t, "document.getElementById('unread').hidden", "true")
}

func checkInboxZIP(t *testing.T, b *tab) {
	u := newPartedMail(t, "video.mp4", noiseOf(1_500_000))
	u.post(t, u.parts...)
	_, missing := wallettest.InParts(t, u.to.DID, "late.pdf", []byte("x"), 1)
	u.postLetter(t, missing, didcrypt.Attachment{Filename: "IMG.HEIC", Content: []byte("x")})
	b.openInbox(t, u.to)
	b.chooseRow(t, "the holiday")
	b.sees(t, "#reading", "leaves out 1 incomplete file: late.pdf", "not shown, because the page shows only JPEG")
	b.do(t, "click", "#zip button")
	eventually(t, time.Minute, func() (bool, string) {
		archive, err := zip.OpenReader(filepath.Join(b.downloads, "message-1.zip"))
		if err != nil {
			return false, err.Error()
		}
		defer archive.Close()
		return len(archive.File) == 2, fmt.Sprint("the ZIP has ", len(archive.File), " files, want 2")
	})

	for _, path := range u.namesIn("senders/*.parts/*") {
		if part, _ := os.ReadFile(path); string(part) == u.parts[2] {
			os.Truncate(path, 9) // after a failure, the page reports no damage
		}
	}
	b.do(t, "click", "#zip button")
	b.sees(t, "main", "nothing is saved", "because of the file video.mp4")
}

func checkInboxLongFetch(t *testing.T, b *tab) {
	r, ann, ben := annAndBen(t)
	for _, text := range []string{"first", "second", "third"} { // each envelope has 1.2 MiB, and each response ends before the second
		ben.must(t, "send", "Ann", text, "--attach", savedAs(t, "photo", noiseOf(700_000)))
	}
	proxy, next := proxytest.To(r.URL), make(chan struct{})
	slow := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		body, _ := io.ReadAll(request.Body) // the relay refuses a part of it
		request.Body = io.NopCloser(bytes.NewReader(body))
		if bytes.Contains(body, []byte(`"after"`)) && !bytes.Contains(body, []byte(`"wait"`)) {
			<-next
		}
		proxy.ServeHTTP(w, request)
	}))
	defer slow.Close()
	finish := sync.OnceFunc(func() { close(next) })
	defer finish()
	link, command := ann.inbox(t, "--max-answer", "2mb", "--relay", slow.URL)
	defer command.Process.Kill() // the proxy would wait for the end of a long poll
	b.do(t, "open", link)
	b.sees(t, "header", "Fetching… 1.2 MiB")
	next <- struct{}{}
	b.sees(t, "header", "Fetching… 2.4 MiB")
	finish()
	b.sees(t, "header", "Last fetched")
	b.finds(t, "document.getElementById('received').innerText", "")
}

func checkInboxLoss(t *testing.T, b *tab) {
	_, ann, ben := annAndBen(t)
	command := b.openInbox(t, ann)
	// The page's timers run 20 times as fast, except that a minute never ends.
	b.do(t, "evaluate", `(real => { setTimeout = (f, ms, ...a) => (window.lastPause = ms) < 60000 && real(f, ms / 20, ...a); })(setTimeout)`)
	ben.must(t, "send", "Ann", "meanwhile")
	command.Process.Signal(syscall.SIGSTOP)
	b.do(t, "click", "#fetch")
	b.sees(t, "body", "Fetching…", "still waiting")
	command.Process.Signal(syscall.SIGCONT)
	b.sees(t, "#rows", "meanwhile")
	b.finds(t, "document.getElementById('problem').innerText", "")

	for _, event := range []string{"click", "focus"} {
		b.do(t, "evaluate", "window.realFetch = fetch; fetch = () => Promise.reject(); 0")
		b.finds(t, "lastPause", "60000")
		b.do(t, "evaluate", "fetch = realFetch; dispatchEvent(new Event('"+event+"'))")
		b.finds(t, "document.getElementById('problem').innerText", "")
	}

	const blocked = `Object.defineProperty(window, 'sessionStorage', { get() { throw new Error('blocked'); } }); session().then(Boolean)`
	b.finds(t, blocked, "true")
}
