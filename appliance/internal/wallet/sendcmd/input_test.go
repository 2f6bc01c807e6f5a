package sendcmd

import (
	"os"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sending"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// setStdin makes text the standard input until the test ends.
func setStdin(t *testing.T, text string) {
	t.Helper()
	f, err := os.Open(wallettest.WriteFile(t, "stdin", text))
	if err != nil {
		t.Fatal(err)
	}
	before := os.Stdin
	os.Stdin = f
	t.Cleanup(func() {
		os.Stdin = before
		f.Close()
	})
}

func readDraft(t *testing.T, text *string, files []string) (sending.Draft, error) {
	s := &spool{folder: t.TempDir()}
	t.Cleanup(s.close)
	f := MessageFlags{Attach: files,
		Notify: notice.Print}
	return f.readDraft(t.Context(), text, s)
}

func TestTextOfADraft(t *testing.T) {
	for _, tt := range []struct {
		name             string
		argument         *string
		stdin, want, err string
	}{
		{"an argument is taken as it is", new("hi\n"), "ignored", "hi\n", ""},
		{"no argument", nil, "hi\n", "hi", ""},
		{"a hyphen", new("-"), "hi", "hi", ""},
		{"only the last line end is dropped", nil, "a\r\nb\r\n\r\n", "a\r\nb\r\n", ""},
		{"a byte order mark", nil, "\ufeffhi\n", "hi", ""},
		{"UTF-16", nil, "\xff\xfeh\x00i\x00\r\x00\n\x00", "hi", ""},
		{"UTF-16 without a mark", nil, "h\x00i\x00", "", "zero byte"},
		{"big-endian UTF-16", nil, "\xfe\xff\x04\x14\x04\x30", "Да", ""},
		{"Cyrillic UTF-16 without a mark", nil, "\x14\x04\x30\x04\n\x00", "", "zero byte"},
		{"Chinese UTF-16 without a mark", nil, "`O}Y\n\x00", "", "zero byte"},
		{"zeros", nil, "\x00\x00\x00", "", "zero byte"},
		{"a list from find -print0", nil, "one\x00two\x00", "", "zero byte"},
		{"Latin-1 after a mark", nil, "\ufeffGr\xfc\xdfe", "", "not in UTF-8"},
		{"Latin-1", nil, "Gr\xfc\xdfe", "", "not in UTF-8"},
		{"an argument in Latin-1", new("Gr\xfc\xdfe"), "", "", "not in UTF-8"},
		{"only spaces", nil, " \n\n", "", "the message is empty"},
		{"an empty argument", new(""), "ignored", "", "the message is empty"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			setStdin(t, tt.stdin)
			got, err := readDraft(t, tt.argument, nil)
			wallettest.WantError(t, err, tt.err)
			if err == nil && got.Text != tt.want {
				t.Errorf("text = %q, want %q", got.Text, tt.want)
			}
		})
	}
}

func TestAMissingAttachmentIsNamedAsOne(t *testing.T) {
	_, err := readDraft(t, new("hi"), []string{"missing.jpg"})
	wallettest.WantError(t, err, "cannot attach missing.jpg, so nothing was sent: ")
}

func TestOnlyTheTextOfADraftHasALimit(t *testing.T) {
	const limit = sending.MaxWholeBytes
	full, twoBytes := wallettest.WriteFile(t, "large", strings.Repeat("x", limit)), wallettest.WriteFile(t, "small", "xx")
	for _, tt := range []struct {
		name, text, stdin string
		files             []string
		bytes             int64
		err               string
	}{
		{"a text beside full files", "xx", "", []string{full}, limit + 2, ""},
		{"large files", "", "", []string{full, twoBytes, full}, 2*limit + 2, ""},
		{"the longest text", "-", strings.Repeat("x", limit), []string{twoBytes}, limit + 2, ""},
		{"a longer text", "-", strings.Repeat("x", limit+1), nil, 0, "save that as a file"},
		{"an empty folder", "x", "", []string{t.TempDir()}, 1 + 22, ""},
		{"a missing file", "x", "", []string{full, twoBytes, twoBytes + ".missing"}, 0, "small.missing"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			setStdin(t, tt.stdin)
			d, err := readDraft(t, &tt.text, tt.files)
			wallettest.WantError(t, err, tt.err)
			if err == nil && d.Bytes() != tt.bytes {
				t.Errorf("the draft has %d bytes, want %d", d.Bytes(), tt.bytes)
			}
		})
	}
}
