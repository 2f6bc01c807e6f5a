//go:build linux

package command

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/webhook/pairing"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

// The program of each release wrote these files, with keys that serve nothing else. The file
// printed.txt has the DID and the setup code that it printed, and the id of a delivery that it handed over.
func TestReleasedFilesOpen(t *testing.T) {
	for _, folder := range releaseFolders(t) {
		t.Run(filepath.Base(folder), func(t *testing.T) {
			var did, code, delivery string
			if _, err := fmt.Sscan(string(releasedFile(t, folder, "printed.txt")), &did, &code, &delivery); err != nil {
				t.Fatal(err)
			}
			if owner, err := identity.Open(releasedCopy(t, folder, "identity.json")); err != nil || string(owner.DID()) != did {
				t.Errorf("identity = %v, %v; want %s", owner, err, did)
			}
			key, err := pairing.Open(releasedCopy(t, folder, "relay.json"))
			if err != nil || key.Setup().Code() != code {
				t.Fatalf("key = %v, %v; want that of %s", key, err, code)
			}
			wantSameHooks(t, releasedFile(t, folder, "hooks"))
			recordsForgotten := !slices.Contains([]string{"b7397e1", "d9ae65e", "3035efd"}, filepath.Base(folder)) // from release 4 on
			wantReleasedDelivery(t, releasedCopy(t, folder, "pull-ledger.db.gz"), key, delivery, recordsForgotten)
		})
	}
}

// wantSameHooks checks that a hooks file is written as it was read.
func wantSameHooks(t testing.TB, text []byte) {
	t.Helper()
	hooks, err := pull.ParseHooks(bytes.NewReader(text))
	lines := ""
	for _, h := range hooks {
		lines += h.Line() + "\n"
	}
	if err != nil || lines != string(text) {
		t.Errorf("hooks = %+v, %v; want %s", hooks, err, text)
	}
}

// wantReleasedDelivery checks that a journal remembers a delivery, and that all of its log can be decrypted.
func wantReleasedDelivery(t testing.TB, path string, key seal.Key, id string, recordsForgotten bool) {
	t.Helper()
	j, err := journal.Open(path, key, journal.Limits{LedgerBytes: 1 << 20, LogBytes: 1 << 20, LogAge: journal.Keep})
	if err != nil {
		t.Fatal(err)
	}
	defer j.Close()
	if seen, err := j.Seen(id); err != nil || !seen {
		t.Errorf("Seen = %v, %v; want true", seen, err)
	}
	// If the release has not recorded what it forgot, that can be anything before its oldest entry, and nothing after it.
	later := time.Now().AddDate(50, 0, 0)
	switch got := j.Forgotten(later, later); {
	case recordsForgotten && got.Year() > 1970:
		t.Errorf("Forgotten = %v, want nothing", got)
	case !recordsForgotten && (got.Year() < 2025 || got.After(later.AddDate(-1, 0, 0))):
		t.Errorf("Forgotten = %v, want the time of the oldest entry", got)
	}
	for e, err := range j.Oldest() {
		if err != nil {
			t.Fatal(err)
		}
		sealed, err := j.Sealed(e.Number)
		if err == nil {
			_, err = key.Open(e.ID, e.Received, sealed)
		}
		if err != nil {
			t.Errorf("reading delivery %s: %v", e.ID, err)
		}
	}
}

// releasedFile returns the contents of a file, decompressed.
func releasedFile(t testing.TB, folder, name string) []byte {
	t.Helper()
	contents, err := os.ReadFile(filepath.Join(folder, name))
	if err == nil && filepath.Ext(name) == ".gz" {
		var r io.Reader
		if r, err = gzip.NewReader(bytes.NewReader(contents)); err == nil {
			contents, err = io.ReadAll(r)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return contents
}

// releasedCopy returns the path of a copy that only its owner can read.
func releasedCopy(t testing.TB, folder, name string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "copy")
	if err := os.WriteFile(path, releasedFile(t, folder, name), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
