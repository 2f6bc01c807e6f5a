package sending

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"hash/crc32"
	"hash/crc64"
	"io"
	"io/fs"
	"iter"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/folder"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
)

// Sizes of the text and the files of a message together, in bytes.
const (
	// MaxWholeBytes is the limit for one envelope, which must fit into the memory of a small board several times. A larger
	// draft goes in parts, and its files are never in memory.
	MaxWholeBytes = 16 << 20
	// MaxDraftBytes is the limit for parts. A reader takes 1,000 links for a file.
	MaxDraftBytes = 500e6
)

// partBytes is how much of a file a part has. Its envelope passes a proxy that takes 1 MiB.
const partBytes = 512 << 10

// ErrDraftSize is the error for a text of more than MaxWholeBytes.
var ErrDraftSize = errors.New("the message is too large: its text is limited to 16 MiB; save that as a file, and attach the file")

// CheckCount returns an error if a message cannot have so many attachments.
func CheckCount(attachments int) error {
	if attachments > didcrypt.MaxAttachments {
		return fmt.Errorf("nothing was sent, because a message takes at most %d attachments, and this one has %d: attach their folder instead",
			didcrypt.MaxAttachments, attachments)
	}
	return nil
}

// CheckSize returns an error if no relay takes a message of so many bytes.
func CheckSize(bytes int64) error {
	if bytes > MaxDraftBytes {
		return fmt.Errorf("the message is too large: it has %s, and no relay takes more than %s", roundedUp(bytes), cli.FileSize(MaxDraftBytes))
	}
	return nil
}

// Draft is a message that is not encrypted yet.
type Draft struct {
	Text   string
	Thread string // it may be ""

	files     []file
	id        string
	written   time.Time // zero means now
	fromPrior string    // optional; not part of the digest that detects a repeat
	usesCRC   bool      // see newHash
}

// file is an attachment of a draft.
type file struct {
	name      string
	size      int64
	open      func() (io.ReadCloser, error) // nil if the content is in memory
	mayChange bool
	content   []byte
	format    string
	modified  time.Time // zero for none; not part of the digest that detects a repeat
	isInline  bool      // it stays in the message although other files go in parts

	// These are set once the file has been read.
	mediaType string
	sum       []byte // for the digest
	checksum  []byte // CRC-32, with which a second reading shows a change faster
}

// Attach adds a file, with the media type that its bytes have.
func (d *Draft) Attach(name string, content []byte) {
	d.files = append(d.files, file{name: name, size: int64(len(content)), content: content, mediaType: mediaTypeOf(content)})
}

// AttachReader adds a file that is read later. Writer.Send may open it twice, and fails if it has changed meanwhile. A
// Submission opens each file once, in their order.
func (d *Draft) AttachReader(name string, size int64, open func() (io.ReadCloser, error)) {
	d.files = append(d.files, file{name: name, size: size, open: open})
}

// AttachFile is like AttachReader for a large file that others may write to. Writer.Send reads it twice, and fails unless the
// bytes of the first reading are still its beginning.
func (d *Draft) AttachFile(path string, stat fs.FileInfo) {
	d.files = append(d.files, file{name: filepath.Base(path), size: stat.Size(), open: folder.FileAt(path, stat), mayChange: true})
}

// Describe sets the format, which is "" or didcrypt.FolderFormat, and the time of the file that was attached last. The time
// may be zero, and an anonymous message leaves it out.
func (d *Draft) Describe(format string, modified time.Time) {
	f := &d.files[len(d.files)-1]
	f.format, f.modified = format, modified
}

func (d Draft) removeTimes() {
	for i := range d.files {
		d.files[i].modified = time.Time{}
	}
}

func mediaTypeOf(content []byte) string {
	mediaType, _, _ := strings.Cut(http.DetectContentType(content), ";")
	return mediaType
}

// IsEmpty reports whether the draft has neither a text nor a file.
func (d Draft) IsEmpty() bool { return strings.TrimSpace(d.Text) == "" && len(d.files) == 0 }

// Bytes returns the size of the text and the files.
func (d Draft) Bytes() int64 { return int64(len(d.Text)) + d.fileBytes() }

func (d Draft) fileBytes() (sum int64) {
	for _, f := range d.files {
		sum += f.size
	}
	return sum
}

// isLarge reports whether the draft can only go in parts.
func (d Draft) isLarge() bool { return d.Bytes() > MaxWholeBytes }

// newHash returns the hash of a file for the digest. It tells the user's own files apart, so a large draft can do with a
// CRC, which is fast on every processor. CRC-32 would not do: all files that end with their own have the same one.
func (d Draft) newHash() hash.Hash {
	if d.usesCRC {
		return crc64.New(crc64.MakeTable(crc64.ECMA))
	}
	return sha256.New()
}

// read takes the files into memory, and hashes them if a send can repeat the draft. A large draft stays on the disk, and is
// read only for that hash, or if a file may change.
func (d Draft) read(ctx context.Context, notify notice.Func, isRepeatable bool) error {
	needsDigests := isRepeatable || slices.ContainsFunc(d.files, func(f file) bool { return f.mayChange })
	isKept := !d.isLarge()
	isLeftForLater := !isKept && !needsDigests
	if isLeftForLater || d.Bytes() > MaxDraftBytes {
		return nil
	}
	task := notify.Begin("reading", d.Bytes())
	defer task.End()
	var done int64
	for i := range d.files {
		h := d.newHash()
		err := d.files[i].read(ctx, isKept, func(piece []byte) {
			if done += int64(len(piece)); isRepeatable {
				h.Write(piece)
			}
			task.Move("reading", done)
		})
		if err != nil {
			return err
		}
		d.files[i].sum = h.Sum(nil)
	}
	return nil
}

// read calls take with each piece of the file. With isKept, the file is in memory afterwards.
func (f *file) read(ctx context.Context, isKept bool, take func([]byte)) error {
	if f.open == nil {
		take(f.content)
		return nil
	}
	if isKept {
		f.content = make([]byte, 0, f.size)
	}
	for piece, err := range f.pieces(ctx) {
		if err != nil {
			return err
		}
		if take(piece); isKept {
			f.content = append(f.content, piece...)
		}
	}
	if isKept {
		f.open = nil
	}
	return nil
}

// inParts returns the number of parts for the files that are not inline, and the size of those files.
func (d Draft) inParts() (count int, bytes int64) {
	for _, f := range d.files {
		if !f.isInline {
			count, bytes = count+f.countParts(), bytes+f.size
		}
	}
	return count, bytes
}

// countParts returns how many pieces the file has.
func (f *file) countParts() int { return int((f.size + partBytes - 1) / partBytes) }

// pieces reads the file, and yields the content of each part in the same buffer. It ends with an error if the file is not
// what its size or an earlier reading has said.
func (f *file) pieces(ctx context.Context) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		if err := f.readPieces(ctx, func(piece []byte) bool { return yield(piece, nil) }); err != nil {
			yield(nil, fmt.Errorf("cannot attach %s, so nothing was sent: %w", displayname.Quote(f.name), cli.Interrupted(ctx, err)))
		}
	}
}

func (f *file) readPieces(ctx context.Context, yield func([]byte) bool) (err error) {
	r := io.NopCloser(bytes.NewReader(f.content))
	if f.open != nil {
		if r, err = f.open(); err != nil {
			return err
		}
	}
	defer r.Close()
	isFirst := f.checksum == nil
	if opened, isOnDisk := r.(folder.File); isOnDisk && isFirst { // it may have grown since it was attached
		f.size = max(f.size, opened.Size())
	}
	f.mediaType = mediaTypeOf(nil)
	check, buffer := crc32.NewIEEE(), make([]byte, min(f.size, partBytes))
	for left := f.size; left > 0; left -= partBytes {
		piece := buffer[:min(left, partBytes)]
		if _, err := io.ReadFull(r, piece); err == io.EOF || err == io.ErrUnexpectedEOF {
			return folder.ErrChanged
		} else if err := cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		if left == f.size {
			f.mediaType = mediaTypeOf(piece)
		}
		if check.Write(piece); !yield(piece) {
			return nil
		}
	}
	more, err := io.Copy(io.Discard, io.LimitReader(r, 1))
	isRewritten := !isFirst && !bytes.Equal(f.checksum, check.Sum(nil))
	isLonger := isFirst && more > 0
	if isLonger || isRewritten {
		return folder.ErrChanged
	}
	f.checksum = check.Sum(nil)
	return err
}

// message returns the draft as a message. from is "" for an anonymous one. Unless parts is nil, it links to them in place
// of the files that are not inline.
func (d Draft) message(from, to did.ID, parts []outbox.Part) didcrypt.Message {
	m := didcrypt.Basic(from, to, d.Text, cmp.Or(d.written, time.Now()))
	m.ID, m.Thread, m.FromPrior = cmp.Or(d.id, m.ID), d.Thread, d.fromPrior
	isInParts := parts != nil
	for _, f := range d.files {
		a := didcrypt.Attachment{Filename: f.name, MediaType: f.mediaType, Format: f.format, Modified: f.modified, Content: f.content}
		for left := f.size; isInParts && !f.isInline && left > 0; left -= partBytes {
			link := didcrypt.PartLink{Bytes: min(left, partBytes)}
			copy(link.Digest[:], parts[0].Digest)
			a.Content, a.Links, parts = nil, append(a.Links, link.String()), parts[1:]
		}
		m.Attachments = append(m.Attachments, a)
	}
	return m
}

// draftOf is the reverse of Draft.message without parts.
func draftOf(m didcrypt.Message) Draft {
	text, _ := m.Text()
	d := Draft{id: m.ID, written: m.Created, Thread: m.Thread, fromPrior: m.FromPrior, Text: text}
	for _, a := range m.Attachments {
		d.Attach(a.Filename, a.Content)
		d.Describe(a.Format, a.Modified)
	}
	return d
}

// digest hashes the draft, its labels and both parties, with any keys of the recipient. It must follow read. Equal digests
// identify a repeat, also of a letter of an earlier release.
func (d Draft) digest(labels outbox.Labels, from did.ID, to did.Party) string {
	h := sha256.New()
	fmt.Fprintf(h, "%q %q %x", from, to.ID, sha256.Sum256([]byte(d.Text)))
	for _, key := range keysOf(to) {
		fmt.Fprintf(h, " %x", key)
	}
	for _, f := range d.files {
		fmt.Fprintf(h, " %q %x", f.name, f.sum)
		if f.format != "" {
			fmt.Fprintf(h, " is %q", f.format)
		}
	}
	if d.Thread != "" {
		fmt.Fprintf(h, " in %q", d.Thread)
	}
	if labels != (outbox.Labels{}) {
		fmt.Fprintf(h, " tag %q as %q", labels.Tag, labels.Persona)
	}
	if d.usesCRC {
		return "crc-" + hex.EncodeToString(h.Sum(nil))
	}
	return hex.EncodeToString(h.Sum(nil))
}
