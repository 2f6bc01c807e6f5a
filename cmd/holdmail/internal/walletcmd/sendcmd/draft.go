package sendcmd

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/durable"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/didcrypt"
)

// maxDraftBytes limits the text and the files of a message together. Encrypted, that is five times what relays
// accept by default, and it must fit into the memory of a small board several times.
const maxDraftBytes = 16 << 20

var errDraftSize = errors.New("the message is too large: text and files are limited to 16 MiB in total, and most relays accept only 2.9 MB")

// draft is a message that is not encrypted yet.
type draft struct {
	id          string
	thread      string // it may be ""
	fromPrior   string // optional; not part of the digest that detects a repeat
	salt        string // random with --again, so that the digest matches no earlier letter
	text        string
	attachments []didcrypt.Attachment
}

// message returns the draft as a message with the creation time written. from is "" for an anonymous one.
func (d draft) message(from, to did.ID, written time.Time) didcrypt.Message {
	m := didcrypt.Basic(from, to, d.text, written)
	m.ID, m.Thread, m.FromPrior, m.Attachments = cmp.Or(d.id, m.ID), d.thread, d.fromPrior, d.attachments
	return m
}

// draftOf is the reverse of draft.message.
func draftOf(m didcrypt.Message) draft {
	text, _ := m.Text()
	return draft{id: m.ID, thread: m.Thread, fromPrior: m.FromPrior, text: text, attachments: m.Attachments}
}

// readDraft reads the files, and the text from standard input if text is nil or "-".
func readDraft(ctx context.Context, text *string, files []string) (d draft, err error) {
	if files, err = expandPatterns(files); err != nil {
		return d, err
	}
	left := maxDraftBytes
	for _, path := range files {
		content, err := readAttachment(ctx, path, left)
		if failed, ok := errors.AsType[*fs.PathError](err); ok {
			return d, fmt.Errorf("cannot attach %s, so nothing was sent: %w", path, failed.Err)
		} else if err != nil {
			return d, err
		}
		left -= len(content)
		mediaType, _, _ := strings.Cut(http.DetectContentType(content), ";")
		d.attachments = append(d.attachments, didcrypt.Attachment{Filename: filepath.Base(path), MediaType: mediaType, Content: content})
	}
	typing := cli.IsTerminal(os.Stdin)
	switch {
	case text != nil && *text != "-":
		d.text = *text
	case text != nil || !typing || len(files) == 0:
		if typing {
			fmt.Fprintln(os.Stderr, "Type the message, and end it with", cli.EndOfInput, "on a line of its own.")
		}
		if d.text, err = readText(ctx, left); err == nil && typing {
			err = cli.EndedByInterrupt(ctx)
		}
	}
	switch {
	case err != nil:
		return d, err
	case len(d.text) > left:
		return d, errDraftSize
	case !utf8.ValidString(d.text):
		return d, errNotText
	case strings.TrimSpace(d.text) == "" && len(files) == 0:
		return d, errors.New("the message is empty: give a text, send one to standard input, or use --attach")
	case text == nil && len(files) > 0 && d.text != "":
		// In a loop over a list of files, standard input is the rest of that list.
		cli.Warn(`the text (%d bytes) is taken from standard input; give - as the text if you mean that, or "" to send no text, as in %s`, len(d.text), cli.InputLoop)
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
		return nil, errDraftSize
	}
	return readUpTo(ctx, f, maxBytes)
}

// readUpTo reads all of a file, which may be a terminal.
func readUpTo(ctx context.Context, f *os.File, maxBytes int) ([]byte, error) {
	content, err := cli.AwaitInput(ctx, func() ([]byte, error) { return io.ReadAll(io.LimitReader(f, int64(maxBytes)+1)) })
	if len(content) > maxBytes {
		return nil, errDraftSize
	}
	return content, err
}

// fingerprint is the part of a digest that comes from the draft. With it, a digest costs little however large the files are.
type fingerprint struct {
	text [sha256.Size]byte
	rest []byte
}

func (d draft) fingerprint() fingerprint {
	var rest []byte
	for _, a := range d.attachments {
		rest = fmt.Appendf(rest, " %q %x", a.Filename, sha256.Sum256(a.Content))
	}
	if d.thread != "" { // without a thread, the digest must stay as earlier releases computed it
		rest = fmt.Appendf(rest, " in %q", d.thread)
	}
	return fingerprint{sha256.Sum256([]byte(d.text)), append(rest, d.salt...)}
}

// digest hashes the draft, both parties and the recipient's keys. Equal digests identify a repeat.
func (f fingerprint) digest(from did.ID, to did.Party) [sha256.Size]byte {
	h := sha256.New()
	fmt.Fprintf(h, "%q %q %x", from, to.ID, f.text)
	for _, k := range to.Agreement {
		if k.Key != nil {
			fmt.Fprintf(h, " %x", k.Key.Bytes())
		}
	}
	h.Write(f.rest)
	return [sha256.Size]byte(h.Sum(nil))
}
