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
	"slices"
	"strconv"
	"strings"

	"github.com/holdmail/holdmail/appliance/durable"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/owned"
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
	j.Inbox.removeUnjoined(staging)
	if path := j.Find(folder); path != "" {
		return path, nil
	}
	if err := owned.MakeFolder(staging); err != nil {
		return "", err
	}
	if lock, err := j.Inbox.openJoinLock(); err == nil {
		defer lock.Close()
		filelock.Wait(lock, filelock.Shared) // on a disk without locks, another command may make this one fail
	}
	f, err := owned.OpenFile(filepath.Join(staging, joiningPrefix+rand.Text()[:10]), os.O_WRONLY|os.O_EXCL)
	if err != nil {
		return "", err
	}
	defer durable.Remove(f.Name()) // this does nothing once the file is renamed
	hash := sha256.New()
	_, err = j.Content.WriteTo(io.MultiWriter(f, hash))
	if err == nil {
		err = f.Sync()
	}
	if err := cmp.Or(err, f.Close()); err != nil {
		return "", err
	}
	_ = markDownload(f.Name())                           // FAT and some shares keep no mark, and the attachment is still wanted there
	_ = owned.ReplaceFile(j.digestFile(), hash.Sum(nil)) // without it, the next Save joins the file again to compare it
	return saveNamesake(folder, j.Name, hasDigest(j.Bytes, hash.Sum(nil)), func(path string) error { return durable.MoveNew(f.Name(), path) })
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

// openJoinLock opens the file that each command locks while it joins a file. It is missing until a letter has claimed parts.
func (in Inbox) openJoinLock() (*os.File, error) { return filelock.OpenFolder(in.path(sendersFolder)) }

// removeUnjoined removes the unfinished files in a folder, unless a command is joining one.
func (in Inbox) removeUnjoined(folder string) {
	files, _ := os.ReadDir(folder) // what stays only takes up space
	files = slices.DeleteFunc(files, func(f fs.DirEntry) bool { return !strings.HasPrefix(f.Name(), joiningPrefix) })
	if len(files) == 0 {
		return
	}
	if lock, err := in.openJoinLock(); err == nil {
		defer lock.Close()
		if errors.Is(filelock.Try(lock, filelock.Exclusive), filelock.ErrBusy) {
			return
		}
	}
	for _, f := range files {
		owned.RemoveAll(filepath.Join(folder, f.Name()))
	}
}
