package journal_test

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"io"
	"os"
	"testing"
)

// The process was killed when "a" and "b" waited in the file. Its redo log has that "a" was accepted, and the arrival of "c".
func TestAKilledJournalOfVersion3OpensWhole(t *testing.T) {
	f := newFixture(t)
	check(t, f.Close())
	check(t, json.Unmarshal(f.content("testdata/version3/key.json"), &f.key))
	for _, suffix := range []string{"", "-redo"} {
		packed, err := gzip.NewReader(bytes.NewReader(f.content("testdata/version3/journal.db" + suffix + ".gz")))
		check(t, err)
		content, err := io.ReadAll(packed)
		check(t, err)
		check(t, os.WriteFile(f.path+suffix, content, 0o600))
	}
	f.wantRecovered("b c")
	if !f.had("a", target(0)) {
		t.Error("the ledger lacks the accepted delivery")
	}
}
