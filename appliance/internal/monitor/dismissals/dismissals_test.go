package dismissals

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestDismissalsApplyWhileTheyCannotBeSaved(t *testing.T) {
	path := filepath.Join(t.TempDir(), "missing", "dismissed.json")
	l, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := l.Replace(nil); err != nil {
		t.Errorf("Replace without a change = %v, want no write", err)
	}
	last := time.Now()
	if err := l.Replace(map[string]time.Time{"k": last}); err == nil || len(l.All()) != 1 {
		t.Errorf("Replace = %v with %v, want an error and the dismissal", err, l.All())
	}
	if err := os.Mkdir(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := l.Save(); err != nil {
		t.Fatal(err)
	}
	if l, err = Open(path); err != nil || !l.All()["k"].Equal(last) {
		t.Errorf("Open = %v, %v; want the dismissal", l.All(), err)
	}
}

func TestADamagedFileIsReplaced(t *testing.T) {
	path := filepath.Join(t.TempDir(), "dismissed.json")
	if err := os.WriteFile(path, []byte(`{"k":"0001-01-01T00:00:00Z","l":1}`), 0o600); err != nil {
		t.Fatal(err)
	}
	l, err := Open(path)
	if err == nil || len(l.All()) != 0 {
		t.Errorf("Open = %v, %v; want nothing, and an error", l.All(), err)
	}
	if err := l.Replace(map[string]time.Time{"m": {}}); err != nil {
		t.Error(err)
	}
}
