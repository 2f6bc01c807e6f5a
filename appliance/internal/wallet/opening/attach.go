package opening

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
)

// A file costs a sender a few bytes, and the reader a block of the disk and two syncs.
const (
	maxFiles       = 100  // of one message
	maxOfStrangers = 1000 // written in an hour, of all messages that are not proved to be from a contact
	// maxUnsaved is the number of messages with the mark inbox.Unsaved from which a stranger's message gets none.
	maxUnsaved = 1000
)

// ErrUnmarked means that a file is not saved, and that its message lacks the mark inbox.Unsaved all the same.
var ErrUnmarked = errors.New("a file is not saved, and that cannot be noted")

// content is an attachment that can be saved.
type content interface {
	// Find returns the path at which Save has saved it, or "".
	Find(folder string) string
	// Save saves it, unless the folder has it, and returns its path.
	Save(folder string) (string, error)
}

// attach lists the attachments, and either saves them or looks for their files. It keeps the mark inbox.Unsaved up to date,
// and returns the first error of the disk.
func (o *Opener) attach(msg *Message, e inbox.Entry, attachments []didcrypt.Attachment, parts map[int]*Parts, saves bool) error {
	wasUnsaved := len(attachments) > 0 && !o.InMemory && o.Inbox.Marks().Has(e, inbox.Unsaved)
	saves = saves || wasUnsaved
	isPostponed := false // the next read saves the further files of a contact
	if !o.AllFiles && !o.InMemory && len(attachments) > maxFiles {
		savesAll := saves && msg.Contact != ""
		isPostponed = savesAll && !wasUnsaved && o.lacksFurtherFile(msg, e, attachments, parts)
		if isPostponed || !savesAll {
			attachments, msg.Omitted = attachments[:maxFiles], len(attachments)-maxFiles
		}
	}
	omitted := msg.Omitted
	err := o.saveEach(msg, e, attachments, parts, saves, wasUnsaved)
	switch {
	case err != nil || isPostponed:
		return o.markUnsaved(msg, e, err)
	case wasUnsaved && msg.Omitted == omitted:
		o.Inbox.Marks().Remove(e, inbox.Unsaved) // after a failure, the next read tries again
	}
	return nil
}

// markUnsaved gives an entry the mark inbox.Unsaved. It returns cause, which may be nil, or ErrUnmarked.
func (o *Opener) markUnsaved(msg *Message, e inbox.Entry, cause error) error {
	if msg.Contact == "" && len(o.Inbox.Marks().UnsavedIDs()) >= maxUnsaved {
		return cause
	}
	if err := o.Inbox.Marks().Set(e, inbox.Unsaved); err != nil {
		return fmt.Errorf("%w: %w", ErrUnmarked, cmp.Or(cause, err))
	}
	return cause
}

// lacksFurtherFile reports whether a whole file after the first maxFiles is not saved.
func (o *Opener) lacksFurtherFile(msg *Message, e inbox.Entry, attachments []didcrypt.Attachment, parts map[int]*Parts) bool {
	for i := maxFiles; i < len(attachments); i++ {
		if _, c := o.describe(msg, e, i, attachments[i], parts[i]); c != nil && c.Find(o.folderOf(e)) == "" {
			return true
		}
	}
	return false
}

func (o *Opener) folderOf(e inbox.Entry) string { return cmp.Or(o.Folder, o.Inbox.Files().Of(e)) }

// saveEach is attach for attachments within maxFiles.
func (o *Opener) saveEach(msg *Message, e inbox.Entry, attachments []didcrypt.Attachment, parts map[int]*Parts, saves, isRetry bool) (first error) {
	isCounted := !o.AllFiles && !o.InMemory && msg.Contact == ""
	folder := o.folderOf(e)
	for i, a := range attachments {
		listed, c := o.describe(msg, e, i, a, parts[i])
		var errRoom error
		if c != nil && !o.InMemory && !o.AllFiles && (isCounted || isRetry) {
			errRoom = checkRoom(folder, listed.Bytes, isCounted)
		}
		if c != nil && !o.InMemory && (isCounted || !saves || errRoom != nil) {
			listed.Path = c.Find(folder)
		}
		switch {
		case c == nil || listed.Path != "": // there is nothing to save
		case o.InMemory:
			listed.Content, listed.Parts = a.Content, parts[i]
		case !saves:
			listed.Error = fmt.Sprintf(`"holdmail read %d" saves it`, e.Number)
		case errRoom != nil:
			listed.Error, first = errRoom.Error(), cmp.Or(first, errRoom)
		case isCounted && !o.countFile():
			msg.Omitted++
			continue
		default:
			path, err := c.Save(folder)
			if err == nil {
				listed.Path = path
				break
			}
			listed.Error = err.Error()
			if !errors.Is(err, ErrIncomplete) {
				first = cmp.Or(first, err)
			}
		}
		if p, isPacked := c.(*packed); isPacked && listed.Path != "" {
			p.explain(&listed, folder)
		}
		msg.Attachments = append(msg.Attachments, listed)
	}
	return first
}

// checkRoom keeps a stranger's file out of the reserve, and a retry from filling the disk in vain.
func checkRoom(folder string, bytes int64, isOfStranger bool) error {
	switch room := inbox.RoomAt(folder); {
	case bytes > room.Free:
		return errors.New("the disk is full")
	case isOfStranger && bytes+inbox.FileOverhead > room.Spare:
		return errors.New("the disk is full, except for the room that is kept for contacts")
	}
	return nil
}

// describe lists an attachment, and returns its content if that can be saved. parts is nil unless it has come in parts.
func (o *Opener) describe(msg *Message, e inbox.Entry, index int, a didcrypt.Attachment, parts *Parts) (Attachment, content) {
	listed := Attachment{Name: a.Filename, MediaType: a.MediaType, Bytes: int64(len(a.Content)), Links: a.Links}
	head := inbox.Attachment{Inbox: o.Inbox, Entry: e, Index: index, Name: a.Filename, Modified: a.Modified}
	var file content
	var stream io.WriterTo
	switch {
	case parts != nil:
		listed.Bytes, listed.Links = parts.Bytes(), nil
		if err := parts.checkPresent(o.OfArchive); err != nil {
			listed.Error = err.Error()
			return listed, nil
		}
		file, stream = inbox.Joined{Attachment: head, Bytes: listed.Bytes, Content: parts}, parts
	case a.Content != nil:
		file, stream = inbox.Inline{Attachment: head, Content: a.Content}, bytes.NewReader(a.Content)
	case len(a.Links) == 0:
		listed.Error = "it is damaged"
	}
	if file == nil || a.Format != didcrypt.FolderFormat {
		return listed, file
	}
	return listed, &packed{zip: file, folder: inbox.Folder{Attachment: head, ZIP: stream}, ofContact: msg.Contact != "", isAskedFor: o.AllFiles}
}

// countFile counts a stranger's file that is to be written, and reports whether it is within maxOfStrangers.
func (o *Opener) countFile() bool {
	if time.Since(o.countedFrom) > time.Hour {
		o.ofStrangers, o.countedFrom = 0, time.Now()
	}
	o.ofStrangers++
	return o.ofStrangers <= maxOfStrangers
}
