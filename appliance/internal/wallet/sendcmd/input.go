package sendcmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sending"
	"github.com/holdmail/holdmail/storage/durable"
)

// readDraft reads the files, and the text from standard input if text is nil or "-".
func readDraft(ctx context.Context, text *string, files []string) (d sending.Draft, err error) {
	if files, err = expandPatterns(files); err != nil {
		return d, err
	}
	left, isLarge := sending.MaxWholeBytes, sizeOf(files) > sending.MaxWholeBytes
	for _, path := range files {
		inMemory, err := attach(ctx, &d, path, isLarge, left)
		if failed, ok := errors.AsType[*fs.PathError](err); ok {
			return d, fmt.Errorf("cannot attach %s, so nothing was sent: %w", path, failed.Err)
		} else if err != nil {
			return d, err
		}
		left -= inMemory
	}
	typing := cli.IsTerminal(os.Stdin)
	switch {
	case text != nil && *text != "-":
		d.Text = *text
	case text != nil || !typing || len(files) == 0:
		if typing {
			fmt.Fprintln(os.Stderr, "Type the message, and end it with", cli.EndOfInput, "on a line of its own.")
		}
		if d.Text, err = readText(ctx, sending.MaxWholeBytes); err == nil && typing {
			err = cli.EndedByInterrupt(ctx)
		}
	}
	switch {
	case err != nil:
		return d, err
	case len(d.Text) > sending.MaxWholeBytes:
		return d, sending.ErrDraftSize
	case !utf8.ValidString(d.Text):
		return d, errNotText
	case d.IsEmpty():
		return d, errors.New("the message is empty: give a text, send one to standard input, or use --attach")
	case text == nil && len(files) > 0 && d.Text != "":
		// In a loop over a list of files, standard input is the rest of that list.
		cli.Warn(`the text (%d bytes) is taken from standard input; give - as the text if you mean that, or "" to send no text, as in %s`, len(d.Text), cli.InputLoop)
	}
	return d, nil
}

var errNotText = errors.New("the text is not in UTF-8: convert it, or send it as a file with --attach")

// readText returns the text from standard input, without its last line end.
func readText(ctx context.Context, maxBytes int) (string, error) {
	saved, err := readUpTo(ctx, os.Stdin, maxBytes)
	if err != nil {
		return "", err
	}
	text := string(saved)
	if durable.IsMarked(saved) {
		if text, err = durable.DecodeText(saved); err != nil {
			return "", errNotText
		}
	} else if bytes.IndexByte(saved, 0) >= 0 {
		return "", errNotText
	}
	if line, ok := strings.CutSuffix(text, "\n"); ok {
		text = strings.TrimSuffix(line, "\r")
	}
	return text, nil
}

// sizeOf returns the size of those files that have one, in bytes.
func sizeOf(files []string) (sum int64) {
	for _, path := range files {
		if stat, err := os.Stat(path); err == nil && stat.Mode().IsRegular() {
			sum += stat.Size()
		}
	}
	return sum
}

// attach adds a file to a draft, and returns how many bytes of it are in memory. That may be maxBytes. If the files are
// large together, or this one is, only a pipe is read at once.
func attach(ctx context.Context, d *sending.Draft, path string, isLarge bool, maxBytes int) (inMemory int, err error) {
	f, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	switch stat, err := f.Stat(); {
	case err != nil:
		return 0, err
	case stat.IsDir():
		return 0, fmt.Errorf("%s is a folder: attach its files, or an archive of it", path)
	case stat.Mode().IsRegular() && stat.Size() > 0 && (isLarge || stat.Size() > int64(maxBytes)): // the files of /proc have no size
		d.AttachReader(filepath.Base(path), stat.Size(), func() (io.ReadCloser, error) { return os.Open(path) })
		return 0, nil
	}
	content, err := readUpTo(ctx, f, maxBytes)
	if err == nil {
		d.Attach(filepath.Base(path), content)
	}
	return len(content), err
}

// readUpTo reads all of a file, which may be a terminal.
func readUpTo(ctx context.Context, f *os.File, maxBytes int) ([]byte, error) {
	content, err := cli.AwaitInput(ctx, func() ([]byte, error) { return io.ReadAll(io.LimitReader(f, int64(maxBytes)+1)) })
	if len(content) > maxBytes {
		return nil, sending.ErrDraftSize
	}
	return content, err
}
