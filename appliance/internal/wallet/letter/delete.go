package letter

import (
	"context"
	"io/fs"
	"os"

	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
)

// Delete is Inbox.Delete with the parts and the files of the letters.
func (o *Opener) Delete(ctx context.Context, entries []inbox.Entry) (deleted int, err error) {
	return o.Inbox.Delete(ctx, entries, deletion{o})
}

// deletion implements inbox.Letters.
type deletion struct{ *Opener }

func (d deletion) Links(e inbox.Entry) ([][]didcrypt.PartLink, bool) {
	r := d.skim(e)
	return linksIn(r.opened.Message.Attachments), r.opens() // the parts of a letter that does not open expire as loose parts
}

func (d deletion) SavedFiles(e inbox.Entry) (saved []fs.FileInfo) {
	for i, a := range d.read(e).opened.Message.Attachments {
		head := inbox.Attachment{Inbox: d.Inbox, Letter: e, Index: i, Name: a.Filename}
		var file content = inbox.Inline{Attachment: head, Content: a.Content}
		if links := a.Parts(); links != nil {
			file = inbox.Joined{Attachment: head, Bytes: (&Parts{links: links}).Bytes()}
		}
		if stat, err := os.Lstat(file.Find(d.Inbox.FilesOf(e))); err == nil {
			saved = append(saved, stat)
		}
	}
	return saved
}
