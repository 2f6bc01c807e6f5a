package inbox

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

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
	removeUnjoined(staging)
	if path := j.Find(folder); path != "" {
		return path, nil
	}
	if err := owned.MakeFolder(staging); err != nil {
		return "", err
	}
	path, err := j.join(staging, folder)
	if errors.Is(err, fs.ErrNotExist) { // another command may have removed the unfinished file while that had no lock
		return j.join(staging, folder)
	}
	return path, err
}

// join writes the content to an unfinished file in staging, and moves that to folder. The file is locked while it is open.
// It is closed before its move, because some shares report errors only then, or rename no open file.
func (j Joined) join(staging, folder string) (string, error) {
	f, err := owned.OpenFile(filepath.Join(staging, joiningPrefix+rand.Text()[:10]), os.O_WRONLY|os.O_EXCL)
	if err != nil {
		return "", err
	}
	defer durable.Remove(f.Name()) // this does nothing once the file is renamed

	filelock.Wait(f, filelock.Exclusive) // a disk without locks still takes the file
	hash := sha256.New()
	written, err := j.Content.WriteTo(io.MultiWriter(f, hash))
	if err == nil {
		err = f.Sync()
	}
	if err := cmp.Or(err, f.Close()); err != nil {
		return "", err
	}
	_ = markDownload(f.Name()) // FAT and some shares keep no mark, and the attachment is still wanted there
	if stat, err := os.Lstat(f.Name()); err == nil && stat.Size() != written {
		// On Windows, the mark creates an empty file in place of a removed one.
		return "", fmt.Errorf("joining %s: %w", f.Name(), fs.ErrNotExist)
	}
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

// removeUnjoined removes the unfinished files in a folder that no command has locked. Other identities may use the folder too.
func removeUnjoined(folder string) {
	files, _ := os.ReadDir(folder) // what stays only takes up space
	for _, f := range files {
		path := filepath.Join(folder, f.Name())
		if strings.HasPrefix(f.Name(), joiningPrefix) && f.Type().IsRegular() && !mayBeInUse(path) {
			owned.RemoveAll(path)
		}
	}
}

// mayBeInUse reports whether a command has locked a file, or the file is another user's.
func mayBeInUse(path string) bool {
	f, err := durable.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return true
	}
	defer f.Close()
	return errors.Is(filelock.Try(f, filelock.Shared), filelock.ErrBusy)
}
