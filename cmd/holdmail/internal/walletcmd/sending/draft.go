package sending

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/didcrypt"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/outbox"
)

// MaxDraftBytes limits the text and the files of a message together. Encrypted, that is five times what relays
// accept by default, and it must fit into the memory of a small board several times.
const MaxDraftBytes = 16 << 20

// ErrDraftSize is the error for a draft above MaxDraftBytes.
var ErrDraftSize = errors.New("the message is too large: text and files are limited to 16 MiB in total, and most relays accept only 2.9 MB")

// Draft is a message that is not encrypted yet.
type Draft struct {
	Text        string
	Attachments []didcrypt.Attachment
	Thread      string // it may be ""

	id        string
	fromPrior string // optional; not part of the digest that detects a repeat
	salt      string // random with --again, so that the digest matches no earlier letter
}

// Attach adds a file, with the media type that its bytes have.
func (d *Draft) Attach(name string, content []byte) {
	mediaType, _, _ := strings.Cut(http.DetectContentType(content), ";")
	d.Attachments = append(d.Attachments, didcrypt.Attachment{Filename: name, MediaType: mediaType, Content: content})
}

// IsEmpty reports whether the draft has neither a text nor a file.
func (d Draft) IsEmpty() bool { return strings.TrimSpace(d.Text) == "" && len(d.Attachments) == 0 }

// bytes returns the size that MaxDraftBytes limits.
func (d Draft) bytes() int {
	sum := len(d.Text)
	for _, a := range d.Attachments {
		sum += len(a.Content)
	}
	return sum
}

// message returns the draft as a message with the creation time written. from is "" for an anonymous one.
func (d Draft) message(from, to did.ID, written time.Time) didcrypt.Message {
	m := didcrypt.Basic(from, to, d.Text, written)
	m.ID, m.Thread, m.FromPrior, m.Attachments = cmp.Or(d.id, m.ID), d.Thread, d.fromPrior, d.Attachments
	return m
}

// draftOf is the reverse of Draft.message.
func draftOf(m didcrypt.Message) Draft {
	text, _ := m.Text()
	return Draft{id: m.ID, Thread: m.Thread, fromPrior: m.FromPrior, Text: text, Attachments: m.Attachments}
}

// fingerprint is the part of a digest that comes from the draft and its labels. With it, a digest costs little however large the files are.
type fingerprint struct {
	text [sha256.Size]byte
	rest []byte
}

func (d Draft) fingerprint(labels outbox.Labels) fingerprint {
	var rest []byte
	for _, a := range d.Attachments {
		rest = fmt.Appendf(rest, " %q %x", a.Filename, sha256.Sum256(a.Content))
	}
	if d.Thread != "" { // without a thread, the digest must stay as earlier releases computed it
		rest = fmt.Appendf(rest, " in %q", d.Thread)
	}
	if labels != (outbox.Labels{}) { // the same holds without labels
		rest = fmt.Appendf(rest, " tag %q as %q", labels.Tag, labels.Persona)
	}
	return fingerprint{sha256.Sum256([]byte(d.Text)), append(rest, d.salt...)}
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
