//go:build linux

package command

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// write_folder in testdata/released/write.sh says what is in folder.tar.gz.

func TestReleasedReadFinishesWhatItsDiskHasRefused(t *testing.T) {
	forReleasesWith(t, "folder.tar.gz", func(t *testing.T, h releasedHome) {
		h.serveOnion(t, "folder.tar.gz")
		h.wantRead(t, "5 unsaved", "6 sorting")
		wantFile(t, h.config("identity.mail/files/5/menu.txt"), "Soup of the day\n")
		h.wantJoined(t, 6, "sorting")
		h.wantRead(t)
	})
}

func TestReleasedFilesAreJoinedFromRawParts(t *testing.T) {
	forReleasesWith(t, "folder.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "folder.tar.gz")
		must(t, os.RemoveAll(h.config("identity.mail/files/2")))
		h.wantRecorded(t, "folder.json", "2", h.run(t, "read", "2", "--offline", "--json"))
		h.wantJoined(t, 2, "joined")
	})
}

// Release 13 has linked these envelopes with a header.
func TestReleasedMessageInOtherBytesIsAnotherMessage(t *testing.T) {
	forReleasesWith(t, "folder.tar.gz", func(t *testing.T, h releasedHome) {
		h.serveOnion(t, "folder.tar.gz")
		h.run(t, "read")
		h.depositSealed(t, releasedOnion, "joined", "deleted.whole", "deleted.1", "deleted.2", "deleted")
		h.wantRead(t, "7 deleted")
		h.wantJoined(t, 7, "deleted")
	})
}

// The relay has none of these parts but the first of left.
func TestReleasedPartsThatWereTakenLeftOrGoneGoToTheirMessages(t *testing.T) {
	forReleasesWith(t, "folder.tar.gz", func(t *testing.T, h releasedHome) {
		h.serveOnion(t, "folder.tar.gz")
		h.run(t, "read")
		h.depositSealed(t, releasedOnion, "taken", "left.2", "left", "gone.2", "gone")
		h.wantRead(t, "7 taken", "8 left", "9 gone")
		for i, name := range []string{"taken", "left", "gone"} {
			h.wantJoined(t, 7+i, name)
		}
		wantValues(t, "the relay's mail", h.run(t, "fetch", "--keep"), nil)
	})
}

// Only left/ says when the part was downloaded.
func TestReleasedPartStaysAtTheRelayForADay(t *testing.T) {
	for hours, want := range map[time.Duration]int{23: 1, 25: 0} {
		forReleasesWith(t, "folder.tar.gz", func(t *testing.T, h releasedHome) {
			h.serveOnion(t, "folder.tar.gz", h.retimed(t, "folder.tar.gz", "fetched", time.Now().Add(-hours*time.Hour))...)
			h.run(t, "read")
			if got := len(jsonValues(t, h.run(t, "fetch", "--keep"))); got != want {
				t.Errorf("after %d hours, the relay has %d envelopes; want %d", hours, got, want)
			}
		})
	}
}

func TestReleasedPartThatHasGoneIsNotReportedAsWaiting(t *testing.T) {
	forReleasesWith(t, "folder.tar.gz", func(t *testing.T, h releasedHome) {
		h.serveOnion(t, "folder.tar.gz")
		h.depositSealed(t, releasedOnion, "taken", "left.2", "left")
		h.run(t, "read") // only the part of gone is still loose
		for _, tt := range []struct {
			without    string
			isReported bool
		}{{"parts-reported", false}, {"parts-gone", true}} {
			must(t, os.RemoveAll(h.config("identity.mail/"+tt.without)))
			if _, notes, err := h.try(t, "read"); err != nil || bytes.Contains(notes, []byte("wait in")) != tt.isReported {
				t.Errorf("read without %s: %v\n%s\nwant that parts wait: %t", tt.without, err, notes, tt.isReported)
			}
		}
	})
}

func TestReleasedAddressesShareTheirNumbers(t *testing.T) {
	forReleasesWith(t, "folder.tar.gz", func(t *testing.T, h releasedHome) {
		h.serveOnion(t, "folder.tar.gz")
		old := h.config("identity-old-1.json")
		h.run(t, "send", strings.TrimSpace(string(h.run(t, "identity", "show", "--file", old))), "late")
		wantValues(t, "read", h.run(t, "read", "--all", "--json", "--identity", old),
			jsonValues(t, []byte(`{"number":1,"text":"earlier"} {"number":6,"text":"late"}`)))
	})
}

func TestReleasedFolderIsRecognizedByItsInventory(t *testing.T) {
	forReleasesWith(t, "folder.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "folder.tar.gz")
		own := h.write(t, ".config/holdmail/identity.mail/files/4/Photos/own.txt", []byte("mine"))
		h.wantRecorded(t, "folder.json", "4", h.run(t, "read", "4", "--offline", "--json"))
		h.run(t, "delete", "4")
		if _, err := os.Stat(h.config("identity.mail/files/4/Photos/2026/beach.txt")); !os.IsNotExist(err) {
			t.Errorf("Stat of the unpacked file = %v; want that it is gone", err)
		}
		wantFile(t, own, "mine")
	})
}

// The index is only a cache. A later release may make it anew, but must not misread it.
func TestReleasedSearchIndexAndUnreadMark(t *testing.T) {
	forReleasesWith(t, "folder.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "folder.tar.gz")
		search := h.openInboxPage(t)
		for words, want := range map[string]string{"photos": "4 unread", "joined.2.txt": "2", "deleted": ""} {
			if got := search(words); got != want {
				t.Errorf("a search for %q finds %q; want %q", words, got, want)
			}
		}
	})
}

// The index has the words of the messages.
func TestReleasedSearchIndexIsDeletedWithItsMessages(t *testing.T) {
	forReleasesWith(t, "folder.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "folder.tar.gz")
		h.run(t, "delete", "2", "4", "5")
		if shards, err := filepath.Glob(h.config("identity.mail/senders/index.summary/*")); err != nil || len(shards) > 0 {
			t.Errorf("shards = %q, %v; want none", shards, err)
		}
	})
}

// wantRead checks the number and the text of each message that read prints, in any order.
func (h releasedHome) wantRead(t testing.TB, want ...string) {
	t.Helper()
	var got []string
	for _, m := range readMessages(t, h.run(t, "read", "--json")) {
		got = append(got, fmt.Sprint(m.Number, " ", m.Text))
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Errorf("read prints %q; want %q", got, want)
	}
}

// wantJoined checks the files of a message that seal_raw has made.
func (h releasedHome) wantJoined(t testing.TB, number int, name string) {
	t.Helper()
	for _, n := range []int{1, 2} {
		wantFile(t, h.config(fmt.Sprintf("identity.mail/files/%d/%s.%d.txt", number, name, n)), fmt.Sprintf("File %d of %s\n", n, name))
	}
}

// openInboxPage starts holdmail inbox. search returns the number of each match, and whether it is unread.
func (h releasedHome) openInboxPage(t testing.TB) (search func(words string) string) {
	t.Helper()
	inbox := h.command(t, "inbox", "--offline")
	printed, err := inbox.StdoutPipe()
	must(t, err)
	must(t, inbox.Start())
	t.Cleanup(func() { inbox.Wait() }) // the end of the test kills it
	link, err := bufio.NewReader(printed).ReadString('\n')
	must(t, err)
	page, secret, _ := strings.Cut(strings.TrimSpace(link), "#")
	bearer := func(secret string) http.Header { return http.Header{"Authorization": {"Bearer " + secret}} }
	var started struct{ Session string }
	must(t, json.Unmarshal(request(t, "POST", page+"session", "", bearer(secret)), &started))

	return func(words string) string {
		var list struct {
			Left int
			Rows []struct {
				Number int
				Unread bool
			}
		}
		for list.Left = 1; list.Left > 0; { // a search goes in steps
			must(t, json.Unmarshal(request(t, "POST", page+"state", `{"count":10,"search":"`+words+`"}`, bearer(started.Session)), &list))
		}
		var found []string
		for _, row := range list.Rows {
			found = append(found, fmt.Sprint(row.Number))
			if row.Unread {
				found = append(found, "unread")
			}
		}
		return strings.Join(found, " ")
	}
}
