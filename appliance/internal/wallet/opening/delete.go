package opening

import (
	"context"
	"io/fs"
	"os"

	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
)

// Delete is Inbox.Delete with the parts and the files of the messages.
func (o *Opener) Delete(ctx context.Context, entries []inbox.Entry) (deleted int, err error) {
	d := deletion{o, map[string][]fs.FileInfo{}}
	for _, e := range entries { // a read must not wait while large files are compared
		if ctx.Err() == nil && paths.IsTaken(o.Inbox.Files().Of(e)) {
			d.saved[e.ID] = o.savedFiles(e)
		}
	}
	return o.Inbox.Delete(ctx, entries, d)
}

// deletion implements inbox.Messages.
type deletion struct {
	*Opener
	saved map[string][]fs.FileInfo // by the id of the entry
}

func (d deletion) Links(e inbox.Entry) [][]didcrypt.PartLink { return d.linksOf(e) }

func (d deletion) SavedFiles(e inbox.Entry) []fs.FileInfo {
	if saved, ok := d.saved[e.ID]; ok {
		return saved
	}
	return d.savedFiles(e) // the entry has got its number since
}

func (o *Opener) savedFiles(e inbox.Entry) (saved []fs.FileInfo) {
	for i, a := range o.read(e).opened.Message.Attachments {
		head := inbox.Attachment{Inbox: o.Inbox, Entry: e, Index: i, Name: a.Filename}
		var file content = inbox.Inline{Attachment: head, Content: a.Content}
		if links := a.Parts(); links != nil {
			file = inbox.Joined{Attachment: head, Bytes: (&Parts{links: links}).Bytes()}
		}
		if stat, err := os.Lstat(file.Find(o.Inbox.Files().Of(e))); err == nil {
			saved = append(saved, stat)
		}
	}
	return saved
}
