package inbox_test

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
)

// save saves envelopes that have all arrived in the same millisecond, with the same id.
func save(t *testing.T, in inbox.Inbox, envelopes ...string) {
	t.Helper()
	store := in.Store()
	for _, envelope := range envelopes {
		if err := store.Save(client.Message{ID: "same", Envelope: envelope, Received: time.UnixMilli(1e12)}); err != nil {
			t.Fatal(err)
		}
	}
	if err := store.Sync(); err != nil {
		t.Fatal(err)
	}
}

// wantNew checks the contents of the new entries. The one with the number failAt cannot be shown.
func wantNew(t *testing.T, in inbox.Inbox, want string, failAt int) {
	t.Helper()
	got, failed := "", errors.New("cannot print")
	err := in.ShowNew(t.Context(), func(e inbox.Entry) error {
		if e.Number == failAt {
			return failed
		}
		content, err := os.ReadFile(e.Path)
		got += string(content)
		return err
	})
	if got != want || err != nil && err != failed {
		t.Errorf("new are %q, %v; want %q", got, err, want)
	}
}

func TestEachEnvelopeIsShownOnceAndInOrder(t *testing.T) {
	in := inbox.Inbox(t.TempDir())
	save(t, in, "a", "b", "a", "c", "d")
	wantNew(t, in, "ab", 3)
	wantNew(t, in, "cd", 0)
	save(t, in, "b", "e")
	wantNew(t, in, "e", 0)
	if seen, err := in.Seen(); err != nil || len(seen) != 5 || seen[4].Number != 5 || seen[4].IsNew() {
		t.Errorf("Seen = %v, %v; want five", seen, err)
	}
}

func TestASlowRelayOrReaderHoldsUpNoOtherMail(t *testing.T) {
	in := inbox.Inbox(t.TempDir())
	if err := in.Store().Save(client.Message{Envelope: "a", Received: time.UnixMilli(1e11)}); err != nil { // its answer goes on
		t.Fatal(err)
	}
	save(t, in, "b")
	wantNew(t, in, "ab", 0)
	save(t, in, "c")
	if err := in.ShowNew(t.Context(), func(inbox.Entry) error { save(t, in, "c", "d"); return nil }); err != nil {
		t.Fatal(err)
	}
	wantNew(t, in, "d", 0)
}

func TestAnAttachmentGetsAHarmlessName(t *testing.T) {
	for wanted, want := range map[string]string{
		"Grüße 1.tar.gz":                        "Grüße 1.tar.gz",
		"../../.ssh/authorized_keys":            "authorized_keys",
		`C:\Users\ann\a.txt`:                    "a.txt",
		".bashrc":                               "bashrc",
		"--checkpoint":                          "checkpoint",
		"..":                                    "attachment",
		"":                                      "attachment",
		"a\u202egpj.exe":                        "a_gpj.exe",
		"$(x)\n\x1b\x00\xff":                    "_(x)____",
		"a" + strings.Repeat("ä", 999) + ".pdf": "a" + strings.Repeat("ä", 69) + ".pdf",
	} {
		folder := t.TempDir()
		if got, err := saveFile(folder, wanted, []byte("x")); err != nil || got != filepath.Join(folder, want) {
			t.Errorf("%.40q is saved as %q, %v; want %q", wanted, got, err, want)
		}
	}
}

func TestADeletedMessageKeepsItsNumberAndStaysAway(t *testing.T) {
	in := inbox.Inbox(t.TempDir())
	save(t, in, "a", "b")
	wantNew(t, in, "a", 2)
	if err := os.RemoveAll(filepath.Join(string(in), "seen")); err != nil {
		t.Fatal(err)
	}
	save(t, in, "a")
	wantNew(t, in, "b", 0)
	if seen, err := in.Seen(); err != nil || len(seen) != 1 || seen[0].Number != 2 {
		t.Errorf("Seen = %v, %v; want only the number 2", seen, err)
	}
}

func TestDeleteRecordsWhatAKilledReadHasNot(t *testing.T) {
	in := inbox.Inbox(t.TempDir())
	save(t, in, "a")
	wantNew(t, in, "a", 0)
	seen, err := in.Seen()
	if err := cmp.Or(err, os.Remove(filepath.Join(string(in), "shown")), in.Marks().SetUnopened(seen[0], "")); err != nil {
		t.Fatal(err)
	}
	if deleted, err := in.Delete(t.Context(), seen, noLinks); deleted != 1 || err != nil || in.HasNew() {
		t.Errorf("Delete = %d, %v; want 1, and no mark", deleted, err)
	}
	save(t, in, "a", "b")
	wantNew(t, in, "b", 1)
}

func TestDeleteWaitsForARead(t *testing.T) {
	in := inbox.Inbox(t.TempDir())
	save(t, in, "a", "b")
	wantNew(t, in, "a", 2)
	seen, _ := in.Seen()
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	err := in.ShowNew(t.Context(), func(inbox.Entry) error { _, err := in.Delete(ctx, seen, noLinks); return err })
	if !errors.Is(err, context.DeadlineExceeded) || !paths.Exists(seen[0].Path) {
		t.Errorf("Delete during a read = %v, want that it waits and deletes nothing", err)
	}
}

func TestAnEntryWithoutAWholeArrivalHasTheTimeOfItsFile(t *testing.T) {
	for _, arrival := range []string{"", " 2020-01-02T03:04:05.6"} {
		in := inbox.Inbox(t.TempDir())
		save(t, in, "a")
		wantNew(t, in, "a", 0)
		seen, err := in.Seen()
		if err := cmp.Or(err, os.WriteFile(filepath.Join(string(in), "shown"), []byte(filepath.Base(seen[0].Path)+arrival), 0o600)); err != nil {
			t.Fatal(err)
		}
		if seen, _ = in.Seen(); seen[0].Arrived.UnixMilli() != 1e12 {
			t.Errorf("with %q, the entry has arrived at %v, want the time of its file", arrival, seen[0].Arrived)
		}
	}
}

// linksOf is an inbox.Messages without saved files.
type linksOf func(inbox.Entry) [][]didcrypt.PartLink

func (f linksOf) Links(e inbox.Entry) [][]didcrypt.PartLink { return f(e) }
func (linksOf) SavedFiles(inbox.Entry) []fs.FileInfo        { return nil }

var noLinks = linksOf(func(inbox.Entry) [][]didcrypt.PartLink { return nil })
