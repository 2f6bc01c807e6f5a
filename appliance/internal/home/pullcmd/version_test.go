package pullcmd

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/home/deliverylog"
	"github.com/holdmail/holdmail/appliance/internal/home/settings"
)

func TestAPullThatCannotWriteItsVersionTellsIt(t *testing.T) {
	f, _ := pairedHome(t)
	f.SetVersion("v1.0.0")
	state, err := os.MkdirTemp("", "") // The path of t.TempDir is too long for a socket on macOS.
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(state) })
	if err := os.MkdirAll(filepath.Join(state, settings.VersionName, "in the way"), 0o700); err != nil {
		t.Fatal(err)
	}
	f.State = state
	_, stop := startPull(t, f)
	defer stop()
	for own, want := range map[cli.Version]error{"v1.0.0": nil, "v2.0.0": deliverylog.OtherVersion{Pull: "v1.0.0", Own: "v2.0.0"}} {
		command := deliverylog.Flags{State: state}
		command.SetVersion(own)
		if err := command.CheckPull(t.Context()); !errors.Is(err, want) {
			t.Errorf("for a command of %s: got %v, want %v", own, err, want)
		}
	}
}
