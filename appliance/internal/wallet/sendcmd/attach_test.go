package sendcmd

import (
	"archive/zip"
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/folder"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sending"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// tree returns a new folder with these files, each of which has its path as its content.
func tree(t *testing.T, paths ...string) string {
	t.Helper()
	top := filepath.Join(t.TempDir(), "top")
	for _, path := range paths {
		file := filepath.Join(top, path)
		wallettest.WantError(t, errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(path), 0o600)), "")
	}
	return top
}

func openZIP(t *testing.T, a didcrypt.Attachment) *zip.Reader {
	t.Helper()
	archive, err := zip.NewReader(bytes.NewReader(a.Content), int64(len(a.Content)))
	if err != nil {
		t.Fatal(err)
	}
	return archive
}

func namesInZIP(t *testing.T, a didcrypt.Attachment) string {
	t.Helper()
	var names []string
	for _, f := range openZIP(t, a).File {
		names = append(names, f.Name)
	}
	return strings.Join(names, " ")
}

// attach sends paths to the contact ann, and returns what arrives, and the warnings.
func (u user) attach(t *testing.T, ann *friend, paths ...string) ([]didcrypt.Attachment, string) {
	t.Helper()
	u.Attach = paths
	_, said := wallettest.Printed(t, func() error { return Send{"ann", new(""), u.MessageFlags}.Run(t.Context()) })
	if len(ann.got) != 1 {
		t.Fatalf("ann has got %d messages, want 1: %s", len(ann.got), said)
	}
	return (<-ann.got).Attachments, said
}

func TestAFolderIsTheSameZIPByEachOfItsNames(t *testing.T) {
	u := newUser(t)
	top := tree(t, "b", "a/c", ".hidden")
	wallettest.WantError(t, os.Mkdir(filepath.Join(top, "empty"), 0o700), "")
	t.Chdir(top)
	got, said := u.attach(t, u.meet(t, "ann"), top, top+"/", ".", "a/..")
	wallettest.WantSaid(t, said, "")
	if names, want := namesInZIP(t, got[0]), ".hidden a/ a/c b empty/"; names != want {
		t.Errorf("the ZIP has %q, want %q", names, want)
	}
	for i, a := range got {
		if a.Filename != "top.zip" || a.Format != didcrypt.FolderFormat || !bytes.Equal(a.Content, got[0].Content) {
			t.Errorf("attachment %d is %s of the format %q, want the folder top.zip with the bytes of the first", i, a.Filename, a.Format)
		}
	}
}

func TestAFolderWithKeysOrMailIsNotSent(t *testing.T) {
	u := newUser(t)
	ann := u.meet(t, "ann")
	mail, _ := u.Inbox()
	for _, path := range []string{filepath.Dir(u.Identity), filepath.Dir(filepath.Dir(u.Identity)), string(mail)} {
		wallettest.WantError(t, u.run(t, "send", "ann", "--attach", path), "it has your keys")
	}
	if len(ann.got) > 0 {
		t.Errorf("ann has got %d messages, want none", len(ann.got))
	}
}

func TestAnAnonymousFolderIsOneFolderInItsZIP(t *testing.T) {
	u := newUser(t)
	u.Anonymous = true
	got, _ := u.attach(t, u.meet(t, "ann"), tree(t, "a/b"))
	if names, want := namesInZIP(t, got[0]), "top/ top/a/ top/a/b"; names != want {
		t.Errorf("the ZIP has %q, want %q", names, want)
	}
}

func TestOnlyAnAnonymousMessageLosesTimesAndPositions(t *testing.T) {
	const position = "+52.5200+013.4050/"
	const video = "\x00\x00\x00\x0cftypisom\x00\x00\x00\x2emoov\x00\x00\x00\x26udta\x00\x00\x00\x1e\xa9xyz\x00\x12\x15\xc7" + position
	u, top, then := newUser(t), tree(t, "a.mp4"), time.Unix(1_600_000_000, 0)
	ann, file := u.meet(t, "ann"), filepath.Join(top, "a.mp4")
	wallettest.WantError(t, errors.Join(os.WriteFile(file, []byte(video), 0o600), os.Chtimes(file, then, then), os.Chtimes(top, then, then)), "")
	for _, u.Anonymous = range []bool{true, false} {
		got, _ := u.attach(t, ann, file, top)
		for what, isKept := range map[string]bool{
			"the file's time":         got[0].Modified.Equal(then),
			"the folder's time":       got[1].Modified.Equal(then),
			"the time in the ZIP":     openZIP(t, got[1]).File[0].Modified.Equal(then),
			"the position in the ZIP": bytes.Contains(got[1].Content, []byte(position)),
		} {
			if isKept == u.Anonymous {
				t.Errorf("anonymous: %t; %s is kept: %t, want the opposite", u.Anonymous, what, isKept)
			}
		}
	}
}

func TestStandardInputIsAttachedUnderItsName(t *testing.T) {
	u := newUser(t)
	ann := u.meet(t, "ann")
	for want, name := range map[string]*string{"stdin": nil, "backup.tar": new("backup.tar")} {
		setStdin(t, "a\x00b\n")
		u.Name = name
		if got, _ := u.attach(t, ann, "-"); got[0].Filename != want || string(got[0].Content) != "a\x00b\n" || !got[0].Modified.IsZero() {
			t.Errorf("got %+v, want %s with the bytes and no time", got[0], want)
		}
	}
	setStdin(t, "")
	_, err := readDraft(t, new("hi"), []string{"-"})
	wallettest.WantError(t, err, "it is empty")
}

func TestTheWaitForAPipeEndsWithTheCommand(t *testing.T) {
	r, w := pipeWith(t, "half")
	defer w.Close() // on Windows, closing r may wait for its read
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := copyInput(ctx, io.Discard, r); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want context.Canceled", err)
	}
}

func TestTheSpoolHasNoNameAndALimit(t *testing.T) {
	content := bytes.Repeat([]byte("0123456"), spoolMemoryBytes/5)
	s := &spool{folder: filepath.Join(t.TempDir(), "mail"), maxBytes: int64(len(content))}
	defer s.close()
	for _, piece := range [][]byte{content[:100], content[100 : len(content)-9], content[len(content)-9:]} {
		_, err := s.Write(piece)
		wallettest.WantError(t, err, "")
	}
	if got, err := io.ReadAll(io.NewSectionReader(s, 0, s.size)); !bytes.Equal(got, content) {
		t.Errorf("got %d bytes, %v; want the %d that were written", len(got), err, len(content))
	}
	_, err := s.Write([]byte{1})
	wallettest.WantError(t, err, "no relay takes more than 500 MB")
	s.close()
	if left, err := os.ReadDir(s.folder); len(left) > 0 || err != nil {
		t.Errorf("the folder has %v, %v; want nothing", left, err)
	}
}

func TestAVideoThatGrowsAfterItsListingIsCleanedToItsEnd(t *testing.T) {
	const start, rest = "\x00\x00\x00\x0cftypisom\x00\x00\x00\x10moov\x00\x00\x00\x08free", "\x00\x00\x00\x0eudtaBerlin"
	top := tree(t, "a.mp4")
	wallettest.WantError(t, os.WriteFile(filepath.Join(top, "a.mp4"), []byte(start), 0o600), "")
	entries, err := folder.Lister{}.List(top)
	wallettest.WantError(t, errors.Join(err, os.WriteFile(filepath.Join(top, "a.mp4"), []byte(start+rest), 0o600)), "")
	notices := 0
	content, err := sending.WithoutPositions(entries[0], func(notice.Notice) error { notices++; return nil }).Content(t.Context(), 100)
	if len(content) != len(start+rest) || bytes.Contains(content, []byte("Berlin")) || notices != 1 {
		t.Errorf("got %q, %v and %d notices; want all of it without the place, and one notice", content, err, notices)
	}
}
