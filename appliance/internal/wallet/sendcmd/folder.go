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
	"slices"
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
	entries, err := a.list(path, stat)
	if err != nil {
		return err
	}
	if a.Anonymous {
		for i, e := range entries {
			e.Modified = time.Time{}
			entries[i] = sending.WithoutPositions(e, a.Notify)
		}
		entries = folder.Inside(name, entries)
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

// list returns the entries of a folder, or an error if it cannot go whole.
func (a *attacher) list(path string, stat fs.FileInfo) ([]folder.Entry, error) {
	// If the send created the mail folder later, its parent would have another time in a repeat. The outbox reports a failure.
	_ = owned.MakeFolder(a.spool.folder)
	lister := folder.Lister{LeftOut: func(inside string) {
		a.Notify.Warn("%s is left out, because it is a pipe, a socket or a device", displayname.Quote(filepath.Join(path, inside)))
	}}
	private := a.privatePaths()
	for _, path := range private {
		if found, err := os.Stat(path); err == nil {
			lister.Private = append(lister.Private, found)
		}
	}
	if lister.IsPrivate(stat) {
		return nil, folder.ErrPrivate
	}
	entries, err := lister.List(path)
	suitsTar := slices.ContainsFunc([]error{folder.ErrTooMany, folder.ErrTooDeep, folder.ErrLink, folder.ErrPrivate}, func(e error) bool { return errors.Is(err, e) })
	// An archive tells names, times and positions, and may meet a hard link to a key anywhere.
	if !suitsTar || a.Anonymous || slices.ContainsFunc(lister.Private, hasHardLink) {
		return entries, withEntry(err)
	}
	return nil, fmt.Errorf("%w; attach the folders in it one by one, or send an archive without your keys, and without what its links lead to: "+
		"tar cf - %s-C %s . | holdmail send NAME --attach - --name %s",
		withEntry(err), exclusions(stat, private), terminal.ShellWord(path), terminal.ShellWord(folderName(path)+".tar"))
}

// privatePaths returns the folder of the settings, the identity in use and the default one, their mail folders, and those
// that they have replaced.
func (a *attacher) privatePaths() (private []string) {
	inUse, _ := wallet.IdentityFile(a.Identity)
	usual, err := wallet.IdentityFile("") // there is none without a home folder
	if err == nil {
		private = append(private, filepath.Dir(usual))
	}
	for _, path := range []string{inUse, usual, a.spool.folder} {
		parent, name := filepath.Dir(path), filepath.Base(path)
		stem := strings.ToValidUTF8(strings.TrimSuffix(name, filepath.Ext(name)), "\ufffd")
		sibling := regexp.MustCompile(`^` + regexp.QuoteMeta(stem) + `(-old-\d+)*\.(json|mail)$`)
		private = append(private, path)
		neighbours, _ := os.ReadDir(parent) // what cannot be listed cannot be packed either
		for _, n := range neighbours {
			if sibling.MatchString(n.Name()) {
				private = append(private, filepath.Join(parent, n.Name()))
			}
		}
	}
	return private
}

// exclusions returns the flags with which tar leaves these paths out of a folder.
func exclusions(top fs.FileInfo, paths []string) (flags string) {
	literal := strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`)
	var excluded []string
	for _, path := range paths {
		inside := pathBelow(top, path)
		if inside != "" && !slices.ContainsFunc(excluded, func(above string) bool { return strings.HasPrefix(inside+"/", above+"/") }) {
			excluded = append(excluded, inside)
			flags += "--exclude " + terminal.ShellWord("."+literal.Replace(inside)) + " "
		}
	}
	return flags
}

// pathBelow returns where a file is in a folder, with a slash before each name, or "" if it is elsewhere.
func pathBelow(top fs.FileInfo, path string) (inside string) {
	path, _ = filepath.Abs(path)
	path, err := filepath.EvalSymlinks(path)
	for ; err == nil && filepath.Dir(path) != path; path = filepath.Dir(path) {
		inside = "/" + filepath.Base(path) + inside
		if parent, _ := os.Stat(filepath.Dir(path)); os.SameFile(parent, top) {
			return inside
		}
	}
	return ""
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
