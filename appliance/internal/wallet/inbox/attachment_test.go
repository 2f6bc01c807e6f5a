package inbox_test

import (
	"os"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
)

func TestAttachmentsWithSimilarNamesAreAllKept(t *testing.T) {
	folder := t.TempDir()
	saved := map[string]string{}
	for _, wanted := range []string{
		"a.txt", "A.txt", "a.TXT", "a.txt.", "a.txt ", "a.txt:stream", "a.txt::$DATA", "\u00e4", "a\u0308", "\u00c4",
		"a-long-name.text", "A-LONG~1.TEX", "nul", "NUL.txt", "CONIN$", "com1",
	} {
		path, err := inbox.SaveAttachment(folder, wanted, []byte(wanted))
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
