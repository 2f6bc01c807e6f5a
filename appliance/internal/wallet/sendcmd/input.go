package sendcmd

import (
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

// readsText reports whether the text comes from standard input.
func (f MessageFlags) readsText(argument *string) bool {
	if argument == nil {
		return len(f.Attach) == 0
	}
	return *argument == standardInput
}

// readDraft reads the files and the text. The draft needs the spool until it is sent.
func (f MessageFlags) readDraft(ctx context.Context, text *string, s *spool) (d sending.Draft, err error) {
	if err := f.attachAll(ctx, &d, s); err != nil {
		return d, err
	}
	switch {
	case f.readsText(text):
		typing := cli.IsTerminal(os.Stdin)
		if typing {
			fmt.Fprintln(os.Stderr, "Type the message, and end it with", cli.EndOfInput, "on a line of its own.")
		}
		if d.Text, err = readText(ctx); err == nil && typing {
			err = cli.EndedByInterrupt(ctx)
		}
	case text != nil:
		d.Text = *text
	}
	switch {
	case err != nil:
		return d, err
	case len(d.Text) > sending.MaxWholeBytes:
		return d, sending.ErrDraftSize
	case !utf8.ValidString(d.Text):
		return d, errNotText
	case strings.Contains(d.Text, "\x00"):
		return d, errZeroByte
	case d.IsEmpty():
		return d, errors.New("the message is empty: give a text, send one to standard input, or use --attach")
	}
	return d, nil
}

var (
	errNotText  = errors.New("the text is not in UTF-8: convert it, or send it as a file with --attach")
	errZeroByte = errors.New("the text has a zero byte: remove that, convert the text if it is in UTF-16, or send it as a file with --attach")
)

// readText returns the text from standard input, without its last line end.
func readText(ctx context.Context) (string, error) {
	saved, err := cli.AwaitInput(ctx, func() ([]byte, error) { return io.ReadAll(io.LimitReader(os.Stdin, sending.MaxWholeBytes+1)) })
	switch {
	case err != nil:
		return "", err
	case len(saved) > sending.MaxWholeBytes:
		return "", sending.ErrDraftSize
	}
	text := string(saved)
	if durable.IsMarked(saved) {
		if text, err = durable.DecodeText(saved); err != nil {
			return "", errNotText
		}
	}
	if line, ok := strings.CutSuffix(text, "\n"); ok {
		text = strings.TrimSuffix(line, "\r")
	}
	return text, nil
}
