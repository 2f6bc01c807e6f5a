package folder

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"time"
)

func entryWith(path, content string) Entry {
	return Entry{Path: path, Size: int64(len(content)), Open: func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(content)), nil }}
}

func TestPackKeepsNamesTimesAndRunBits(t *testing.T) {
	then := time.Unix(1_600_000_001, 0).In(time.FixedZone("", 3600))
	script, ancient := entryWith("Été/run.sh", "#!/bin/sh"), entryWith("empty", "")
	script.IsExecutable, script.Modified, ancient.Modified = true, then, time.Unix(-5, 0)
	entries := []Entry{{Path: "Été", IsFolder: true, Modified: then}, script, ancient}
	var packed bytes.Buffer
	if err := Pack(t.Context(), &packed, entries); err != nil {
		t.Fatal(err)
	}
	if got := PackedSize(entries); got != int64(packed.Len()) {
		t.Errorf("PackedSize = %d, want %d", got, packed.Len())
	}
	archive, err := zip.NewReader(bytes.NewReader(packed.Bytes()), int64(packed.Len()))
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, f := range archive.File {
		content, _ := fs.ReadFile(archive, f.Name)
		got = append(got, fmt.Sprintf("%s %v %s %d %q", f.Name, f.Mode(), f.Modified.Format(time.RFC3339), f.Method, content))
	}
	want := []string{`Été/ drwx------ 2020-09-13T12:26:41Z 0 ""`, `Été/run.sh -rwx------ 2020-09-13T12:26:41Z 0 "#!/bin/sh"`, `empty -rw------- 1979-11-30T00:00:00Z 0 ""`}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestPackFailsForAFileOfAnotherSize(t *testing.T) {
	for _, size := range []int64{0, 2, 4} {
		e := entryWith("a/b", "abc")
		e.Size = size
		if err := Pack(t.Context(), io.Discard, []Entry{e}); !errors.Is(err, ErrChanged) || !strings.Contains(err.Error(), "a/b") {
			t.Errorf("size %d: got %v, want ErrChanged with the path", size, err)
		}
	}
}

func TestCheckName(t *testing.T) {
	for path, want := range map[string]bool{
		".gitignore": true, "Fotos (alt)/Zürich": true, strings.Repeat("a/", 31) + "a": true, strings.Repeat("a/", 32) + "a": false,
		"": false, ".": false, "../a": false, "/a": false, "a//b": false, "a\nb": false, "a\u202eb": false, "caf\xe9": false,
	} {
		if err := CheckName(path); (err == nil) != want {
			t.Errorf("CheckName(%q) = %v, want valid: %t", path, err, want)
		}
	}
}
