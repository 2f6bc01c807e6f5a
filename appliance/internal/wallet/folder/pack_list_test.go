package folder

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestAFileThatChangesGoesAsOneVersionOrNotAtAll(t *testing.T) {
	for _, tt := range []struct {
		name    string
		opening int // the file changes before this one
		content string
		want    string // "" for ErrChanged
	}{
		{"longer than it was listed", 1, "longer", "longer"},
		{"rewritten after the listing", 1, "Xbc", ""},
		{"emptied after the listing", 1, "", ""},
		{"a growing log", 2, "abcdef", "abc"},
		{"touched", 2, "abc", "abc"},
		{"rewritten", 2, "abX", ""},
		{"rewritten and longer", 2, "Xbcdef", ""},
		{"cut", 2, "ab", ""},
	} {
		top := t.TempDir()
		path := filepath.Join(top, "a")
		errWrite := errors.Join(os.WriteFile(path, []byte("abc"), 0o600), os.Chtimes(path, time.Time{}, time.Unix(1e9, 0)))
		entries, errList := Lister{}.List(top)
		if err := errors.Join(errWrite, errList); err != nil {
			t.Fatal(err)
		}
		open, openings := entries[0].Open, 0
		entries[0].Open = func() (io.ReadCloser, error) {
			if openings++; openings == tt.opening {
				os.WriteFile(path, []byte(tt.content), 0o600)
			}
			return open()
		}
		var packed bytes.Buffer
		var got []byte
		err := Pack(t.Context(), &packed, entries)
		if archive, _ := zip.NewReader(bytes.NewReader(packed.Bytes()), int64(packed.Len())); err == nil {
			got, err = fs.ReadFile(archive, "a")
		}
		if string(got) != tt.want || errors.Is(err, ErrChanged) != (tt.want == "") {
			t.Errorf("%s: got %q, %v; want %q", tt.name, got, err, tt.want)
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
		strings.Repeat("é", 128): "too long", "Icon\r": "<nil>", "a\r,a_": "one name", "aux.c": "Windows", "b/COM0": "Windows", "CONIN$": "Windows", strings.Repeat("a", maxDirectoryBytes): "12 MiB",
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
