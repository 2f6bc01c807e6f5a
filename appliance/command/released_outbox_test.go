//go:build linux

package command

import (
	"bytes"
	"cmp"
	"encoding/json"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/proxytest"
)

// write_outbox in testdata/released/write.sh says what is in outbox.tar.gz.

// The relay of the release has the confirmed parts, so those that a letter knows of must not be posted again.
func TestReleasedLetterOfEachFormArrivesUnchangedAndOnce(t *testing.T) {
	for _, tt := range []struct {
		form    string
		command string // the default is outbox --send
		posts   int64
		later   []string // the texts that follow
	}{
		{form: "whole", posts: 2, later: []string{"Later"}},
		{form: "keyless", posts: 1},
		{form: "parts", posts: 2},
		{form: "raw", posts: 2},
		{form: "repeat", posts: 3},
		{form: "started", posts: 3},
		{form: "started", posts: 3, command: "send started started --attach a.txt --attach b.txt"},
		{form: "unsent", posts: 1, command: "send unsent unsent --attach a.txt --attach b.txt --no-outbox"},
		{form: "refused", posts: 1, command: "outbox --send ID"},
	} {
		t.Run(tt.form, func(t *testing.T) {
			forReleasesWith(t, "outbox.tar.gz", func(t *testing.T, h releasedHome) {
				posts := h.serveOnion(t, "outbox.tar.gz")
				mail := tt.form + ".mail"
				id, envelopes := h.lettersIn(t, mail)
				command := strings.Fields(strings.Replace(cmp.Or(tt.command, "outbox --send"), "ID", id[:8], 1))
				h.run(t, append(command, "--mail", mail)...)
				h.run(t, "outbox", "--send", "--mail", mail) // it finds nothing to send
				if got := posts.Load(); got != tt.posts {
					t.Errorf("the relay has got %d envelopes; want %d", got, tt.posts)
				}

				var texts []string
				for _, m := range readMessages(t, h.run(t, "read", "--json", "--identity", tt.form+".json", "--mail", "reader.mail")) {
					texts = append(texts, m.Text)
					if got := string(releasedFile(t, h.path, m.Envelope)); !slices.Contains(envelopes, got) {
						t.Errorf("the recipient has got %s; want one of %q", got, envelopes)
					}
				}
				if want := append([]string{tt.form}, tt.later...); !slices.Equal(texts, want) {
					t.Errorf("the recipient reads %q; want %q", texts, want)
				}
				h.wantBothFiles(t, "reader.mail")
			})
		})
	}
}

func TestReleasedDraftArrivesWithItsFiles(t *testing.T) {
	forReleasesWith(t, "outbox.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "outbox.tar.gz")
		document, posted := h.makeCarol(t, "outbox.tar.gz", "./whole.json"), make(chan string, 16)
		h.env = []string{"ARCHON_DIDCOMM_TOR_PROXY=" + startSocksProxy(t, gatekeeperAndRelay(document, posted))}
		h.run(t, "outbox", "--send", "--mail", "draft.mail")
		if shown := h.readAsCarol(t, drain(posted)); !bytes.Contains(shown, []byte("| draft\n")) {
			t.Errorf("the recipient reads:\n%s\nwant the text of the draft", shown)
		}
		h.wantBothFiles(t, "carol.mail")
	})
}

func (h releasedHome) wantBothFiles(t testing.TB, mail string) {
	t.Helper()
	for _, name := range []string{"a", "b"} {
		wantFile(t, filepath.Join(h.path, mail, "files/1", name+".txt"), strings.Repeat(name, 100))
	}
}

// lettersIn returns the id of one letter in a mail folder, and the envelopes of all.
func (h releasedHome) lettersIn(t testing.TB, mail string) (id string, envelopes []string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(h.path, mail, "*", strings.Repeat("[0-9a-f]", 64)))
	if err != nil || len(files) == 0 {
		t.Fatalf("letters = %q, %v; want some", files, err)
	}
	for _, file := range files {
		text := string(releasedFile(t, "", file))
		envelopes = append(envelopes, text[strings.LastIndex(text, "\n")+1:]) // in the outbox, a line of JSON comes first
	}
	return filepath.Base(files[0]), envelopes
}

// serveOnion unpacks an archive, and starts its relay where the commands look for the onion address. The uploads in the archive
// have just begun. It returns the number of envelopes that are posted.
func (h *releasedHome) serveOnion(t testing.TB, archive string, oldNew ...string) (posts *atomic.Int64) {
	t.Helper()
	h.unpack(t, archive, slices.Concat(oldNew, h.retimed(t, archive, "since", time.Now()), h.retimed(t, archive, "fetched", time.Now()),
		h.retimed(t, archive, "nextTry", time.Now().Add(-time.Hour)))...)
	relay := proxytest.To(h.serve(t, "HOLDMAIL_PUBLIC_URL="+releasedOnion, "HOLDMAIL_MAILBOXES="+h.path+"/owners", "HOLDMAIL_CONTROL=off"))
	posts = new(atomic.Int64)
	h.env = []string{"ARCHON_DIDCOMM_TOR_PROXY=" + startSocksProxy(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost && r.URL.Path == "/didcomm" {
			posts.Add(1)
		}
		relay.ServeHTTP(w, r)
	})}
	return posts
}

// readMessage is a line of read --json.
type readMessage struct {
	Number         int
	Text, Envelope string
}

func readMessages(t testing.TB, printed []byte) (all []readMessage) {
	t.Helper()
	for line := range bytes.Lines(printed) {
		var m readMessage
		must(t, json.Unmarshal(line, &m))
		all = append(all, m)
	}
	return all
}
