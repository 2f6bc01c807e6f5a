package sendcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet/folder"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sending"
)

// standardInput is the word for it, as the text or as a file.
const standardInput = "-"

// signalDelay is how long a signal may take to arrive after it has ended the program that writes to a pipe.
const signalDelay = 100 * time.Millisecond

var errEmptyPipe = errors.New("it is empty; the program that writes to it may have failed")

// attacher adds files, pipes and folders to a draft.
type attacher struct {
	MessageFlags
	draft      *sending.Draft
	spool      *spool
	memoryLeft int64 // bytes of files that may still be read at once
}

// attachAll adds all that --attach names. The draft needs the spool until it is sent.
func (f MessageFlags) attachAll(ctx context.Context, d *sending.Draft, s *spool) error {
	paths, err := expandPatterns(f.Attach)
	if err := cmp.Or(err, sending.CheckCount(len(paths))); err != nil {
		return err
	}
	a, fileBytes := attacher{MessageFlags: f, draft: d, spool: s}, sizeOf(paths)
	if err := sending.CheckSize(fileBytes); err != nil {
		return err
	}
	if fileBytes <= sending.MaxWholeBytes {
		a.memoryLeft = sending.MaxWholeBytes
	}
	s.maxBytes = sending.MaxDraftBytes - fileBytes
	for _, path := range paths {
		if err := a.attach(ctx, path); err != nil {
			if path == standardInput {
				path = "standard input"
			}
			return fmt.Errorf("cannot attach %s, so nothing was sent: %w", path, cli.Interrupted(ctx, withoutPath(err)))
		}
	}
	return nil
}

// withoutPath returns the cause of an error that is an *fs.PathError itself.
func withoutPath(err error) error {
	if failed, ok := errors.AsType[*fs.PathError](err); ok && err == error(failed) {
		return failed.Err
	}
	return err
}

// sizeOf returns the size of those files that have one, in bytes.
func sizeOf(paths []string) (sum int64) {
	for _, path := range paths {
		if stat, err := os.Stat(path); err == nil && stat.Mode().IsRegular() && path != standardInput {
			sum += stat.Size()
		}
	}
	return sum
}

func (a *attacher) attach(ctx context.Context, path string) error {
	if path == standardInput {
		if cli.IsTerminal(os.Stdin) {
			return errors.New("it is a terminal; put a program and | before the command")
		}
		return a.attachPipe(ctx, *cmp.Or(a.Name, new("stdin")), os.Stdin)
	}
	stat, err := os.Stat(path)
	if err != nil {
		return err
	}
	if stat.IsDir() {
		return a.attachFolder(ctx, path, stat)
	}
	var f *os.File
	_, err = cli.AwaitInput(ctx, func() (_ []byte, err error) { // a named pipe opens only once it has a writer
		f, err = os.Open(path)
		return nil, err
	})
	if err != nil {
		return err
	}
	defer f.Close()
	switch name := filepath.Base(path); {
	case stat.Mode()&fs.ModeNamedPipe != 0:
		return a.attachPipe(ctx, name, f)
	case stat.Mode().IsRegular() && stat.Size() > 0:
		err = a.attachFile(ctx, path, stat)
	default: // the files of /proc have no size
		err = a.spool.attach(a.draft, name, func(w io.Writer) error { return copyInput(ctx, w, f) })
	}
	if err == nil && stat.Mode().IsRegular() {
		a.draft.Describe("", stat.ModTime())
	}
	return err
}

// attachFile reads a file at once, unless the files are large together.
func (a *attacher) attachFile(ctx context.Context, path string, stat fs.FileInfo) error {
	if stat.Size() > a.memoryLeft {
		a.draft.AttachFile(path, stat)
		return nil
	}
	content, err := folder.Entry{Open: folder.FileAt(path, stat)}.Content(ctx, sending.MaxWholeBytes+stat.Size())
	if err == nil {
		a.draft.Attach(filepath.Base(path), content)
		a.memoryLeft -= int64(len(content))
	}
	return err
}

func (a *attacher) attachPipe(ctx context.Context, name string, pipe *os.File) error {
	start := a.spool.size
	if err := a.spool.attach(a.draft, name, func(w io.Writer) error { return copyInput(ctx, w, pipe) }); err != nil {
		return err
	}
	// Ctrl-C also ends the program that writes, and half of its output must not go as if it were all.
	if err := cmp.Or(times.Sleep(ctx, signalDelay), cli.EndedByInterrupt(ctx)); err != nil {
		return err
	}
	if a.spool.size == start {
		return errEmptyPipe
	}
	return nil
}

// copyInput is like io.Copy, and returns once ctx ends, also while it waits for the file.
func copyInput(ctx context.Context, w io.Writer, f *os.File) error {
	buffer := make([]byte, 64<<10)
	for {
		piece, errRead := cli.AwaitInput(ctx, func() ([]byte, error) {
			n, err := io.ReadFull(f, buffer)
			return buffer[:n], err
		})
		if _, err := w.Write(piece); err != nil {
			return err
		}
		if errRead == io.EOF || errRead == io.ErrUnexpectedEOF {
			return nil
		}
		if errRead != nil {
			return errRead
		}
	}
}
