package inbox

import (
	"io"
	"os"
	"testing"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallettest"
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

func TestTwoCommandsJoinOneFileAtOnce(t *testing.T) {
	in, letter := Inbox(t.TempDir()), Entry{Number: 1, ID: idOf("letter")}
	wallettest.WantError(t, os.MkdirAll(in.partsOf(letter), 0o700), "")
	join := func(meanwhile func()) string {
		path, err := Joined{Inbox: in, Letter: letter, Name: "a.txt", Bytes: 2, Content: interrupted{"hi", meanwhile}}.Save(in.FilesOf(letter))
		wallettest.WantError(t, err, "")
		return path
	}
	var inner string
	if outer := join(func() { inner = join(func() {}) }); outer != inner {
		t.Errorf("the file is saved as %s and as %s, want one name", outer, inner)
	}
}
