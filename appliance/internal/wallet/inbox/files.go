package inbox

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
)

// Files finds and removes the attachments that are saved in the inbox.
type Files struct{ in Inbox }

// Files returns the saved attachments of the inbox.
func (in Inbox) Files() Files { return Files{in} }

// Of returns the default folder for the attachments of an entry.
func (s Files) Of(e Entry) string { return s.in.path(filesFolder, strconv.Itoa(e.Number)) }

// remove removes the attachments of an entry. The files that the user has changed or added stay.
func (s Files) remove(e Entry, messages Messages) error {
	top := s.Of(e)
	if stat, err := os.Lstat(top); err != nil || !stat.IsDir() {
		return owned.RemoveAll(top)
	}
	removeUnfinishedIn(top)
	root, err := os.OpenRoot(top)
	if err != nil {
		return err
	}
	names, _ := received{root, messages.SavedFiles(e), s.inventoriesOf(e), make([]byte, copyBytes)}.removable(".")
	root.Close()
	for _, name := range names {
		err = cmp.Or(err, owned.RemoveAll(filepath.Join(top, name)))
	}
	return err
}

// TellOfKept names the files and folders that have stayed after Delete.
func (s Files) TellOfKept(deleted []Entry, tell func(format string, args ...any)) {
	const maxNames = 10
	for _, e := range deleted {
		kept, _ := os.ReadDir(s.Of(e))
		var names []string
		for _, f := range kept[:min(len(kept), maxNames)] {
			names = append(names, displayname.Quote(f.Name()))
		}
		if len(kept) > maxNames {
			names = append(names, fmt.Sprint("and ", len(kept)-maxNames, " more"))
		}
		if len(kept) > 0 {
			tell("the files that you may have changed or added stay in %s: %s", s.Of(e), strings.Join(names, ", "))
		}
	}
}

// inventoriesOf returns the inventories of all folders that were unpacked from a message.
func (s Files) inventoriesOf(message Entry) (all []inventory) {
	files, _ := os.ReadDir(s.in.Claims().folderOf(message)) // without an inventory, a folder stays
	for _, f := range files {
		if !strings.HasSuffix(f.Name(), outcomeSuffix) {
			continue
		}
		var o outcome
		if saved, err := os.ReadFile(filepath.Join(s.in.Claims().folderOf(message), f.Name())); err == nil && json.Unmarshal(saved, &o) == nil {
			all = append(all, o.Inventory)
		}
	}
	return all
}

// received tells the attachments of a message from the user's own files.
type received struct {
	root        *os.Root      // the folder of Files.Of
	files       []fs.FileInfo // from Messages.SavedFiles
	inventories []inventory
	buffer      []byte
}

// removable returns the paths in a folder that have nothing of the user's. isAll means that this is the folder itself.
func (r received) removable(folder string) (names []string, isAll bool) {
	f, err := r.root.Open(folder)
	if err != nil {
		return nil, false
	}
	children, err := f.ReadDir(-1)
	f.Close()
	isAll = err == nil
	for _, child := range children {
		switch name := path.Join(folder, child.Name()); {
		case child.IsDir():
			below, isAllBelow := r.removable(name)
			names, isAll = append(names, below...), isAll && isAllBelow
		case r.isUnchanged(name, child):
			names = append(names, name)
		case !strings.HasSuffix(name, ":Zone.Identifier"): // Wine lists the mark of a download as a file
			isAll = false
		}
	}
	if isAll {
		return []string{folder}, true
	}
	return names, false
}

// isUnchanged reports whether a file is as it was saved or unpacked.
func (r received) isUnchanged(name string, file fs.DirEntry) bool {
	_, inside, isUnpacked := strings.Cut(name, "/")
	if !isUnpacked {
		now, _ := r.root.Lstat(name) // on Windows, a folder on FAT or a share does not list the ids of its files
		return slices.ContainsFunc(r.files, func(saved fs.FileInfo) bool { return os.SameFile(saved, now) && saved.ModTime().Equal(now.ModTime()) })
	}
	return file.Type().IsRegular() && slices.ContainsFunc(r.inventories, func(v inventory) bool {
		want, isKnown := v[keyOf(inside)]
		if !isKnown {
			return false
		}
		digest, err := digestOf(r.root, name, r.buffer)
		return err == nil && digest == want.Digest
	})
}
