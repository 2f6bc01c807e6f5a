package sendcmd

import (
	"io"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli"
)

// pipePatience is how long a send that has ended waits for the first bytes of a pipe. A program that compresses needs
// longer for them than a send takes, and a pipe may also stay silent for good.
const pipePatience = time.Second

// warnOfUnreadInput warns if standard input has data, and is neither the text nor a file. An empty text is the way to say that
// standard input is not meant. The data may be the next lines of a loop, so this does not read it.
func (s Send) warnOfUnreadInput(input *os.File) {
	isBesideText := s.Text != nil && *s.Text != standardInput && *s.Text != ""
	isBesidePattern := s.Text == nil && s.ignoresInput
	isUnused := isBesideText || isBesidePattern
	if !isUnused || s.attachesInput() {
		return
	}
	stat, err := input.Stat()
	if err != nil {
		return
	}
	isAttached := slices.ContainsFunc(s.Attach, func(path string) bool {
		attached, err := os.Stat(path)
		return err == nil && os.SameFile(attached, stat)
	})
	switch {
	case isAttached || !hasUnreadData(input, stat):
	case isBesidePattern:
		cli.Warn(`standard input is not sent, because --attach has several files: give - as the text to send it, or "" to send no text`)
	default:
		cli.Warn("standard input is not sent, because the text is an argument: to send it as a file, add --attach -; in %s, add <%s",
			cli.InputLoop, os.DevNull)
	}
}

// hasUnreadData reports whether data waits in a pipe, or nobody has begun to read a file, as a loop would have.
func hasUnreadData(f *os.File, stat fs.FileInfo) bool {
	if stat.Mode().IsRegular() {
		offset, err := f.Seek(0, io.SeekCurrent)
		return err == nil && offset == 0 && stat.Size() > 0
	}
	if stat.Mode()&fs.ModeSocket != 0 { // Node.js gives each child a socket, and leaves it open
		return pipeHasData(f, 0)
	}
	return stat.Mode()&fs.ModeNamedPipe != 0 && pipeHasData(f, pipePatience)
}
