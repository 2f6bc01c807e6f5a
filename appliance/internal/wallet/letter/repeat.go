package letter

import (
	"crypto/sha256"
	"fmt"
	"uuid"

	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
)

// SortOutRepeats is Inbox.SortOutRepeats.
func (o *Opener) SortOutRepeats() error {
	checked := map[string]joined{} // a stranger may send many repeats of one large message
	contentOf := func(e inbox.Entry) joined {
		if _, ok := checked[e.ID]; !ok {
			checked[e.ID] = o.contentOf(e)
		}
		return checked[e.ID]
	}
	open := func(e inbox.Entry) inbox.Repeat {
		opened := o.read(e).opened
		files := opened.Message.Attachments
		return inbox.Repeat{Digest: digestOf(opened), Parts: inbox.PartIDs(linksIn(files)), IsIn: func(kept inbox.Entry) bool { return contentOf(kept).has(files) }}
	}
	return o.Inbox.SortOutRepeats(open, func(e inbox.Entry) bool { return contentOf(e).isWhole })
}

// digestOf returns a digest of what all envelopes of a message share, whether its files are inside or in parts. Only the
// random id keeps a stranger from making an anonymous message with that digest, so a message without one has the digest "".
func digestOf(opened didcrypt.Opened) string {
	m, hash := opened.Message, sha256.New()
	if id, err := uuid.Parse(m.ID); err != nil || id[6]>>4 != 4 { // version 4 is the random one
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

// joined is what an entry's parts join to.
type joined struct {
	isWhole bool                      // the entry opens, and has all its parts undamaged
	digests map[int][sha256.Size]byte // of the attachments in parts, by their index
}

func (o *Opener) contentOf(e inbox.Entry) joined {
	r := o.skim(e)
	parts, _ := o.claim(e, r) // after an error, some are missing
	c := joined{r.opens(), map[int][sha256.Size]byte{}}
	for i, p := range parts {
		hash := sha256.New()
		if _, err := p.WriteTo(hash); err != nil {
			return joined{}
		}
		c.digests[i] = [sha256.Size]byte(hash.Sum(nil))
	}
	return c
}

// has reports whether c is whole, and has each of files that is not in parts itself.
func (c joined) has(files []didcrypt.Attachment) bool {
	for i, f := range files {
		if len(f.Content) > 0 && c.digests[i] != sha256.Sum256(f.Content) {
			return false
		}
	}
	return c.isWhole
}

// opens reports whether the envelope opens, or only needs the key of its sender.
func (r reading) opens() bool { return r.Error == "" || r.Claimed != "" }
