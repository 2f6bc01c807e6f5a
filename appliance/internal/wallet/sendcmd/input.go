package sendcmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode/utf8"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sending"
	"github.com/holdmail/holdmail/storage/durable"
)

// readDraft reads the files, and the text from standard input if text is nil or "-". The draft needs the spool until it is sent.
func (f MessageFlags) readDraft(ctx context.Context, text *string, s *spool) (d sending.Draft, err error) {
	if err := f.attachAll(ctx, &d, s); err != nil {
		return d, err
	}
	if text == nil && (f.ignoresInput || f.attachesInput()) {
		text = new("")
	}
	typing := cli.IsTerminal(os.Stdin)
	switch {
	case text != nil && *text != "-":
		d.Text = *text
	case text != nil || !typing || len(f.Attach) == 0:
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
	case text == nil && len(f.Attach) > 0 && d.Text != "":
		// In a loop over a list of files, standard input is the rest of that list.
		cli.Warn(`the text (%d bytes) is taken from standard input; give - as the text if you mean that, or "" to send no text, as in %s`, len(d.Text), cli.InputLoop)
	}
	return d, nil
}

var errNotText = errors.New("the text is not in UTF-8: convert it, or send it as a file with --attach")

// readText returns the text from standard input, without its last line end.
func readText(ctx context.Context, maxBytes int) (string, error) {
	saved, err := readUpTo(ctx, os.Stdin, maxBytes, sending.ErrDraftSize)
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

// readUpTo reads all of a file, which may be a terminal.
func readUpTo(ctx context.Context, f *os.File, maxBytes int, errLonger error) ([]byte, error) {
	content, err := cli.AwaitInput(ctx, func() ([]byte, error) { return io.ReadAll(io.LimitReader(f, int64(maxBytes)+1)) })
	if len(content) > maxBytes {
		return nil, errLonger
	}
	return content, err
}
