package sendcmd

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"

	"github.com/holdmail/holdmail/appliance/internal/cli"
)

// checkUnusedInput returns an error for a pipe that was made for this command, and would not be sent.
func (s Send) checkUnusedInput(input *os.File) error {
	if isInHook() || !s.leavesUnused(input) || !isOwnPipe(input) {
		return nil
	}
	meant := "as a file, run: " + s.line.command("--attach", standardInput)
	if s.Text == nil {
		meant = "as the text, run: " + s.line.command() + " " + standardInput
	}
	return fmt.Errorf("nothing was sent, because standard input is a pipe, and would be dropped; to drop it, add <%s; to send it %s", os.DevNull, meant)
}

// isInHook reports whether the script of a hook runs this command. Standard input then has the event.
func isInHook() bool { return os.Getenv("HOLDMAIL_DELIVERY_ID") != "" }

// warnOfUnreadInput warns if standard input has data that is not sent. The data may be the next lines of a loop, so this
// does not read it.
func (s Send) warnOfUnreadInput(input *os.File) {
	switch {
	case !s.leavesUnused(input) || !hasUnreadData(input):
	case s.Text == nil:
		cli.Warn(`standard input is not sent, because there is --attach: give - as the text to send it, or "" to send no text`)
	default:
		cli.Warn("standard input is not sent, because the text is an argument: to send it as a file, add --attach -; in %s, add <%s",
			cli.InputLoop, os.DevNull)
	}
}

// leavesUnused reports whether standard input is neither the text nor a file. An empty text is the way to say that it is not meant.
func (s Send) leavesUnused(input *os.File) bool {
	isDeclined := s.Text != nil && *s.Text == ""
	if isDeclined || s.readsText(s.Text) || s.attachesInput() {
		return false
	}
	stat, err := input.Stat()
	return err == nil && !slices.ContainsFunc(s.Attach, func(path string) bool {
		attached, err := os.Stat(path)
		return err == nil && os.SameFile(attached, stat)
	})
}

// hasUnreadData reports whether data waits in a pipe, or nobody has begun to read a file, as a loop would have.
func hasUnreadData(f *os.File) bool {
	stat, err := f.Stat()
	if err != nil {
		return false
	}
	if stat.Mode().IsRegular() {
		offset, err := f.Seek(0, io.SeekCurrent)
		return err == nil && offset == 0 && stat.Size() > 0
	}
	return stat.Mode()&(fs.ModeNamedPipe|fs.ModeSocket) != 0 && pipeHasData(f)
}
