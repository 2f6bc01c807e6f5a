package backupcmd

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/storagetest"
)

func TestOnlyARestoreThatIsNoDryRunReplacesTheMail(t *testing.T) {
	folder, other := t.TempDir(), t.TempDir()
	database, backup, settings := filepath.Join(folder, config.DatabaseName), filepath.Join(other, "backup.db"), filepath.Join(other, "relay.env")
	for _, path := range []string{database, backup} {
		s, err := bolt.Open(path, bolt.Options{Options: storagetest.Options(clock.NewFake(time.Unix(2e9, 0)))})
		if err != nil {
			t.Fatal(err)
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
	before, err := os.Stat(database)
	if err := errors.Join(err, os.WriteFile(settings, []byte("HOLDMAIL_DATA="+folder+"\n"), 0o600)); err != nil {
		t.Fatal(err)
	}
	for _, dryRun := range []bool{true, false} {
		err := Restore{File: backup, DryRun: dryRun, EnvFile: settings}.Run(t.Context())
		after, errStat := os.Stat(database)
		if err := errors.Join(err, errStat); err != nil {
			t.Fatal(err)
		}
		if got := !os.SameFile(before, after); got == dryRun {
			t.Errorf("dry run %v: replaced = %v, want %v", dryRun, got, !dryRun)
		}
	}
}

func TestARelayWithEveryoneOnItsListIsCalledOpen(t *testing.T) {
	for text, want := range map[string]string{"did:cid:ann\n": "only for the owners", "did:cid:ann\n*\n": "is open"} {
		list := filepath.Join(t.TempDir(), "owners")
		if err := os.WriteFile(list, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := access(config.Config{Mailboxes: config.Mailboxes{File: list}}); !strings.Contains(got, want) {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
