package folder

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestAListedFileMustStayAsItIs(t *testing.T) {
	for name, change := range map[string]func(path string) error{
		"rewritten": func(path string) error { return os.Chtimes(path, time.Time{}, time.Unix(1e9, 0)) },
		"longer":    func(path string) error { return os.WriteFile(path, []byte("abcd"), 0o600) },
		"removed":   os.Remove,
	} {
		top := t.TempDir()
		path := filepath.Join(top, "a")
		errWrite := os.WriteFile(path, []byte("abc"), 0o600)
		entries, errList := Lister{}.List(top)
		if err := errors.Join(errWrite, errList, Pack(t.Context(), io.Discard, entries), change(path)); err != nil {
			t.Fatal(err)
		}
		if err := Pack(t.Context(), io.Discard, entries); err == nil || !strings.HasPrefix(err.Error(), "reading a: ") {
			t.Errorf("%s: got %v, want an error that names the file", name, err)
		}
	}
}

func TestListStopsAtTheLimits(t *testing.T) {
	top := t.TempDir()
	if err := os.MkdirAll(filepath.Join(top, strings.Repeat("a/", MaxLevels+1)), 0o700); err != nil {
		t.Fatal(err)
	}
	if _, err := (Lister{}).List(top); err != ErrTooDeep {
		t.Errorf("33 levels: got %v, want ErrTooDeep", err)
	}
	for before, want := range map[int]error{MaxEntries - MaxLevels: nil, MaxEntries - MaxLevels + 1: ErrTooMany} {
		if _, err := (Lister{entries: make([]Entry, before)}).List(filepath.Join(top, "a")); err != want {
			t.Errorf("32 levels after %d entries: got %v, want %v", before, err, want)
		}
	}
}

func TestCheckPortable(t *testing.T) {
	for names, want := range map[string]string{
		"a,b/A,.git,console,Été 2026": "<nil>", "a,A": "one name", "é,e\u0301": "one name", "12:00": "Windows", "b/NUL": "Windows", "a.": "Windows",
		strings.Repeat("é", 128): "too long", "a:b,Icon\r": "control character", strings.Repeat("a", maxDirectoryBytes): "12 MiB",
	} {
		var entries []Entry
		for name := range strings.SplitSeq(names, ",") {
			entries = append(entries, Entry{Path: name})
		}
		if got := fmt.Sprint(CheckPortable(entries)); !strings.Contains(got, want) {
			t.Errorf("%.80q: got %.200s, want %s", names, got, want)
		}
	}
}
