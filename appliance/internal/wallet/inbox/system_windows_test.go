package inbox_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"

	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
)

func TestAnAttachmentGetsNoNameThatWindowsReserves(t *testing.T) {
	long := strings.Repeat("a", 142)
	for wanted, want := range map[string]string{
		"nul": "_nul", "nul .txt": "_nul .txt", "aux.txt": "_aux.txt", "Con.tar.gz": "_Con.tar.gz", "COM1": "_COM1", "lpt².a": "_lpt².a", "prn.": "_prn",
		"CONIN$": "CONIN_", "Desktop.ini": "_Desktop.ini", "PROGRA~1": "PROGRA_1", "null": "null", "com10": "com10",
		long + "." + long: long,
	} {
		if got, err := saveFile(t.TempDir(), wanted, []byte("x")); err != nil || filepath.Base(got) != want {
			t.Errorf("%.40q is saved as %q, %v; want %q", wanted, got, err, want)
		}
	}
}

func TestAnAttachmentIsMarkedAsADownload(t *testing.T) {
	folder := t.TempDir()
	path, err := saveFile(folder, "run.bat", []byte("x"))
	if err != nil {
		t.Fatal(err)
	}
	stream := path + ":Zone.Identifier"
	files, _ := os.ReadDir(folder)
	if len(files) == 2 { // Wine makes a file of the stream, which keeps the name that the attachment had at that time
		if stream = filepath.Join(folder, files[0].Name()); strings.HasPrefix(stream, path) {
			t.Error("the attachment had its name before its mark")
		}
	}
	if mark, err := os.ReadFile(stream); !strings.Contains(string(mark), "ZoneId=3") {
		t.Errorf("the mark is %q, %v", mark, err)
	}
}

func TestAMessageIsShownOnceAlthoughAnotherProgramHasItOpen(t *testing.T) {
	in := inbox.Inbox(t.TempDir())
	save(t, in, "a")
	err := in.ShowNew(t.Context(), func(e inbox.Entry) error {
		wallettest.OpenBriefly(t, e.Path)
		return nil
	})
	if err != nil || in.HasNew() {
		t.Errorf("ShowNew = %v, and the message is new: %t", err, in.HasNew())
	}
}
