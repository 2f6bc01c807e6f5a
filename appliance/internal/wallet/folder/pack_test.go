package folder

import (
	"archive/zip"
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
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
	want := []string{`Été/ drwx------ 2020-09-13T12:26:41Z 0 ""`, `Été/run.sh -rwx------ 2020-09-13T12:26:41Z 0 "#!/bin/sh"`, `empty -rw------- 1980-01-01T00:00:00Z 0 ""`}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// It reads as Java's ZipInputStream does, without the directory at the end.
func TestAZIPCanBeReadAsAStream(t *testing.T) {
	var packed bytes.Buffer
	if err := Pack(t.Context(), &packed, Inside("Été", []Entry{entryWith("a", "one"), entryWith("b", "")})); err != nil {
		t.Fatal(err)
	}
	var got []string
	for {
		var h struct {
			Signature                          uint32
			Version, Flags, Method, Time, Date uint16
			Checksum, Packed, Size             uint32
			NameBytes, ExtraBytes              uint16
		}
		if binary.Read(&packed, binary.LittleEndian, &h); h.Signature != 0x04034b50 {
			break
		}
		name, extra, content := packed.Next(int(h.NameBytes)), packed.Next(int(h.ExtraBytes)), packed.Next(int(h.Packed))
		got = append(got, fmt.Sprintf("%s %q flags=%x date=%x extra=%d %t", name, content, h.Flags, h.Date, len(extra), crc32.ChecksumIEEE(content) == h.Checksum))
	}
	const rest = " flags=800 date=21 extra=0 true"
	if want := []string{`Été/ ""` + rest, `Été/a "one"` + rest, `Été/b ""` + rest}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOddNamesAreUnpackedUnlessTheyCollide(t *testing.T) {
	for names, want := range map[string]string{
		"Icon\r,a\u202eb/c\xe9": "[Icon_ a_b a_b/c_]", "a\r,a_": "two of its names", "a\r/b,a\n/c": "two of its names",
	} {
		var entries []Entry
		for name := range strings.SplitSeq(names, ",") {
			entries = append(entries, entryWith(name, ""))
		}
		var packed bytes.Buffer
		errPack := Pack(t.Context(), &packed, entries)
		entries, err := Entries(bytes.NewReader(packed.Bytes()), int64(packed.Len()))
		var paths []string
		for _, e := range entries {
			paths = append(paths, e.Path)
		}
		if got := fmt.Sprint(paths, err, errPack); !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", names, got, want)
		}
	}
}

func TestCheckName(t *testing.T) {
	for path, want := range map[string]bool{
		".gitignore": true, "Fotos (alt)/Zürich": true, strings.Repeat("a/", 31) + "a": true, strings.Repeat("a/", 32) + "a": false,
		"": false, ".": false, "../a": false, "/a": false, "a//b": false, "a\nb": true, "a\u202eb": true, "caf\xe9": true,
	} {
		if err := CheckName(path); (err == nil) != want {
			t.Errorf("CheckName(%q) = %v, want valid: %t", path, err, want)
		}
	}
}
