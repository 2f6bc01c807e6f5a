package sendcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/folder"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sending"
)

// attachFolder adds a folder as one ZIP.
func (a *attacher) attachFolder(ctx context.Context, path string, stat fs.FileInfo) error {
	name := folderName(path)
	entries, err := a.list(path)
	if errors.Is(err, folder.ErrTooMany) || errors.Is(err, folder.ErrTooDeep) {
		return fmt.Errorf("%w; send an archive of it, as in: tar cf - -C %s . | holdmail send NAME --attach - --name %s",
			err, terminal.ShellWord(path), terminal.ShellWord(name+".tar"))
	}
	if err != nil {
		return withEntry(err)
	}
	if a.Anonymous {
		for i, e := range entries {
			e.Modified = time.Time{}
			entries[i] = sending.WithoutPositions(e, a.Notify)
		}
	}
	size := folder.PackedSize(entries)
	if err := sending.CheckSize(a.draft.Bytes() + size); err != nil {
		return err
	}
	a.warnOfZIP(name, entries)
	task := a.Notify.Begin("packing", size)
	defer task.End()
	progress := &cli.Counter{Tell: func(bytes int64) { task.Move("packing", bytes) }}
	err = a.spool.attach(a.draft, name+".zip", func(w io.Writer) error { return folder.Pack(ctx, io.MultiWriter(w, progress), entries) })
	if err != nil {
		return withEntry(err)
	}
	a.draft.Describe(didcrypt.FolderFormat, stat.ModTime())
	return nil
}

// folderName returns the last name of a path, also for "." and "..".
func folderName(path string) string {
	if absolute, err := filepath.Abs(path); err == nil && filepath.Dir(absolute) != absolute {
		return filepath.Base(absolute)
	}
	return "folder"
}

// withEntry names the entry of the folder that an error is about, if there is one.
func withEntry(err error) error {
	if failed, ok := errors.AsType[*fs.PathError](err); ok && failed.Path != "" {
		return fmt.Errorf("%s: %w", displayname.Quote(failed.Path), failed.Err)
	}
	return err
}

func (a *attacher) list(path string) ([]folder.Entry, error) {
	// If the send created the mail folder later, its parent would have another time in a repeat. The outbox reports a failure.
	_ = owned.MakeFolder(a.spool.folder)
	return folder.Lister{Private: a.privateFiles(), LeftOut: func(inside, why string) {
		a.Notify.Warn("%s is left out, because %s", displayname.Quote(filepath.Join(path, inside)), why)
	}}.List(path)
}

// privateFiles returns the identity in use and the default one, their mail folders, and those that they have replaced.
func (a *attacher) privateFiles() (private []fs.FileInfo) {
	inUse, _ := wallet.IdentityFile(a.Identity) // there is none without a home folder
	usual, _ := wallet.IdentityFile("")
	for _, path := range []string{inUse, usual, a.spool.folder} {
		parent, name := filepath.Dir(path), filepath.Base(path)
		stem := strings.ToValidUTF8(strings.TrimSuffix(name, filepath.Ext(name)), "\ufffd")
		sibling := regexp.MustCompile(`^` + regexp.QuoteMeta(stem) + `(-old-\d+)*\.(json|mail)$`)
		paths := []string{path}
		neighbours, _ := os.ReadDir(parent) // what cannot be listed cannot be packed either
		for _, n := range neighbours {
			if sibling.MatchString(n.Name()) {
				paths = append(paths, filepath.Join(parent, n.Name()))
			}
		}
		for _, path := range paths {
			if stat, err := os.Stat(path); err == nil {
				private = append(private, stat)
			}
		}
	}
	return private
}

// warnOfZIP tells the sender if the reader may get the ZIP in place of the folder.
func (a *attacher) warnOfZIP(name string, entries []folder.Entry) {
	archive := displayname.Quote(name + ".zip")
	if a.Anonymous {
		a.Notify.Tell("the recipient gets the file %s, because the folder of an anonymous sender is not unpacked", archive)
	} else if err := folder.CheckPortable(entries); err != nil {
		a.Notify.Warn("the recipient may get the file %s, not unpacked, because %v", archive, err)
	}
}
