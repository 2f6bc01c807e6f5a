package opening

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"sync"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
)

// ErrIncomplete means that a part of a file is missing or wrong.
var ErrIncomplete = errors.New("it is incomplete")

// Parts is the content of an attachment that has come in parts. It is safe for concurrent use.
type Parts struct {
	links    []didcrypt.PartLink
	places   []string // the path of each part, or ""
	secrets  []didcrypt.Secret
	maxBytes int64
}

// Bytes returns the size that the sender has named.
func (p *Parts) Bytes() (sum int64) {
	for _, link := range p.links {
		sum += link.Bytes
	}
	return sum
}

// WriteTo writes the content. It opens the next part meanwhile, and keeps no other in memory. At a wrong part it stops with
// ErrIncomplete.
func (p *Parts) WriteTo(w io.Writer) (written int64, err error) {
	var opening sync.WaitGroup
	defer opening.Wait()
	var next, envelope []byte
	var errNext error
	for i := range p.links {
		if opening.Wait(); i == 0 {
			next, errNext = p.open(0, &envelope)
		}
		content, err := next, errNext
		if err != nil {
			return written, err
		}
		if i+1 < len(p.links) {
			opening.Go(func() { next, errNext = p.open(i+1, &envelope) })
		}
		n, err := w.Write(content)
		written += int64(n)
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

// Open returns the content of the part with an index, once it has checked its digest and its size.
func (p *Parts) Open(index int) ([]byte, error) { return p.open(index, new([]byte)) }

// open is like Open. It reads the envelope into buffer, which the next call may use again.
func (p *Parts) open(index int, buffer *[]byte) ([]byte, error) {
	envelope, err := readFileInto(*buffer, p.places[index], p.maxBytes)
	if err != nil {
		return nil, fmt.Errorf("reading part %d: %w", index+1, err)
	}
	*buffer = envelope
	link := p.links[index]
	if sha256.Sum256(envelope) == link.Digest {
		opened, _ := didcrypt.Open(envelope, p.secrets, did.ID.Party) // after an error, it has no attachment
		if files := opened.Message.Attachments; len(files) == 1 && int64(len(files[0].Content)) == link.Bytes {
			return files[0].Content, nil
		}
	}
	return nil, fmt.Errorf("%w, because part %d of %d is damaged", ErrIncomplete, index+1, len(p.links))
}

// checkPresent returns ErrIncomplete if parts are missing.
func (p *Parts) checkPresent(ofArchive bool) error {
	missing := len(slices.DeleteFunc(slices.Clone(p.places), func(path string) bool { return path != "" }))
	if missing == 0 {
		return nil
	}
	where := "parts may be late, or on another computer"
	if ofArchive {
		where += ", or in your mailbox: read without --archive"
	}
	return fmt.Errorf("%w, with %d of %d parts missing; %s", ErrIncomplete, missing, len(p.links), where)
}

// linksIn returns the links to the parts of each attachment, or nil if no attachment has parts.
func linksIn(attachments []didcrypt.Attachment) (files [][]didcrypt.PartLink) {
	for i, a := range attachments {
		if links := a.Parts(); links != nil {
			if files == nil {
				files = make([][]didcrypt.PartLink, len(attachments))
			}
			files[i] = links
		}
	}
	return files
}

// linksOf is linksIn for an entry. The parts of a message that does not open expire as loose parts.
func (o *Opener) linksOf(e inbox.Entry) [][]didcrypt.PartLink {
	return linksIn(o.skim(e).opened.Message.Attachments)
}

// Convert is Inbox.Convert. A failure is only a warning, because the owner must be able to read and delete on a full disk.
func (o *Opener) Convert(ctx context.Context, warn func(format string, args ...any)) {
	if err := o.Inbox.Convert(ctx, o.linksOf); err != nil && ctx.Err() == nil {
		warn("some mail that an older release has saved in %s may be missing or incomplete until the folder can be converted: %v", o.Inbox, err)
	}
}

// PartsIn returns the ids of the parts that the envelope of an entry links to. An envelope that does not open has none.
func (o *Opener) PartsIn(e inbox.Entry, envelope []byte) []string {
	opened, _, _ := o.decrypt(e, envelope)
	return inbox.PartIDs(linksIn(opened.Message.Attachments))
}

// claim has a message claim its parts. It returns the parts of the attachments that have some, by their index.
func (o *Opener) claim(e inbox.Entry, r reading) (map[int]*Parts, error) {
	files := linksIn(r.opened.Message.Attachments)
	if files == nil {
		return nil, nil
	}
	claims := o.Inbox.Claims()
	if o.Lacks != nil {
		claims.Lacks = func(message inbox.Entry, part string) { o.Lacks(message, r.Contact != "", part) }
	}
	places, err := claims.Claim(e, files)
	parts := map[int]*Parts{}
	for i, links := range files {
		if links != nil {
			parts[i] = &Parts{links: links, places: places[i], secrets: o.Secrets, maxBytes: o.MaxBytes}
		}
	}
	return parts, err
}

// Claim only has a message claim its parts. isLinkless means that it has opened, and links to none. The error is one of the disk.
func (o *Opener) Claim(e inbox.Entry) (isLinkless bool, err error) {
	r := o.skim(e)
	if _, onDisk := errors.AsType[*fs.PathError](r.Cause); onDisk && !errors.Is(r.Cause, fs.ErrNotExist) {
		return false, r.Cause
	}
	parts, err := o.claim(e, r)
	return parts == nil && r.Cause == nil, err
}
