package pickup_test

import (
	"crypto/sha256"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/pickup"
)

// removeMessages deletes the messages in a folder, as their reader does.
func removeMessages(t testing.TB, path string) {
	t.Helper()
	for name := range files(t, path) {
		if !strings.HasPrefix(name, ".") {
			if err := os.Remove(filepath.Join(path, name)); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// writeHistory writes a history with the envelopes "0" to "n-1", followed by tail.
func writeHistory(t testing.TB, path string, n int, tail string) {
	t.Helper()
	var text []byte
	for i := range n {
		d := sha256.Sum256([]byte(strconv.Itoa(i)))
		text = append(text, d[:]...)
	}
	if err := os.WriteFile(filepath.Join(path, ".fetched"), append(text, tail...), 0o600); err != nil {
		t.Fatal(err)
	}
}

// A full disk can cut the last entry.
func TestHistoryWithACutEntryIsRepaired(t *testing.T) {
	path := t.TempDir()
	writeHistory(t, path, 2, "half of an entry")
	fetchInto(t, path, &replica{messages: []client.Message{message("a", "1"), message("b", "new")}})
	removeMessages(t, path)
	fetchInto(t, path, &replica{messages: []client.Message{message("a", "0"), message("b", "new"), message("c", "newer")}})
	if got := contents(t, path); !slices.Equal(got, []string{"newer"}) {
		t.Errorf("saved %q, want only the newest message", got)
	}
}

func TestLongHistoryForgetsItsOlderHalf(t *testing.T) {
	path := t.TempDir()
	writeHistory(t, path, 100_001, "")
	fetchInto(t, path, &replica{messages: []client.Message{message("a", "0"), message("b", "50000"), message("c", "50001"), message("d", "100000")}})
	if got := contents(t, path); !slices.Equal(got, []string{"0", "50000"}) {
		t.Errorf("saved %q, want only the messages of the older half", got)
	}
	if stat, err := os.Stat(filepath.Join(path, ".fetched")); err != nil || stat.Size() != 50_002*sha256.Size {
		t.Errorf("the history has %d bytes, %v; want 50,002 entries", stat.Size(), err)
	}
}

// If the history cannot be written, the messages stay at the relay.
func TestUnwritableHistoryStopsTheAcknowledgement(t *testing.T) {
	path := t.TempDir()
	f := openFolder(t, path, io.Discard)
	h, err := f.History()
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(filepath.Join(path, ".fetched"), 0o700); err != nil {
		t.Fatal(err)
	}
	r := &replica{messages: []client.Message{message("a", "mail")}}
	if errs := run(t, pickup.NewOnce(f, h), 0, time.Minute, r); errs[0] == nil || len(r.removed) > 0 {
		t.Errorf("RunAll = %v and acknowledged %v, want an error and nothing", errs, r.removed)
	}
}

// unsynced is a store that loses all its messages.
type unsynced struct{}

func (unsynced) Save(client.Message) error { return nil }
func (unsynced) Sync() error               { return io.ErrShortWrite }

func TestHistoryOmitsWhatWasNotSynced(t *testing.T) {
	path := t.TempDir()
	folder, err := pickup.OpenFolder(path, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	history, err := folder.History()
	if err != nil {
		t.Fatal(err)
	}
	once := pickup.NewOnce(unsynced{}, history)
	if once.Save(message("a", "lost")) != nil || once.Sync() == nil || folder.Close() != nil {
		t.Fatal("want only Sync to fail")
	}
	fetchInto(t, path, &replica{messages: []client.Message{message("a", "lost")}})
	if got := contents(t, path); !slices.Equal(got, []string{"lost"}) {
		t.Errorf("saved %q, want the message", got)
	}
}
