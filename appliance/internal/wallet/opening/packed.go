package opening

import (
	"cmp"
	"errors"
	"fmt"
	"os"

	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
)

// packed is the content of an attachment that stands for a folder. It is saved as that folder, or else as its ZIP.
type packed struct {
	folder     inbox.Folder
	zip        content
	ofContact  bool   // the sender is a proved contact
	isAskedFor bool   // the user has named the message, so it is unpacked even if its ZIP is saved
	refusal    string // why Save has not unpacked it
}

func (p *packed) Find(parent string) string {
	if path := p.folder.Find(parent); path != "" {
		return path
	}
	return p.zip.Find(parent)
}

func (p *packed) Save(parent string) (string, error) {
	staysZIP := !p.ofContact || (!p.isAskedFor && p.zip.Find(parent) != "")
	if staysZIP {
		if path := p.folder.Find(parent); path != "" {
			return path, nil
		}
		return p.zip.Save(parent)
	}
	path, err := p.folder.Save(parent)
	if refusal, isRefused := errors.AsType[inbox.Refusal](err); isRefused {
		p.refusal = string(refusal)
		return p.zip.Save(parent)
	}
	return path, err
}

// explain adds to a saved attachment whether it is unpacked, or why not.
func (p *packed) explain(a *Attachment, parent string) {
	switch stat, err := os.Lstat(a.Path); {
	case err == nil && stat.IsDir():
		a.IsFolder = true
	case !p.ofContact:
		a.NotUnpacked = "the sender is not a proved contact"
	default:
		remedy := fmt.Sprintf(`"holdmail read %d" unpacks it`, p.folder.Entry.Number)
		a.NotUnpacked = cmp.Or(p.refusal, string(p.folder.LastRefusal(parent)), remedy)
	}
}
