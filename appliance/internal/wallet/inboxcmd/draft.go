package inboxcmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/folder"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sending"
)

// draft is a message for a contact, or else a reply to a message. The contents of its files follow in another call, one
// after the other, and then the contents of its folders' files.
type draft struct {
	Contact string        `json:"contact,omitempty"`
	ReplyTo string        `json:"replyTo,omitempty"`
	Text    string        `json:"text"`
	Files   []draftFile   `json:"files"`
	Folders []draftFolder `json:"folders"`
}

type draftFile struct {
	Name     string      `json:"name"`
	Bytes    uint        `json:"bytes"`
	Modified browserTime `json:"modified"`
}

type draftFolder struct {
	Name     string       `json:"name"`
	Modified browserTime  `json:"modified"`
	Entries  []draftEntry `json:"entries"` // each follows the folder that it is in
}

// draftEntry is a file or a folder inside a draftFolder.
type draftEntry struct {
	Path     string      `json:"path"`
	IsFolder bool        `json:"isFolder"`
	Bytes    uint        `json:"bytes"`
	Checksum uint32      `json:"checksum"` // CRC-32
	Modified browserTime `json:"modified"`
}

// browserTime counts milliseconds since 1970. It is 0 if the browser knows no time.
type browserTime int64

func (t browserTime) time() time.Time {
	if t <= 0 {
		return time.Time{}
	}
	return time.UnixMilli(int64(t))
}

// contentOf returns the draft for a writer, which must read its files from contents once, in their order.
func (s *server) contentOf(d draft, contents io.Reader) (sending.Draft, error) {
	content := sending.Draft{Text: d.Text}
	for _, f := range d.Files {
		size, open := next(contents, f.Bytes)
		content.AttachReader(f.Name, size, open)
		content.Describe("", f.Modified.time())
	}
	for _, f := range d.Folders {
		entries, err := f.entries(contents)
		if err := cmp.Or(err, s.checkForKeys(entries)); err != nil {
			return content, fmt.Errorf("cannot attach the folder %s: %w", displayname.Quote(f.Name), err)
		}
		if err := folder.CheckPortable(entries); err != nil {
			s.flags.Notify.Warn("the recipient may get the file %s, not unpacked, because %v", displayname.Quote(f.Name+".zip"), err)
		}
		content.AttachReader(f.Name+".zip", folder.PackedSize(entries), func() (io.ReadCloser, error) { return startPacking(s.ctx, entries), nil })
		content.Describe(didcrypt.FolderFormat, f.Modified.time())
	}
	return content, nil
}

// next returns the size of a file that takes the next bytes of contents, and the function that opens it.
func next(contents io.Reader, bytes uint) (size int64, open func() (io.ReadCloser, error)) {
	size = int64(min(bytes, sending.MaxDraftBytes+1)) // a sum must not overflow
	return size, func() (io.ReadCloser, error) { return io.NopCloser(io.LimitReader(contents, size)), nil }
}

// entries returns an error unless the entries are a tree that a reader unpacks.
func (f draftFolder) entries(contents io.Reader) (entries []folder.Entry, err error) {
	if len(f.Entries) > folder.MaxEntries {
		return nil, folder.ErrTooMany
	}
	isFolder := map[string]bool{".": true} // has each path so far
	for _, e := range f.Entries {
		if err := folder.CheckName(e.Path); err != nil {
			return nil, fmt.Errorf("%w; change that, or zip the folder", err)
		}
		if _, isTaken := isFolder[e.Path]; isTaken {
			return nil, fmt.Errorf("it has the name %q twice", e.Path)
		}
		if !isFolder[path.Dir(e.Path)] {
			return nil, fmt.Errorf("it lacks the folder of %q", e.Path)
		}
		isFolder[e.Path] = e.IsFolder
		entry := folder.Entry{Path: e.Path, Modified: e.Modified.time(), IsFolder: e.IsFolder}
		if !e.IsFolder {
			entry.Size, entry.Open = next(contents, e.Bytes)
			entry.Checksum = &e.Checksum
		}
		entries = append(entries, entry)
	}
	return entries, nil
}

// checkForKeys returns an error if an entry has the name and the size of the owner's identity file. A browser does not tell
// where a folder is.
func (s *server) checkForKeys(entries []folder.Entry) error {
	file, err := wallet.IdentityFile(s.flags.Identity)
	if err != nil {
		return err
	}
	keys, err := os.Stat(file)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if path.Base(e.Path) == keys.Name() && e.Size == keys.Size() {
			return fmt.Errorf("%s has your secret keys; drop a folder without that file", displayname.Quote(e.Path))
		}
	}
	return nil
}

// packing is the ZIP of a folder. It is written while it is read, so that it is never in memory or on the disk.
type packing struct {
	*io.PipeReader
	packer sync.WaitGroup
}

func startPacking(ctx context.Context, entries []folder.Entry) *packing {
	r, w := io.Pipe()
	p := &packing{PipeReader: r}
	p.packer.Go(func() { w.CloseWithError(folder.Pack(ctx, w, entries)) })
	return p
}

// Close returns once no file is read any more.
func (p *packing) Close() error {
	defer p.packer.Wait()
	return p.PipeReader.Close()
}
