package deliverylog

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/home/settings"
	"github.com/holdmail/holdmail/storage/filelock"
)

func TestWithoutASocketOnlyTheVersionOfARunningPullCounts(t *testing.T) {
	f := Flags{State: t.TempDir()}
	f.SetVersion("v2.0.0")
	ctx, cancel := context.WithCancel(t.Context())
	cancel() // nothing waits for a pull that starts
	show := func(version string) (release func()) {
		release, err := ShowVersion(f.State, version)
		if err != nil {
			t.Fatal(err)
		}
		return release
	}

	show("v1.0.0")()
	if err := f.CheckPull(ctx); err != nil {
		t.Errorf("after another version has stopped: got %v, want nil", err)
	}

	journal, err := os.Create(filepath.Join(f.State, settings.JournalName))
	if err != nil {
		t.Fatal(err)
	}
	defer journal.Close()
	if err := filelock.Try(journal, filelock.Exclusive); err != nil {
		t.Fatal(err)
	}
	release := show("v3.0.0-rc.1")
	if err, want := f.CheckPull(ctx), (OtherVersion{Pull: "v3.0.0-rc.1", Own: "v2.0.0"}); !errors.Is(err, want) {
		t.Errorf("beside another version: got %v, want %v", err, want)
	}
	release()

	release = show("v2.0.0")
	if err := f.CheckPull(ctx); err != nil {
		t.Errorf("beside this version: got %v, want nil", err)
	}
	release()

	if err, want := f.CheckPull(ctx), (OtherVersion{Own: "v2.0.0"}); !errors.Is(err, want) {
		t.Errorf("beside a pull that shows no version, and the file that this version has left: got %v, want %v", err, want)
	}
}
