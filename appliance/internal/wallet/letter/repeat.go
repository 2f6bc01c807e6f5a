package letter

import (
	"bytes"
	"crypto/sha256"
	"fmt"

	"github.com/google/uuid"

	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
)

// SortOutRepeats is Inbox.SortOutRepeats.
func (o *Opener) SortOutRepeats() error {
	open := func(e inbox.Entry) inbox.Repeat {
		opened := o.read(e).opened
		files := opened.Message.Attachments
		return inbox.Repeat{Digest: digestOf(opened), Parts: inbox.PartIDs(linksIn(files)), IsIn: func(kept inbox.Entry) bool { return o.isWhole(kept, files) }}
	}
	return o.Inbox.SortOutRepeats(open, func(e inbox.Entry) bool { return o.isWhole(e, nil) })
}

// digestOf returns a digest of what all envelopes of a message share, whether its files are inside or in parts. Only the
// random id keeps a stranger from making an anonymous message with that digest, so a message without one has the digest "".
func digestOf(opened didcrypt.Opened) string {
	m, hash := opened.Message, sha256.New()
	if id, err := uuid.Parse(m.ID); err != nil || id.Version() != 4 {
		return ""
	}
	fmt.Fprintf(hash, "%d %q %q %q %q %q %q %q", opened.Proof, opened.Sender, m.ID, m.Type, m.From, m.Thread, m.FromPrior, m.Body)
	for _, a := range m.Attachments {
		size, links := int64(len(a.Content)), a.Links
		for _, part := range a.Parts() {
			size, links = size+part.Bytes, nil
		}
		fmt.Fprintf(hash, " %q %q %d %q", a.Filename, a.Format, size, links)
	}
	return fmt.Sprintf("%x", hash.Sum(nil))
}

// isWhole reports whether an entry opens, and has all its parts. Those must also join to the content of each of files that has
// one. A letter that only needs the key of its sender counts as whole.
func (o *Opener) isWhole(e inbox.Entry, files []didcrypt.Attachment) bool {
	r := o.skim(e)
	parts, _ := o.claim(e, r.opened.Message.Attachments) // after an error, some are missing
	for _, p := range parts {
		if p.checkPresent(false) != nil {
			return false
		}
	}
	for i, f := range files {
		if len(f.Content) > 0 && (parts[i] == nil || !parts[i].equals(f.Content)) {
			return false
		}
	}
	return r.Error == "" || r.Claimed != ""
}

func (p *Parts) equals(content []byte) bool {
	hash, want := sha256.New(), sha256.Sum256(content)
	_, err := p.WriteTo(hash)
	return err == nil && bytes.Equal(hash.Sum(nil), want[:])
}
