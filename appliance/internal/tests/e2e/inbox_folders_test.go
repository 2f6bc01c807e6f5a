//go:build slow

package e2e

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// folderWith makes a folder. A path that ends with a slash is an empty folder.
func folderWith(t testing.TB, name string, contents map[string][]byte) string {
	t.Helper()
	root := filepath.Join(t.TempDir(), name)
	for path, content := range contents {
		parent, file := filepath.Split(root + "/" + path)
		err := os.MkdirAll(parent, 0o700)
		if err == nil && file != "" {
			err = os.WriteFile(parent+file, content, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return root
}

// emptyFiles returns contents for folderWith.
func emptyFiles(n int) map[string][]byte {
	contents := map[string][]byte{}
	for i := range n {
		contents[fmt.Sprint(i)] = nil
	}
	return contents
}

// downloadsFolder opens the inbox of a recipient, and returns the ZIP of a message with one folder.
func (b *tab) downloadsFolder(t testing.TB, p *penPal, text, name string) (archive *zip.Reader) {
	t.Helper()
	b.openInbox(t, p)
	b.chooseRow(t, text)
	b.do(t, "click", fmt.Sprintf("[aria-label='Download %s']", name))
	eventually(t, time.Minute, func() (bool, string) {
		content, err := os.ReadFile(filepath.Join(b.downloads, name))
		if err == nil {
			archive, err = zip.NewReader(bytes.NewReader(content), int64(len(content)))
		}
		return err == nil, fmt.Sprint(err)
	})
	return archive
}

// Only Chromium lets a test drop a real folder.
func TestDroppedFolders(t *testing.T) {
	t.Parallel()
	b := openTab(t, nil, "chromium")
	t.Run("the inbox sends one whole and once", func(t *testing.T) { checkInboxFolder(t, b) })
	t.Run("the inbox keeps its positions if asked", func(t *testing.T) { checkInboxFolderPositions(t, b) })
	t.Run("the inbox refuses what cannot arrive", func(t *testing.T) { checkInboxFolderRefusals(t, b) })
	t.Run("the form says to zip it", func(t *testing.T) { checkFormFolder(t, b) })
}

// writesToBen opens Ann's inbox with a draft for Ben.
func (b *tab) writesToBen(t testing.TB, text string) (ben *penPal) {
	t.Helper()
	_, ann, ben := annAndBen(t)
	b.openInbox(t, ann)
	b.do(t, "click", "#write")
	b.typeDraft(t, text)
	return ben
}

func checkInboxFolder(t *testing.T, b *tab) {
	ben := b.writesToBen(t, "holiday")
	photo, plainPhoto := locatedPhoto(t)
	contents := map[string][]byte{"Zürich (alt)/see.jpg": photo, "a.gif": []byte("GIF89a"), ".hidden": nil, "void/inner/": nil}
	for i := range 250 {
		contents[fmt.Sprint("many/", i)] = fmt.Append(nil, "number ", i)
	}
	root, note := folderWith(t, "Été 2026", contents), savedAs(t, "note (1).txt", []byte("note"))
	then := time.Unix(1_600_000_001, 0)
	for _, path := range []string{root + "/many/7", root + "/void", note} {
		if err := os.Chtimes(path, then, then); err != nil {
			t.Fatal(err)
		}
	}
	b.do(t, "drop", folderWith(t, "mistake", emptyFiles(1)), root, note)
	b.sees(t, "#uploads", "Folder with 1 file,", "Folder with 253 files, 3.", "removed from Zürich (alt)/see.jpg,", "cannot be cleaned: a.gif.")
	b.do(t, "click", "[aria-label='Remove mistake']")
	checkViews(t, b, "inbox-folder", [][]string{{"360", "dark"}, {"1100", "light"}})
	b.do(t, "evaluate", loseResponse)
	b.answerQuestions(t, true)
	b.do(t, "click", "#send")
	b.sees(t, "#outcome", "may have gone out")
	b.finds(t, "questions", "1") // about a.gif
	b.do(t, "evaluate", "mend()")
	b.sees(t, "#outcome", "Sent")
	b.finds(t, "document.querySelectorAll('#uploads li').length", "0")

	got := ben.reads(t, "holiday")[0].Attachments
	if len(got) != 2 || filepath.Base(got[0].Path) != "note (1).txt" || filepath.Base(got[1].Path) != "Été 2026" {
		t.Fatalf("got the attachments %+v, want the note and the folder", got)
	}
	contents["Zürich (alt)/see.jpg"] = plainPhoto
	for path, want := range contents {
		if !strings.HasSuffix(path, "/") {
			wantContent(t, filepath.Join(got[1].Path, path), want)
		}
	}
	if inside, err := os.ReadDir(got[1].Path + "/void/inner"); err != nil || len(inside) > 0 {
		t.Errorf("the empty folder has %v, %v", inside, err)
	}
	for _, path := range []string{got[1].Path + "/many/7", got[1].Path + "/void", got[0].Path} {
		if stat, err := os.Stat(path); err != nil || !stat.ModTime().Equal(then) {
			t.Errorf("%s is %+v, %v; want the time %v", path, stat, err, then)
		}
	}
	if content, err := fs.ReadFile(b.downloadsFolder(t, ben, "holiday", "Été 2026.zip"), "many/249"); string(content) != "number 249" {
		t.Errorf("the downloaded ZIP has %q, %v", content, err)
	}
}

func checkInboxFolderPositions(t *testing.T, b *tab) {
	ben := b.writesToBen(t, "here")
	photo, _ := locatedPhoto(t)
	b.do(t, "drop", folderWith(t, "trip", map[string][]byte{"a": photo, "b": photo, "c": photo, "d/e": photo}))
	b.sees(t, "#uploads", "removed from a, b, c and 1 more file,")
	b.do(t, "click", "[aria-label='Keep the positions trip']")
	b.sees(t, "#uploads", "position is kept in", "Remove the positions")
	b.do(t, "click", "#send")
	b.sees(t, "#outcome", "Sent")
	wantContent(t, filepath.Join(ben.reads(t, "here")[0].Attachments[0].Path, "d/e"), photo)
}

func checkInboxFolderRefusals(t *testing.T, b *tab) {
	ben := b.writesToBen(t, "stays")
	huge := folderWith(t, "huge", emptyFiles(1))
	if err := os.Truncate(huge+"/0", 501e6); err != nil {
		t.Fatal(err)
	}
	deep := folderWith(t, "deep", map[string][]byte{strings.Repeat("a/", 32) + "b": nil})
	b.do(t, "drop", huge, deep, folderWith(t, "crowd", emptyFiles(20_001)))
	b.sees(t, "#outcome", "huge is not attached: it is too large, with 501 MB", "deep is not attached: it is more than 32 levels deep",
		"crowd is not attached: it has more than 20,000 files and folders")
	b.do(t, "evaluate", "attach(Array.from({ length: state.maxAttachments + 1 }, () => new File([], 'a')), [])")
	b.sees(t, "#outcome", "Nothing was attached: one message can have ", "Drop their folder")
	b.finds(t, "document.querySelectorAll('#uploads li').length", "0")

	fleeting := folderWith(t, "fleeting", map[string][]byte{"sub/gone": []byte("a"), strings.Repeat("a/", 31) + "b": []byte("b")})
	b.do(t, "drop", fleeting)
	b.sees(t, "#uploads", "Folder with 2 files")
	if err := os.Remove(fleeting + "/sub/gone"); err != nil {
		t.Fatal(err)
	}
	b.do(t, "click", "#send")
	b.sees(t, "#outcome", "Not sent: fleeting/sub/gone cannot be read")
	ben.reads(t, "")
	b.do(t, "click", "[aria-label='Remove fleeting']")
	b.do(t, "drop", fleeting)
	b.sees(t, "#uploads", "fleeting")
	b.do(t, "click", "#send")
	b.sees(t, "#outcome", "Sent")
	wantContent(t, filepath.Join(ben.reads(t, "stays")[0].Attachments[0].Path, strings.Repeat("a/", 31), "b"), []byte("b"))
}

func checkFormFolder(t *testing.T, b *tab) {
	s := newFormSite(t)
	b.write(t, s.link, "stays", savedAs(t, "one.txt", []byte("1")))
	b.do(t, "drop", folderWith(t, "Fotos", emptyFiles(1)), savedAs(t, "two.txt", []byte("2")))
	b.sees(t, "#refused", "This form takes no folder. Zip Fotos, and add the ZIP file.")
	b.wantUntranslated(t, "Remove one.txt,Remove two.txt")
	b.click(t, "#send", "Sent")
	s.ann.readsFiles(t, "stays", []byte("1"), []byte("2"))
}
