//go:build wine

package wine

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

type letter struct {
	Text, Contact string
	Proved        bool
	Attachments   []struct{ Name, Path string }
}

// lettersIn returns the letters of read --json, without one that a kill has cut off.
func lettersIn(t *testing.T, output string) (all []letter) {
	t.Helper()
	for line := range strings.Lines(output) {
		var l letter
		if err := json.Unmarshal([]byte(line), &l); err == nil {
			all = append(all, l)
		} else if strings.HasSuffix(line, "\n") {
			t.Fatalf("%v: %s", err, line)
		}
	}
	return all
}

func textsOf(letters []letter) (texts []string) {
	for _, l := range letters {
		texts = append(texts, l.Text)
	}
	return texts
}

// friends returns Ann on Linux and Ben on Windows, who have each other as contacts.
func friends(t *testing.T, r *relay) (ann, ben computer) {
	ann, ben = newLinux(t), newWindows(t)
	hers, his := ann.run("identity", "new", "--relay", r.url), ben.run("identity", "new", "--relay", r.url)
	ann.run("contact", "add", "ben", his, "--private")
	ben.run("contact", "add", "ann", hers, "--private")
	return ann, ben
}

func TestALetterWithAFileGoesEachWay(t *testing.T) {
	r := newRelay(t).start(t)
	ann, ben := friends(t, r)
	ben.run("health", r.url)
	ben.run("selftest", r.url)
	const text, name = "Grüße, 你好 & \"100%\"", "Menü-März.bin"
	content := bytes.Repeat([]byte("\x00\r\n\x1a\xff"), 10000)
	for _, way := range []struct {
		from, to         computer
		sender, receiver string
	}{{ann, ben, "ann", "ben"}, {ben, ann, "ben", "ann"}} {
		way.from.run("send", way.receiver, text, "--attach", way.from.write(way.from.folder+name, content))
		got := lettersIn(t, way.to.run("read", "--json"))
		if len(got) != 1 || got[0].Text != text || !got[0].Proved || got[0].Contact != way.sender || len(got[0].Attachments) != 1 {
			t.Fatalf("%s has read %+v, want one proved letter with a file", way.receiver, got)
		}
		path := way.to.here(got[0].Attachments[0].Path)
		if saved, err := os.ReadFile(path); !bytes.Equal(saved, content) || filepath.Base(path) != name {
			t.Errorf("%s has %d bytes in %s, want %d in %s; error: %v", way.receiver, len(saved), path, len(content), name, err)
		}
		if again := way.to.run("read", "--json"); again != "" {
			t.Errorf("%s reads it again: %s", way.receiver, again)
		}
	}
}

func TestAFileInPartsIsJoinedLateAndDeleted(t *testing.T) {
	r := newRelay(t).start(t)
	ann, ben := friends(t, r)
	to, content := did.ID(strings.TrimSpace(ben.run("identity", "show"))), bytes.Repeat([]byte("\x00\r\n\x1a\xff"), 300_000)
	parts, file := wallettest.InParts(t, to, "scan.pdf", content, 512<<10)
	m := didcrypt.Basic("", to, "my scan", time.Now())
	m.Attachments = []didcrypt.Attachment{file}
	party, err := to.Party()
	must(t, err)
	envelope, err := didcrypt.Anoncrypt(m, party)
	must(t, err)
	readAfter := func(envelopes ...string) string {
		for _, e := range envelopes {
			ann.run("deposit", r.url, "--file", ann.write(ann.folder+"envelope", []byte(e)))
		}
		got := lettersIn(t, ben.run("read", "--json"))
		if len(got) != 1 || len(got[0].Attachments) != 1 {
			t.Fatalf("read prints %+v, want one message with a file", got)
		}
		return got[0].Attachments[0].Path
	}
	if path := readAfter(parts[0], parts[1], string(envelope)); path != "" {
		t.Fatalf("an incomplete file is saved as %s", path)
	}
	if saved, err := os.ReadFile(ben.here(readAfter(parts[2]))); !bytes.Equal(saved, content) {
		t.Errorf("the file has %d bytes, want %d; error: %v", len(saved), len(content), err)
	}
	ben.run("delete", "1")
	if left, _ := filepath.Glob(filepath.Join(ben.here(ben.folder), "identity.mail", "*", "*-*-*")); len(left) > 0 {
		t.Errorf("delete has left %q", left)
	}
}

func TestAnUploadGoesOnAfterAKillAndCanBeCancelled(t *testing.T) {
	r := newRelay(t).start(t, "ARCHON_DIDCOMM_MAX_RECIPIENT_BYTES=64mb")
	ann, ben := friends(t, r)
	content := bytes.Repeat([]byte("\x00\r\n\x1a\xff"), 700_000)
	send := []string{"send", "ann", "my scan", "--attach", ben.write(ben.folder+"scan.pdf", content)}
	// holdPost has the third post from now wait for release.
	holdPost := func() (held <-chan struct{}, release func()) {
		moment, released := make(chan struct{}, 1), make(chan struct{})
		var posts atomic.Int32
		r.watch.Store(new(func(call *http.Request) {
			if call.Method == http.MethodPost && posts.Add(1) == 3 {
				signal(moment)
				<-released
			}
		}))
		return moment, func() { close(released) }
	}

	held, release := holdPost()
	var cancelling sync.WaitGroup
	cancelling.Go(func() {
		defer release()
		<-held
		if _, said, err := ben.try("outbox", "--cancel", "all"); err != nil {
			t.Errorf("outbox --cancel: %v: %s", err, said)
		}
	})
	if _, said, err := ben.try(send...); err == nil || !strings.Contains(said, "cancelled") {
		t.Fatalf("a cancelled send ends with %v: %s", err, said)
	}
	cancelling.Wait()

	held, release = holdPost()
	ben.runUntil(held, 0, send...)
	release()
	ben.run(send...)
	got := lettersIn(t, ann.run("read", "--json"))
	if len(got) != 1 || !got[0].Proved || len(got[0].Attachments) != 1 {
		t.Fatalf("read prints %+v, want one proved message with a file", got)
	}
	if saved, err := os.ReadFile(got[0].Attachments[0].Path); !bytes.Equal(saved, content) {
		t.Errorf("the file has %d bytes, want %d; error: %v", len(saved), len(content), err)
	}
	if left, _ := filepath.Glob(filepath.Join(ben.here(ben.folder), "identity.mail", "outbox", "*")); len(left) > 0 {
		t.Errorf("the outbox keeps %q", left)
	}
}

func TestAKilledReadLosesNoLetterAndKeepsNoneTwice(t *testing.T) {
	r, random := newRelay(t).start(t), seeded(t)
	ann, ben := friends(t, r)
	var sent, shown []string
	kills := 0
	for kills < 12 {
		if len(sent) > 200 {
			t.Fatalf("only %d kills have hit a running read", kills)
		}
		for range 3 {
			sent = append(sent, fmt.Sprint("letter ", len(sent)))
			ann.run("send", "ben", sent[len(sent)-1])
		}
		moment := r.nextCall([]string{"/fetch$", "/remove$"}[kills%2])
		out, killed := ben.runUntil(moment, time.Duration(random.IntN(30))*time.Millisecond, "read", "--json")
		shown = append(shown, textsOf(lettersIn(t, out))...)
		if killed {
			kills++
		}
	}
	shown = append(shown, textsOf(lettersIn(t, ben.run("read", "--json")))...)
	for _, text := range sent {
		if !slices.Contains(shown, text) {
			t.Errorf("no read has shown %q as new", text)
		}
	}
	if kept := textsOf(lettersIn(t, ben.run("read", "--all", "--json"))); !slices.Equal(kept, sent) {
		t.Errorf("the mail folder has %q, want %q", kept, sent)
	}
	if left := ben.run("fetch", r.url); left != "" {
		t.Errorf("the relay still has %s", left)
	}
}

// copyFolder copies the folder of holdmail as a file manager would, and then makes it private as the docs say.
func copyFolder(t *testing.T, from, to computer) {
	t.Helper()
	target := to.here(to.folder)
	must(t, os.RemoveAll(target))
	must(t, os.CopyFS(target, os.DirFS(from.here(from.folder))))
	must(t, filepath.WalkDir(target, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		return os.Chmod(path, 0o600)
	}))
}

func TestAWalletCanBeCopiedBetweenTheSystems(t *testing.T) {
	ann, windows := friends(t, newRelay(t).start(t))
	linux := newLinux(t)
	var sent []string
	for i, move := range []struct{ from, to computer }{{windows, linux}, {linux, windows}} {
		sent = append(sent, fmt.Sprint("before move ", i), fmt.Sprint("after move ", i))
		ann.run("send", "ben", sent[2*i], "--attach", ann.write(ann.folder+"photo.jpg", []byte("photo")))
		move.from.run("read")
		copyFolder(t, move.from, move.to)
		ann.run("send", "ben", sent[2*i+1])
		if got := textsOf(lettersIn(t, move.to.run("read", "--json"))); !slices.Equal(got, sent[2*i+1:]) {
			t.Errorf("the new letters after move %d are %q", i, got)
		}
		all := lettersIn(t, move.to.run("read", "--all", "--json"))
		if !slices.Equal(textsOf(all), sent) || all[0].Contact != "ann" {
			t.Fatalf("after move %d the letters are %+v, want %q from ann", i, all, sent)
		}
		if photo, err := os.ReadFile(move.to.here(all[0].Attachments[0].Path)); string(photo) != "photo" {
			t.Errorf("after move %d the photo is %q, %v", i, photo, err)
		}
		move.to.run("send", "ann", "moved")
	}
}

func TestTheCommandsOfTheRelayAnswerWithOneSentence(t *testing.T) {
	ben := newWindows(t)
	for _, line := range []string{"serve --port 1", "status", "help backup", "setup", "setup --https example.org", "doctor relay", "mailbox allow ann"} {
		out, errs, err := ben.try(strings.Fields(line)...)
		if err == nil || out != "" || strings.Count(errs, "\n") != 1 || !strings.Contains(errs, "only on Linux") {
			t.Errorf("%s: %v\n%s%s", line, err, out, errs)
		}
	}
}
