package inbox

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

const sentAt = 1_600_000_001

// zipOf returns a ZIP in which each file has its name as its content. A name that ends in .sh is executable.
func zipOf(t *testing.T, names ...string) []byte {
	var packed bytes.Buffer
	w := zip.NewWriter(&packed)
	for _, name := range names {
		h := &zip.FileHeader{Name: name, Modified: time.Unix(sentAt, 0)}
		if strings.HasSuffix(name, ".sh") {
			h.SetMode(0o777 | fs.ModeSetuid)
		}
		content, err := w.CreateHeader(h)
		wallettest.WantError(t, err, "")
		io.WriteString(content, name) // a folder takes none
	}
	wallettest.WantError(t, w.Close(), "")
	return packed.Bytes()
}

func folderOf(in Inbox, letter string, packed []byte) Folder {
	a := Attachment{Inbox: in, Entry: Entry{Number: 1, ID: idOf(letter)}, Name: "v1.2 (a).zip", Modified: time.Unix(sentAt, 0)}
	return Folder{Attachment: a, ZIP: writerTo(func(w io.Writer) (int64, error) { return bytes.NewReader(packed).WriteTo(w) })}
}

// below returns all that a folder has, by its path with slashes.
func below(t *testing.T, top string) map[string]fs.FileInfo {
	all := map[string]fs.FileInfo{}
	wallettest.WantError(t, filepath.Walk(top, func(path string, stat fs.FileInfo, err error) error {
		if path != top && !strings.HasSuffix(path, ":Zone.Identifier") { // Wine keeps a stream as a file
			all[filepath.ToSlash(path[len(top)+1:])] = stat
		}
		return err
	}), "")
	return all
}

func wantBelow(t *testing.T, top string, want ...string) {
	t.Helper()
	if got := slices.Sorted(maps.Keys(below(t, top))); !slices.Equal(got, want) {
		t.Errorf("the folder has %q, want %q", got, want)
	}
}

func wantSavedAs(t *testing.T, f Folder, parent, want string) string {
	t.Helper()
	got, err := f.Save(parent)
	if err != nil || got != filepath.Join(parent, want) || f.Find(parent) != got {
		t.Fatalf("the folder is saved as %q, %v, and found as %q; want %q", got, err, f.Find(parent), want)
	}
	return got
}

func TestAFolderKeepsItsNamesTimesAndRunBits(t *testing.T) {
	for _, further := range []int{0, manyEntries} {
		names := []string{".git ignore", "bin/run.sh", "bin/", "empty/"}
		for i := range further {
			names = append(names, fmt.Sprint(i))
		}
		parent := t.TempDir()
		wantSavedAs(t, folderOf(Inbox(t.TempDir()), "a", zipOf(t, names...)), parent, "v1.2 (a)")
		all := below(t, parent)
		if len(all) != len(names)+1 {
			t.Errorf("got %d files and folders, want %d", len(all), len(names)+1)
		}
		for name, stat := range all {
			content, _ := os.ReadFile(filepath.Join(parent, name))
			want := fs.FileMode(0o600)
			if stat.IsDir() || strings.HasSuffix(name, ".sh") {
				want = 0o700
			}
			hasMode := runtime.GOOS == "windows" || stat.Mode()&^fs.ModeDir&^fs.ModeSetgid == want
			hasContent := stat.IsDir() || "v1.2 (a)/"+string(content) == name
			if !hasMode || !hasContent || stat.ModTime().Unix() != sentAt {
				t.Errorf("%s has %v, %v and %q", name, stat.Mode(), stat.ModTime(), content)
			}
		}
	}
}

func TestAFolderIsUnpackedOnceAndNeverMerged(t *testing.T) {
	in, parent := Inbox(t.TempDir()), t.TempDir()
	first := folderOf(in, "a", zipOf(t, "a", "b"))
	top := wantSavedAs(t, first, parent, "v1.2 (a)")
	wantSavedAs(t, folderOf(in, "equal", zipOf(t, "a", "b")), parent, "v1.2 (a)")
	wantSavedAs(t, folderOf(in, "less", zipOf(t, "a")), parent, "v1.2 (a)-2")

	wallettest.WantError(t, os.MkdirAll(filepath.Join(top, "own", "notes"), 0o700), "")
	wantSavedAs(t, Folder{Attachment: first.Attachment}, parent, "v1.2 (a)") // it needs no ZIP

	wallettest.WantError(t, os.WriteFile(filepath.Join(top, "a"), []byte("A"), 0o600), "")
	wallettest.WantError(t, os.Mkdir(filepath.Join(parent, "v1.2 (a)-3"), 0o700), "")
	wantSavedAs(t, first, parent, "v1.2 (a)-4")
	if edited, _ := os.ReadFile(filepath.Join(top, "a")); string(edited) != "A" {
		t.Errorf("the edited file has %q, want A", edited)
	}
}

func TestAFailedOrKilledUnpackingLeavesNothing(t *testing.T) {
	parent := t.TempDir()
	for _, name := range []string{"A" + unpackingSuffix, "B" + unpackingSuffix, "C" + unpackingSuffix + abandonedSuffix} {
		wallettest.WantError(t, os.MkdirAll(filepath.Join(parent, joiningPrefix+name, "half"), 0o700), "")
	}
	wallettest.WantError(t, os.WriteFile(filepath.Join(parent, joiningPrefix+"A"), nil, 0o600), "")
	f := folderOf(Inbox(t.TempDir()), "a", nil)
	f.ZIP = writerTo(func(io.Writer) (int64, error) { return 0, syscall.ENOSPC })
	if _, err := f.Save(parent); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("got %v, want a full disk", err)
	}
	wantBelow(t, parent)
}

func TestAFolderStaysWhileItIsUnpacked(t *testing.T) {
	parent := t.TempDir()
	archive, err := createUnfinished(parent)
	wallettest.WantError(t, err, "")
	defer archive.remove()
	wallettest.WantError(t, os.Mkdir(archive.Name()+unpackingSuffix, 0o700), "")
	removeUnfinishedIn(parent)
	name := filepath.Base(archive.Name())
	wantBelow(t, parent, name, name+unpackingSuffix)
}

// hostileZIP returns a ZIP of odd entries, which may be damaged too. outside is a path that they aim at.
func hostileZIP(t *testing.T, random *rand.Rand, outside string) []byte {
	odd := []string{
		outside, "..", "../../outside", ".", "", `..\..\outside`, "C:", "a:b", "A", "a.", "a ", "nul", "\u00e4", "a\u0308", "\x00", "\x1b[2J", "\u202e", "\xff",
		strings.Repeat("n", 300), strings.Repeat("d/", 31) + "d",
	}
	modes := []fs.FileMode{fs.ModeSymlink, fs.ModeDir, fs.ModeNamedPipe, fs.ModeDevice, fs.ModeSetuid | 0o777, 0}
	rarely := func() bool { return random.IntN(8) == 0 }
	var packed bytes.Buffer
	w := zip.NewWriter(&packed)
	for range 1 + random.IntN(4) {
		var words []string
		for range 1 + random.IntN(3) {
			word := string(rune('a' + random.IntN(4)))
			if rarely() {
				word = odd[random.IntN(len(odd))]
			}
			words = append(words, word)
		}
		h, content, create := &zip.FileHeader{Name: strings.Join(words, "/")}, []byte(outside), w.CreateHeader
		switch {
		case rarely():
			h.SetMode(modes[random.IntN(len(modes))])
		case rarely():
			h.Method, content = zip.Deflate, make([]byte, 1<<random.IntN(17))
		case rarely():
			h.CompressedSize64, h.UncompressedSize64, create = uint64(len(content)), 1<<random.IntN(64), w.CreateRaw
		}
		entry, err := create(h)
		wallettest.WantError(t, err, "")
		entry.Write(content) // a folder takes none
	}
	wallettest.WantError(t, w.Close(), "")
	if rarely() {
		packed.Bytes()[random.IntN(packed.Len())] ^= 1 << random.IntN(8)
	}
	return packed.Bytes()
}

func TestAHostileZIPIsRefusedOrStaysInItsFolder(t *testing.T) {
	in, random, unpacked := Inbox(t.TempDir()), rand.New(rand.NewPCG(1, 2)), 0
	const rounds = 200
	for round := range rounds {
		top := t.TempDir()
		parent := filepath.Join(top, "parent")
		packed := hostileZIP(t, random, filepath.ToSlash(filepath.Join(top, "outside")))
		saved, err := folderOf(in, fmt.Sprint(round), packed).Save(parent)
		if _, isRefused := errors.AsType[Refusal](err); isRefused {
			wantBelow(t, top, "parent")
			continue
		}
		wallettest.WantError(t, err, "")
		unpacked++
		content := below(t, saved)
		if got := len(below(t, top)); got != len(content)+2 {
			t.Errorf("round %d: %d files are outside the folder", round, got-len(content)-2)
		}
		wantHarmless(t, content, packed)
	}
	if unpacked < rounds/10 || unpacked > rounds*9/10 {
		t.Errorf("%d of %d are unpacked, want both outcomes often", unpacked, rounds)
	}
}

func wantHarmless(t *testing.T, content map[string]fs.FileInfo, packed []byte) {
	t.Helper()
	archive, err := zip.NewReader(bytes.NewReader(packed), int64(len(packed)))
	wallettest.WantError(t, err, "")
	files, room := 0, int64(len(packed))
	for name, stat := range content {
		isPlain := stat.Mode()&^(fs.ModeDir|fs.ModeSetgid|fs.ModePerm) == 0
		if !isPlain || strings.ContainsAny(name, "\x1b\u202e") || strings.Count(name, "/") >= 32 {
			t.Errorf("got %q with %v", path.Base(name), stat.Mode())
		}
		if !stat.IsDir() {
			files, room = files+1, room-stat.Size()
		}
	}
	want := len(slices.DeleteFunc(archive.File, func(f *zip.File) bool { return f.Mode().IsDir() }))
	if files != want || room < 0 {
		t.Errorf("got %d files, with %d bytes more than the ZIP; want %d, and no more", files, -room, want)
	}
}

// noMessages opens no envelope.
type noMessages struct{}

func (noMessages) Links(Entry) [][]didcrypt.PartLink { return nil }
func (noMessages) SavedFiles(Entry) []fs.FileInfo    { return nil }

func TestOnlyTheUsersFilesInAFolderOutlastItsLetter(t *testing.T) {
	in := Inbox(t.TempDir())
	f := folderOf(in, "a", zipOf(t, "a", "b/c", "b/d", "e/f", "empty/"))
	parent := in.Files().Of(f.Entry)
	wantSavedAs(t, f, parent, "v1.2 (a)")
	wallettest.WantError(t, in.Files().remove(f.Entry, noMessages{}), "")
	wantBelow(t, in.path(filesFolder))

	top := wantSavedAs(t, f, parent, "v1.2 (a)")
	for _, name := range []string{"b/c", "notes", "../attachment.txt"} {
		wallettest.WantError(t, os.WriteFile(filepath.Join(top, name), []byte("own"), 0o600), "")
	}
	wantSavedAs(t, f, parent, "v1.2 (a)-2")
	for range 2 { // a second try has no inventory
		wallettest.WantError(t, in.Files().remove(f.Entry, noMessages{}), "")
		wantBelow(t, parent, "attachment.txt", "v1.2 (a)", "v1.2 (a)/b", "v1.2 (a)/b/c", "v1.2 (a)/notes")
		wallettest.WantError(t, os.RemoveAll(in.Claims().folderOf(f.Entry)), "")
	}
}
