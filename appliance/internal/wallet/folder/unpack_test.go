package folder

import (
	"archive/zip"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"runtime"
	"strings"
	"testing"
)

func rawZIP(t *testing.T, headers ...zip.FileHeader) []byte {
	var packed bytes.Buffer
	w := zip.NewWriter(&packed)
	for _, h := range headers {
		if _, err := w.CreateRaw(&h); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return packed.Bytes()
}

func numberedHeaders(count int, suffix string) (headers []zip.FileHeader) {
	for i := range count {
		headers = append(headers, zip.FileHeader{Name: fmt.Sprint(i, suffix)})
	}
	return headers
}

func entriesIn(packed []byte) ([]Entry, error) {
	return Entries(bytes.NewReader(packed), int64(len(packed)))
}

func TestEntriesRefusesAnUnsafeZIP(t *testing.T) {
	link := zip.FileHeader{Name: "a"}
	link.SetMode(fs.ModeSymlink)
	for _, tt := range []struct {
		want    string
		headers []zip.FileHeader
	}{
		{"not a path inside", []zip.FileHeader{{Name: "../a"}}},
		{"neither a file nor a folder", []zip.FileHeader{link}},
		{`"a" twice`, []zip.FileHeader{{Name: "a"}, {Name: "a"}}},
		{`"a" twice`, []zip.FileHeader{{Name: "a"}, {Name: "a/b"}}},
		{`"a" twice`, []zip.FileHeader{{Name: "a/b"}, {Name: "a"}}},
		{"larger than the ZIP", []zip.FileHeader{{Name: "a", UncompressedSize64: 100}, {Name: "b", UncompressedSize64: 100}}},
		{"larger than the ZIP", []zip.FileHeader{{Name: "a", UncompressedSize64: 1}, {Name: "b", UncompressedSize64: 1<<64 - 1}}},
		{"larger than the ZIP", []zip.FileHeader{{Name: "a", CompressedSize64: 1000}}},
		{"more than 20,000", numberedHeaders(MaxEntries/2+1, "/a")},
		{"list of names", numberedHeaders(220, strings.Repeat("a", 60_000))},
	} {
		if _, err := entriesIn(rawZIP(t, tt.headers...)); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%.20s: got %v, want %q", tt.headers[0].Name, err, tt.want)
		}
	}
}

func TestOnlyWindowsRefusesItsReservedNames(t *testing.T) {
	for _, name := range []string{"a/nul.txt", "CON", "a:b", `a\b`, "a./b", "a ", "a?"} {
		if _, err := entriesIn(rawZIP(t, zip.FileHeader{Name: name})); (err != nil) != (runtime.GOOS == "windows") {
			t.Errorf("%q: got %v", name, err)
		}
	}
}

func TestTheLargestFolderHasAllItsEntries(t *testing.T) {
	entries, err := entriesIn(rawZIP(t, numberedHeaders(MaxEntries/2, "/a")...))
	if err != nil || len(entries) != MaxEntries || !entries[0].IsFolder || !entries[1].Modified.IsZero() {
		t.Errorf("got %d entries, %v; want %d, with an implied folder first, and no times", len(entries), err, MaxEntries)
	}
}

func TestAHugeDirectoryIsNotReadToItsEnd(t *testing.T) {
	declared := rawZIP(t, numberedHeaders(1<<16, "")...)
	undeclared := bytes.Clone(declared)
	binary.LittleEndian.PutUint64(undeclared[bytes.LastIndex(undeclared, []byte("PK\x06\x06"))+32:], 0)
	for maxHeaders, packed := range map[int][]byte{100: declared, 2 * MaxEntries: undeclared} {
		guard := &directoryGuard{ReaderAt: bytes.NewReader(packed)}
		if _, err := zip.NewReader(guard, int64(len(packed))); !errors.Is(err, ErrTooMany) || guard.headers > maxHeaders {
			t.Errorf("got %v after %d headers, want ErrTooMany after at most %d", err, guard.headers, maxHeaders)
		}
	}
}
