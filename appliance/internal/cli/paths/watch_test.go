package paths

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

func TestAWatchSeesEachKindOfChange(t *testing.T) {
	for name, change := range map[string]func(file string) error{
		"longer":  func(file string) error { return os.WriteFile(file, []byte("longer"), 0o600) },
		"removed": os.Remove,
		"created": func(file string) error { return os.WriteFile(file+".missing", nil, 0o600) },
		"a name":  func(file string) error { return os.WriteFile(filepath.Join(file+".d", "a"), nil, 0o600) },
		"replaced with the same size and time": func(file string) error {
			return errors.Join(os.WriteFile(file+".new", []byte("two"), 0o600), os.Chtimes(file+".new", time.Now(), time.Unix(1e9, 0)), os.Rename(file+".new", file))
		},
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "file")
			old := time.Unix(1e9, 0)
			if err := errors.Join(os.WriteFile(file, []byte("one"), 0o600), os.Mkdir(file+".d", 0o700), os.Chtimes(file, old, old), os.Chtimes(file+".d", old, old)); err != nil {
				t.Fatal(err)
			}
			synctest.Test(t, func(t *testing.T) {
				var w Watch
				want := func(when string, want bool) {
					t.Helper()
					if got := w.Changed(file, file+".d", file+".missing"); got != want {
						t.Errorf("%s: Changed = %v, want %v", when, got, want)
					}
				}
				for round := range 2 {
					want("at first", true)
					want("within the same time step", true)
					time.Sleep(timeStep)
					want("once after that step", true)
					want("without a change", false)
					if round == 0 {
						if err := change(file); err != nil {
							t.Fatal(err)
						}
					}
				}
			})
		})
	}
}

func TestACacheReadsAgainOnlyAfterAChangeOrAFailure(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	synctest.Test(t, func(t *testing.T) {
		var c Cache[int]
		reads := 0
		for range 20 {
			c.Get(func() (int, error) {
				if reads++; reads <= 5 {
					return 0, os.ErrPermission
				}
				return reads, nil
			}, file)
			time.Sleep(timeStep)
		}
		if reads != 7 {
			t.Errorf("%d reads, want 5 that fail and 2 more", reads)
		}
	})
}
