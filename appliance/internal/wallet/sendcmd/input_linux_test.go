package sendcmd

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/sending"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestAPersonAtATerminalIsToldToType(t *testing.T) {
	var d sending.Draft
	shown := wallettest.AtTerminal(t, 80, "hello\n\x04", func() (err error) {
		d, err = readDraft(t, nil, nil)
		return err
	})
	wallettest.WantSaid(t, shown, "Type the message, and end it with Ctrl-D on a line of its own.")
	if d.Text != "hello" {
		t.Errorf("the text is %q, want hello", d.Text)
	}
}

func TestANamedPipeMayBeLargerThanAnEnvelope(t *testing.T) {
	const size = sending.MaxWholeBytes + 1
	r, w := pipeWith(t, "")
	var writing sync.WaitGroup
	writing.Go(func() {
		w.Write(make([]byte, size))
		w.Close()
	})
	d, err := readDraft(t, new(""), []string{fmt.Sprint("/dev/fd/", r.Fd())})
	r.Close()
	writing.Wait()
	if err != nil || d.Bytes() != size {
		t.Errorf("got %d bytes, %v; want %d", d.Bytes(), err, size)
	}
}

func TestLinksAndPipesInAFolderAreLeftOut(t *testing.T) {
	u := newUser(t)
	ann := u.meet(t, "ann")
	top := tree(t, "real/a", "secret")
	wallettest.WantError(t, errors.Join(os.Symlink("real", top+"/named"), os.Symlink("../secret", top+"/real/link"),
		os.Symlink("..", top+"/real/up"), syscall.Mkfifo(top+"/real/pipe", 0o600)), "")
	u.Attach = []string{top + "/named"}
	_, said := wallettest.Printed(t, func() error { return Send{"ann", new(""), u.MessageFlags}.Run(t.Context()) })
	for _, want := range []string{`link" is left out, because it is a link`, `up" is left out`, `pipe" is left out, because it is a pipe`} {
		wallettest.WantSaid(t, said, want)
	}
	if got := (<-ann.got).Attachments[0]; got.Filename != "named.zip" || namesInZIP(t, got) != "a" {
		t.Errorf("got %s with %s, want named.zip with a", got.Filename, namesInZIP(t, got))
	}
}

func TestAFolderWithANameThatNoReaderTakesGoesWithAWarning(t *testing.T) {
	u := newUser(t)
	ann := u.meet(t, "ann")
	u.Attach = []string{tree(t, "caf\xe9/a")}
	_, said := wallettest.Printed(t, func() error { return Send{"ann", new(""), u.MessageFlags}.Run(t.Context()) })
	wallettest.WantSaid(t, said, "not unpacked, because the name")
	if got, want := namesInZIP(t, (<-ann.got).Attachments[0]), "caf\xe9/ caf\xe9/a"; got != want {
		t.Errorf("the ZIP has %q, want %q", got, want)
	}
}

func TestAFurtherLinkIsAmbiguous(t *testing.T) {
	t.Chdir(tree(t, "a"))
	wallettest.WantError(t, os.Symlink("a", "link"), "")
	_, _, err := FlagFurtherFiles(strings.Fields("send ann --attach a link"), func(string) bool { return true })
	wallettest.WantError(t, err, `"link" is ambiguous`)
}
