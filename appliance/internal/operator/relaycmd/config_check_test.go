package relaycmd

import (
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/relay/server"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/clock"
)

func TestConfigCheckNamesTheMailThatARestartWouldLeave(t *testing.T) {
	home := t.TempDir()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	check := func(folder string) config.Loaded {
		loaded, err := config.Sources{Environ: []string{"HOME=" + home, "HOLDMAIL_DATA=~/" + folder, "ARCHON_BIND_ADDRESS=127.0.0.1", "HOLDMAIL_PAGE=off"}}.Load()
		must(err)
		loaded.Config.Port = 0
		checkRestartKeepsMail(t.Context(), &loaded)
		return loaded
	}
	old := check("old").Config
	relay, err := server.New(t.Context(), old, slog.New(slog.DiscardHandler))
	must(err)
	must(relay.Close())
	if got := check("new").Problems; got != nil {
		t.Errorf("without mail, the problems are %q", got)
	}
	store, err := bolt.Open(filepath.Join(old.DataFolder, config.DatabaseName), bolt.Options{Caps: old.Caps, MessageTTL: old.MessageTTL, Clock: clock.System{}})
	must(err)
	_, err = store.Mailbox().Add(t.Context(), storage.Envelope{Recipients: []string{"ann"}, Body: []byte("mail")})
	must(err)
	must(store.Close())
	if got := check("new").Problems; len(got) != 1 || !strings.Contains(got[0], old.DataFolder) {
		t.Errorf("with mail, the problems are %q", got)
	}
	if got := mailAtRestart(t.Context(), check("new").Config); len(got) != 1 || !got[0].Wrong() {
		t.Errorf("with mail, doctor finds %+v, want one problem", got)
	}
	if got := check("old").Problems; got != nil {
		t.Errorf("without a change, the problems are %q", got)
	}
}
