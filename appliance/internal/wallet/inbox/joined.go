package inbox

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/storage/durable"
	"github.com/holdmail/holdmail/storage/filelock"
)

// joiningPrefix begins the name of a file that is being joined. No attachment has such a name.
const joiningPrefix = ".holdmail-joining-"

// Joined is an attachment that is joined from parts.
type Joined struct {
	Inbox   Inbox
	Letter  Entry
	Index   int    // among the attachments of the letter
	Name    string // the name that the sender wants
	Bytes   int64
	Content io.WriterTo
}

// digestFile has the SHA-256 of the content, by which a saved file is recognized without decrypting a part.
func (j Joined) digestFile() string {
	return filepath.Join(j.Inbox.partsOf(j.Letter), strconv.Itoa(j.Index)+".sha256")
}

// Find is like FindAttachment. It does not use Content.
func (j Joined) Find(folder string) string {
	digest, err := os.ReadFile(j.digestFile())
	if err != nil {
		return ""
	}
	return findNamesake(folder, j.Name, j.Index, hasDigest(j.Bytes, digest))
}

// Save is like SaveAttachment. The file gets its name only once Content has written all of it. Save also removes the
// unfinished files that killed commands have left.
func (j Joined) Save(folder string) (string, error) {
	staging := folder
	if folder == j.Inbox.FilesOf(j.Letter) { // a new letter may get another number at the next try
		staging = j.Inbox.path(filesFolder)
	}
	removeUnjoined(staging)
	if path := j.Find(folder); path != "" {
		return path, nil
	}
	if err := owned.MakeFolder(staging); err != nil {
		return "", err
	}
	f, err := createUnjoined(staging)
	if err != nil {
		return "", err
	}
	defer durable.Remove(f.Name()) // this does nothing once the file is renamed
	closeFile := sync.OnceValue(f.Close)
	path, err := j.join(f, folder, func(path string) error {
		err := durable.MoveNew(f.Name(), path)
		if err == nil || errors.Is(err, fs.ErrExist) || !paths.IsTaken(f.Name()) {
			return err
		}
		if err := closeFile(); err != nil { // some shared folders rename no open file
			return err
		}
		return durable.MoveNew(f.Name(), path)
	})
	return path, cmp.Or(err, closeFile())
}

// join writes the content to an unfinished file, and calls move to give that a name in folder.
func (j Joined) join(f *os.File, folder string, move func(path string) error) (string, error) {
	_ = markDownload(f.Name()) // FAT and some shares keep no mark, and the attachment is still wanted there
	hash := sha256.New()
	if _, err := j.Content.WriteTo(io.MultiWriter(f, hash)); err != nil {
		return "", err
	}
	if err := f.Sync(); err != nil {
		return "", err
	}
	_ = owned.ReplaceFile(j.digestFile(), hash.Sum(nil)) // without it, the next Save joins the file again to compare it
	return saveNamesake(folder, j.Name, hasDigest(j.Bytes, hash.Sum(nil)), move)
}

func hasDigest(size int64, digest []byte) holdsFunc {
	return func(path string, stat fs.FileInfo) bool {
		if !stat.Mode().IsRegular() || stat.Size() != size {
			return false
		}
		f, err := durable.OpenFile(path, os.O_RDONLY, 0)
		if err != nil {
			return false
		}
		defer f.Close()
		hash := sha256.New()
		_, err = io.Copy(hash, f)
		return err == nil && bytes.Equal(hash.Sum(nil), digest)
	}
}

// createUnjoined creates an unfinished file, and locks it until it is closed. Other identities may use the folder too.
func createUnjoined(folder string) (*os.File, error) {
	for {
		f, err := owned.OpenFile(filepath.Join(folder, joiningPrefix+rand.Text()[:10]), os.O_WRONLY|os.O_EXCL)
		if err != nil {
			return nil, err
		}
		if filelock.Wait(f, filelock.Exclusive) != nil { // on a disk without locks, another command may make this one fail
			return f, nil
		}
		if _, err := os.Lstat(f.Name()); !errors.Is(err, fs.ErrNotExist) {
			return f, nil
		}
		f.Close() // another command has removed it before it was locked
	}
}

// removeUnjoined removes the unfinished files in a folder that no command is joining.
func removeUnjoined(folder string) {
	files, _ := os.ReadDir(folder) // what stays only takes up space
	for _, f := range files {
		if strings.HasPrefix(f.Name(), joiningPrefix) && f.Type().IsRegular() {
			removeUnlessLocked(filepath.Join(folder, f.Name()))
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
