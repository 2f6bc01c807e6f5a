package inbox

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// interrupted writes its text after it has called a function.
type interrupted struct {
	text      string
	meanwhile func()
}

func (i interrupted) WriteTo(w io.Writer) (int64, error) {
	i.meanwhile()
	n, err := io.WriteString(w, i.text)
	return int64(n), err
}

// join saves a file of a letter in a folder, and calls meanwhile each time that it is about to write. It returns the file's path.
func join(t *testing.T, in Inbox, folder, text string, meanwhile func()) string {
	t.Helper()
	letter := Entry{Number: 1, ID: idOf("letter")}
	wallettest.WantError(t, os.MkdirAll(in.Claims().folderOf(letter), 0o700), "")
	j := Joined{Inbox: in, Entry: letter, Name: "a.txt", Bytes: int64(len(text)), Content: interrupted{text, meanwhile}}
	path, err := j.Save(cmp.Or(folder, in.Files().Of(letter)))
	if saved, _ := os.ReadFile(path); err != nil || string(saved) != text {
		t.Errorf("the file has %q, %v; want %q", saved, err, text)
	}
	return path
}

func TestTwoCommandsJoinOneFileAtOnce(t *testing.T) {
	in := Inbox(t.TempDir())
	var inner string
	if outer := join(t, in, "", "hi", func() { inner = join(t, in, "", "hi", func() {}) }); outer != inner {
		t.Errorf("the file is saved as %s and as %s, want one name", outer, inner)
	}
}

func TestTwoIdentitiesShareAFolder(t *testing.T) {
	shared, writes := t.TempDir(), 0
	killed := filepath.Join(shared, joiningPrefix+"KILLED")
	join(t, Inbox(t.TempDir()), shared, "for Ann", func() {
		writes++
		wallettest.WantError(t, os.WriteFile(killed, nil, 0o600), "")
		join(t, Inbox(t.TempDir()), shared, "for Ben", func() {})
	})
	if writes != 1 || paths.IsTaken(killed) {
		t.Errorf("Ann's file is written %d times, and a killed command's stays: %t; want once, and false", writes, paths.IsTaken(killed))
	}
}

func TestNoMomentOfAJoinIsOpenToAnotherIdentity(t *testing.T) {
	shared, ann := t.TempDir(), Inbox(t.TempDir())
	var cleaning sync.WaitGroup
	defer cleaning.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	cleaning.Go(func() {
		for ctx.Err() == nil {
			removeUnfinishedIn(shared)
		}
	})
	for i := range 100 {
		os.Remove(join(t, ann, shared, fmt.Sprint(i), func() {}))
	}
}
