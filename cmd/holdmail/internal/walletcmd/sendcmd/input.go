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

	"github.com/holdmail/holdmail/appliance/durable"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/sending"
)

// readDraft reads the files, and the text from standard input if text is nil or "-".
func readDraft(ctx context.Context, text *string, files []string) (d sending.Draft, err error) {
	if files, err = expandPatterns(files); err != nil {
		return d, err
	}
	left := sending.MaxDraftBytes
	for _, path := range files {
		content, err := readAttachment(ctx, path, left)
		if failed, ok := errors.AsType[*fs.PathError](err); ok {
			return d, fmt.Errorf("cannot attach %s, so nothing was sent: %w", path, failed.Err)
		} else if err != nil {
			return d, err
		}
		left -= len(content)
		d.Attach(filepath.Base(path), content)
	}
	typing := cli.IsTerminal(os.Stdin)
	switch {
	case text != nil && *text != "-":
		d.Text = *text
	case text != nil || !typing || len(files) == 0:
		if typing {
			fmt.Fprintln(os.Stderr, "Type the message, and end it with", cli.EndOfInput, "on a line of its own.")
		}
		if d.Text, err = readText(ctx, left); err == nil && typing {
			err = cli.EndedByInterrupt(ctx)
		}
	}
	switch {
	case err != nil:
		return d, err
	case len(d.Text) > left:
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
	} else if isWideOrBinary(saved) {
		return "", errNotText
	}
	if line, ok := strings.CutSuffix(text, "\n"); ok {
		text = strings.TrimSuffix(line, "\r")
	}
	return text, nil
}

// isWideOrBinary reports whether the input is UTF-16 or binary, although it may be valid UTF-8. In UTF-16, a line end has
// a zero byte, and every other byte of a text in Greek, Cyrillic, Hebrew or Arabic is a control character.
func isWideOrBinary(saved []byte) bool {
	controls := 0
	for _, b := range saved {
		if b < '\a' {
			controls++
		}
	}
	return 3*controls > len(saved) || len(saved)%2 == 0 && (bytes.HasSuffix(saved, []byte("\n\x00")) || bytes.HasSuffix(saved, []byte("\x00\n")))
}

func readAttachment(ctx context.Context, path string, maxBytes int) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	switch stat, err := f.Stat(); {
	case err != nil:
		return nil, err
	case stat.IsDir():
		return nil, fmt.Errorf("%s is a folder: attach its files, or an archive of it", path)
	case stat.Size() > int64(maxBytes):
		return nil, sending.ErrDraftSize
	}
	return readUpTo(ctx, f, maxBytes)
}

// readUpTo reads all of a file, which may be a terminal.
func readUpTo(ctx context.Context, f *os.File, maxBytes int) ([]byte, error) {
	content, err := cli.AwaitInput(ctx, func() ([]byte, error) { return io.ReadAll(io.LimitReader(f, int64(maxBytes)+1)) })
	if len(content) > maxBytes {
		return nil, sending.ErrDraftSize
	}
	return content, err
}
