package bolt

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/internal/sparsetest"
)

func TestOpenVersion6(t *testing.T) {
	for _, name := range []string{"version6-closed.db.gz", "version6-crashed.db.gz"} {
		s := mustOpen(t, unpack(t, name, t.TempDir()), smallOptions())
		if value, err := s.Rows().Get(t.Context(), "key"); string(value) != "value" {
			t.Errorf("the row in %s is %q, %v", name, value, err)
		}
	}
}

func TestDamageInOneRowCostsOneRow(t *testing.T) {
	path := filepath.Join(t.TempDir(), "holdmail.db")
	s := mustOpen(t, path, smallOptions())
	rows := []storage.Row{{Key: "a", Value: []byte("first")}, {Key: "b", Value: []byte("second")}, {Key: "c", Value: []byte("third")}}
	if err := errors.Join(s.Rows().Change(t.Context(), storage.RowChange{Set: rows}), s.Close()); err != nil {
		t.Fatal(err)
	}
	raw, err := os.ReadFile(path)
	if err := errors.Join(err, sparsetest.WriteFile(path, bytes.ReplaceAll(raw, []byte("second"), []byte("sec0nd")))); err != nil {
		t.Fatal(err)
	}
	var lost []string
	if _, err := Salvage(t.Context(), path, path+".new", smallOptions(), func(line string) { lost = append(lost, line) }); err != nil || len(lost) != 1 {
		t.Fatalf("Salvage has lost %q, %v; want one row", lost, err)
	}
	for path, want := range map[string]int{path: 1, path + ".new": 0} {
		s := mustOpen(t, path, smallOptions())
		if _, damaged := mustCheck(t, s); len(damaged) != want {
			t.Errorf("Check = %q; want %d lines", damaged, want)
		}
		if got, err := s.Rows().Range(t.Context(), "a", "z", 9); !reflect.DeepEqual(got, []storage.Row{rows[0], rows[2]}) {
			t.Errorf("Range = %q, %v; want the first and the third row", got, err)
		}
		if value, err := s.Rows().Get(t.Context(), "b"); value != nil || errors.Is(err, storage.ErrDamaged) != (want == 1) {
			t.Errorf("the damaged row in %s is %q, %v", path, value, err)
		}
	}
}
