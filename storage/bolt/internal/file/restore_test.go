package file

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A relay that starts during a restore may have opened the old file before it was replaced.
func TestOpenNeverUsesAFileThatWasReplacedMeanwhile(t *testing.T) {
	path := newFileOnDisk(t, true)
	present, err := openClosed(path)
	must(t, err)
	o := testOptions()
	o.OpenFile = func(name string, flag int, mode os.FileMode) (*os.File, error) {
		f, err := os.OpenFile(name, flag, mode)
		must(t, errors.Join(os.Rename(newFileOnDisk(t, true), path), present.Close()))
		return f, err
	}
	if _, err := openFake(t.Context(), path, o); !errors.Is(err, errReplaced) {
		t.Errorf("Open = %v, want %v", err, errReplaced)
	}
}

func TestAStoreThatCannotBeKeptIsNotReplaced(t *testing.T) {
	path := newFileOnDisk(t, true)
	before, err := os.ReadFile(path)
	must(t, err)
	r, err := PrepareReplacement(t.Context(), newFileOnDisk(t, true), path)
	must(t, err)
	r.path = filepath.Join(filepath.Dir(path), strings.Repeat("a", 250)) // its second name is too long
	must(t, os.Rename(path, r.path))
	_, err = r.Replace()
	must(t, r.Close())
	if after, _ := os.ReadFile(r.path); err == nil || !bytes.Equal(after, before) {
		t.Errorf("Replace = %v, want an error and the same store", err)
	}
}
