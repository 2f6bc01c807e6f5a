package inbox_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestAttachmentsWithSimilarNamesAreAllKept(t *testing.T) {
	folder := t.TempDir()
	saved := map[string]string{}
	for _, wanted := range []string{
		"a.txt", "A.txt", "a.TXT", "a.txt.", "a.txt ", "a.txt:stream", "a.txt::$DATA", "\u00e4", "a\u0308", "\u00c4",
		"a-long-name.text", "A-LONG~1.TEX", "nul", "NUL.txt", "CONIN$", "com1",
	} {
		path, err := saveFile(folder, wanted, []byte(wanted))
		if err != nil {
			t.Fatal(err)
		}
		saved[wanted] = path
	}
	for wanted, path := range saved {
		if held, err := os.ReadFile(path); string(held) != wanted {
			t.Errorf("%q is saved as %s, which has %q, %v", wanted, path, held, err)
		}
	}
}

func saveFile(folder, wanted string, content []byte) (string, error) {
	return inbox.Inline{Name: wanted, Content: content}.Save(folder)
}

func TestNamesakesKeepTheirExtensionAndFitEachDisk(t *testing.T) {
	long := strings.Repeat("a", 136)
	for _, tt := range []struct{ wanted, first, second string }{
		{"Été (1) [final].odt", "Été (1) [final].odt", "Été (1) [final]-2.odt"},
		{"backup.tar.gz", "backup.tar.gz", "backup-2.tar.gz"},
		{"db.2026.01.sql.gz.age", "db.2026.01.sql.gz.age", "db.2026.01-2.sql.gz.age"},
		{"www.example.TAR.new", "www.example.TAR.new", "www.example-2.TAR.new"},
		{"john.doe.pdf", "john.doe.pdf", "john.doe-2.pdf"},
		{"Dr. Lee", "Dr. Lee", "Dr. Lee-2"},
		{" -rf ", "_-rf_", "_-rf_-2"},
		{". a\u00a0{b}.", "_a__b_", "_a__b_-2"},
		{long + ".tar.gz", long + ".tar.gz", long[2:] + "-2.tar.gz"},
		{long + "bbbbbb c", long + "bbbbbb", long + "bbbbb-2"},
	} {
		folder := t.TempDir()
		for i, want := range []string{tt.first, tt.second} {
			if got, err := saveFile(folder, tt.wanted, []byte{byte(i)}); err != nil || filepath.Base(got) != want {
				t.Errorf("%q is saved as %q, %v; want %q", tt.wanted, filepath.Base(got), err, want)
			}
		}
	}
}

type savable interface {
	Save(folder string) (string, error)
	Find(folder string) string
}

// inBothForms returns an attachment as one in the envelope, and as one in parts.
func inBothForms(a inbox.Attachment, content string) []savable {
	return []savable{
		inbox.Inline{Attachment: a, Content: []byte(content)},
		inbox.Joined{Attachment: a, Bytes: int64(len(content)), Content: bytes.NewBufferString(content)},
	}
}

func TestAFileUnderTheNameOfAnEarlierReleaseIsNotSavedAgain(t *testing.T) {
	for wanted, names := range map[string][]string{
		"a (1).txt":     {"a__1_.txt"},
		"backup.tar.gz": {"backup.tar.gz", "backup.tar-2.gz"},
	} {
		folder, a := t.TempDir(), inbox.Attachment{Inbox: inbox.Inbox(t.TempDir()), Name: wanted}
		for _, name := range names {
			wallettest.WantError(t, os.WriteFile(filepath.Join(folder, name), []byte(name), 0o600), "")
		}
		want := names[len(names)-1]
		forms := inBothForms(a, want)
		for _, form := range forms {
			if got, err := form.Save(folder); err != nil || filepath.Base(got) != want {
				t.Errorf("%T of %q is saved as %q, %v; want %q", form, wanted, got, err, want)
			}
		}
		if got := forms[0].Find(folder); filepath.Base(got) != want {
			t.Errorf("%q is found as %q, want %q", wanted, got, want)
		}
	}
}

func TestAFileKeepsOnlyAPastTime(t *testing.T) {
	then, start := time.Unix(1_600_000_000, 0), time.Now().Add(-time.Minute)
	for _, sent := range []time.Time{then, {}, time.Unix(-1<<40, 0), start.AddDate(1, 0, 0), time.Unix(1<<60, 0)} {
		for _, form := range inBothForms(inbox.Attachment{Inbox: inbox.Inbox(t.TempDir()), Name: "a", Modified: sent}, "x") {
			path, err := form.Save(t.TempDir())
			wallettest.WantError(t, err, "")
			stat, err := os.Stat(path)
			wallettest.WantError(t, err, "")
			got := stat.ModTime()
			isNow := got.After(start) && got.Before(start.AddDate(0, 0, 1))
			if isKept := sent.Equal(then); got.Equal(then) != isKept || isNow == isKept {
				t.Errorf("%T of %v is saved with the time %v", form, sent, got)
			}
		}
	}
}
