package inbox

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"

	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/storage/durable"
	"github.com/holdmail/holdmail/storage/filelock"
)

const (
	// joiningPrefix begins the name of an attachment that is being written. No saved attachment has such a name.
	joiningPrefix = ".holdmail-joining-"
	// These follow the name of an unfinished ZIP, whose lock also stands for the folder.
	unpackingSuffix = ".folder"
	abandonedSuffix = ".abandoned"
)

// stagingFor returns where a large attachment is until it gets its name in folder.
func (a Attachment) stagingFor(folder string) string {
	if folder == a.Inbox.Files().Of(a.Entry) { // a new message may get another number at the next try
		return a.Inbox.path(filesFolder)
	}
	return folder
}

// unfinished is a hidden file that is locked until it has its name. Other identities may use its folder too.
type unfinished struct {
	*os.File
	close func() error
}

// createUnfinished returns a new file, for which the caller must call remove.
func createUnfinished(folder string) (unfinished, error) {
	for {
		f, err := owned.OpenFile(filepath.Join(folder, joiningPrefix+rand.Text()[:10]), os.O_RDWR|os.O_EXCL)
		if err != nil {
			return unfinished{}, err
		}
		u := unfinished{f, sync.OnceValue(f.Close)}
		if filelock.Wait(f, filelock.Exclusive) != nil { // on a disk without locks, another command may make this one fail
			return u, nil
		}
		if _, err := os.Lstat(f.Name()); !errors.Is(err, fs.ErrNotExist) {
			return u, nil
		}
		f.Close() // another command has removed it before it was locked
	}
}

// move gives the synced file its name, and closes it. After fs.ErrExist, it can be called again.
func (u unfinished) move(path string) error {
	err := owned.MoveNew(u.Name(), path)
	if err == nil {
		return u.close()
	}
	if errors.Is(err, fs.ErrExist) || !paths.IsTaken(u.Name()) {
		return err
	}
	if err := u.close(); err != nil { // some shared folders rename no open file
		return err
	}
	return owned.MoveNew(u.Name(), path)
}

// remove closes the file, and removes its hidden name.
func (u unfinished) remove() {
	u.close()
	durable.Remove(u.Name())
}

// removeUnfinishedIn removes the unfinished files and folders that no command is writing.
func removeUnfinishedIn(folder string) {
	files, _ := os.ReadDir(folder) // what stays only takes up space
	for _, f := range files {      // a ZIP is sorted before its folder
		path := filepath.Join(folder, f.Name())
		switch {
		case !strings.HasPrefix(f.Name(), joiningPrefix):
		case f.Type().IsRegular():
			removeUnlessLocked(path)
		case strings.HasSuffix(path, abandonedSuffix):
			owned.RemoveAll(path)
		case strings.HasSuffix(path, unpackingSuffix) && !paths.IsTaken(strings.TrimSuffix(path, unpackingSuffix)):
			// On a disk without locks its command may still run, and must not give the final name to a part of the folder.
			if owned.MoveNew(path, path+abandonedSuffix) == nil {
				path += abandonedSuffix
			}
			owned.RemoveAll(path)
		}
	}
}

// removeUnlessLocked removes a file under its lock. It leaves a file that it cannot open, which may be another user's.
func removeUnlessLocked(path string) {
	f, err := durable.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return
	}
	if !errors.Is(filelock.Try(f, filelock.Shared), filelock.ErrBusy) {
		err = owned.RemoveAll(path)
	}
	f.Close()
	if err != nil { // some shared folders remove no open file
		owned.RemoveAll(path)
	}
}
