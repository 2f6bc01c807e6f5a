package alert

import (
	"log/slog"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

func TestTheStateIsSavedOnceADiskThatHangsIsBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "alerts.json")
		s := openState(file, "https://ntfy.example/topic", slog.New(slog.DiscardHandler))
		back := make(chan error)
		s.writing.Call(0, func() error { return <-back })
		s.Records = []*record{{Key: "disk", Told: time.Now()}}
		s.save()
		if !s.failing {
			t.Error("the state counts as saved while a write hangs")
		}
		close(back)
		synctest.Wait()
		s.save()
		if saved, err := readState(file); err != nil || len(saved.Records) != 1 || s.failing {
			t.Errorf("the file has %+v, %v; want the record", saved.Records, err)
		}
	})
}
