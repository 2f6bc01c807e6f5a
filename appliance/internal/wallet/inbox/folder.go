package inbox

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/appliance/internal/wallet/folder"
	"github.com/holdmail/holdmail/storage/durable"
)

// Folder is an attachment that is unpacked from a ZIP.
type Folder struct {
	Attachment
	ZIP io.WriterTo
}

// Refusal is the error for a ZIP that is unsafe or damaged, or that does not suit the disk. It may quote the sender.
type Refusal string

func (r Refusal) Error() string { return string(r) }

const outcomeSuffix = ".folder"

// outcome is what Save has last done with a Folder in one parent folder.
type outcome struct {
	Name      string    `json:"name,omitempty"`
	Inventory inventory `json:"inventory,omitempty"`
	Refusal   Refusal   `json:"refusal,omitempty"`
}

// Find returns the path at which Save has unpacked the folder, or "" if any of its content is gone or changed. The user
// may have added to it. Find does not use ZIP.
func (f Folder) Find(parent string) string {
	last := f.lastOutcome(parent)
	if path := filepath.Join(parent, last.Name); last.Name != "" && last.Inventory.isPartOf(path) {
		return path
	}
	return ""
}

// LastRefusal returns the Refusal of the last Save, or "".
func (f Folder) LastRefusal(parent string) Refusal { return f.lastOutcome(parent).Refusal }

// Save unpacks the ZIP into a new folder in parent, unless parent has that folder, and returns its path. The folder gets its
// name once all of it is on the disk. After an error, which may be a Refusal, nothing of it stays. Save also removes what
// killed commands have left.
func (f Folder) Save(parent string) (string, error) {
	staging := f.stagingFor(parent)
	removeUnfinishedIn(staging)
	if path := f.Find(parent); path != "" {
		return path, nil
	}
	if err := owned.MakeFolder(staging); err != nil {
		return "", err
	}
	archive, err := createUnfinished(staging)
	if err != nil {
		return "", err
	}
	defer archive.remove()
	hidden := archive.Name() + unpackingSuffix
	defer owned.RemoveAll(hidden) // this does nothing once the folder is renamed
	err = f.unpack(archive.File, hidden)
	if refusal, isRefused := errors.AsType[Refusal](err); isRefused {
		f.keep(parent, outcome{Refusal: refusal})
	}
	if err != nil {
		return "", err
	}
	return f.name(hidden, parent)
}

// unpack writes the ZIP to an empty file, and unpacks that durably into a new folder.
func (f Folder) unpack(archive *os.File, hidden string) error {
	size, err := f.ZIP.WriteTo(archive)
	if err != nil {
		return err
	}
	entries, err := folder.Entries(archive, size)
	if err != nil {
		return refusalFor(err)
	}
	if err := owned.MakeFolder(hidden); err != nil {
		return err
	}
	t, err := openTree(hidden, len(entries))
	if err != nil {
		return err
	}
	defer t.close()
	if err := t.write(entries); err != nil {
		return refusalFor(err)
	}
	_ = archive.Truncate(0) // a sync of the whole disk would write the ZIP for nothing
	return t.finish(append(entries, folder.Entry{Path: ".", IsFolder: true, Modified: f.Modified}))
}

// refusalFor returns a Refusal for an error, unless the disk is full or has failed, so that a later try may succeed.
func refusalFor(err error) error {
	if durable.IsFull(err) || errors.Is(err, syscall.EIO) {
		return err
	}
	return Refusal(displayname.Line(err.Error()))
}

// name gives an unpacked folder a free name in parent, unless an equal folder has one of its names.
func (f Folder) name(hidden, parent string) (string, error) {
	content, err := takeInventory(hidden)
	if err != nil {
		return "", err
	}
	path, err := saveNamesake(parent, func(n int) string { return folderNamesake(f.Name, n) },
		func(path string, _ fs.FileInfo) bool { return content.isAllOf(path) },
		func(path string) error { return owned.MoveNew(hidden, path) })
	if err != nil {
		return "", err
	}
	f.keep(parent, outcome{Name: filepath.Base(path), Inventory: content})
	return path, nil
}

// outcomeFile returns the file with the outcome for a parent folder. It goes with the parts of the message.
func (f Folder) outcomeFile(parent string) string {
	place := "" // the mail folder may move
	if parent != f.Inbox.Files().Of(f.Entry) {
		place, _ = filepath.Abs(parent) // Find checks the content, so a wrong place does no harm
	}
	return filepath.Join(f.Inbox.Claims().folderOf(f.Entry), fmt.Sprintf("%d.%s%s", f.Index, keyOf(place), outcomeSuffix))
}

func (f Folder) lastOutcome(parent string) (last outcome) {
	saved, err := os.ReadFile(f.outcomeFile(parent))
	if err != nil || json.Unmarshal(saved, &last) != nil {
		return outcome{}
	}
	return last
}

// keep saves an outcome if it can. Without it, the next Save unpacks the folder again to compare it.
func (f Folder) keep(parent string, o outcome) {
	if text, err := json.Marshal(o); err == nil && owned.MakeFolder(f.Inbox.Claims().folderOf(f.Entry)) == nil {
		_ = owned.ReplaceFile(f.outcomeFile(parent), text)
	}
}
