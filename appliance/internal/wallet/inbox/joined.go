package inbox

import (
	"bytes"
	"crypto/sha256"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/storage/durable"
)

// Joined is an attachment that is joined from parts.
type Joined struct {
	Attachment
	Bytes   int64
	Content io.WriterTo
}

// digestFile has the SHA-256 of the content, by which a saved file is recognized without decrypting a part.
func (j Joined) digestFile() string {
	return filepath.Join(j.Inbox.Claims().folderOf(j.Entry), strconv.Itoa(j.Index)+".sha256")
}

// Find is like Inline.Find. It does not use Content.
func (j Joined) Find(folder string) string {
	digest, err := os.ReadFile(j.digestFile())
	if err != nil {
		return ""
	}
	return j.find(folder, hasDigest(j.Bytes, digest))
}

// Save is like Inline.Save. It also removes the unfinished files that killed commands have left.
func (j Joined) Save(folder string) (string, error) {
	staging := j.stagingFor(folder)
	removeUnfinishedIn(staging)
	if path := j.Find(folder); path != "" {
		return path, nil
	}
	if err := owned.MakeFolder(staging); err != nil {
		return "", err
	}
	f, err := createUnfinished(staging)
	if err != nil {
		return "", err
	}
	defer f.remove()
	hash := sha256.New()
	content := writerTo(func(w io.Writer) (int64, error) { return j.Content.WriteTo(io.MultiWriter(w, hash)) })
	if err := writeDownload(f.File, content, j.Modified); err != nil {
		return "", err
	}
	if err := f.Sync(); err != nil {
		return "", err
	}
	_ = owned.ReplaceFile(j.digestFile(), hash.Sum(nil)) // without it, the next Save joins the file again to compare it
	holds := hasDigest(j.Bytes, hash.Sum(nil))
	if path := j.findFormer(folder, 0, holds); path != "" {
		return path, nil
	}
	return saveNamesake(folder, j.namesake, holds, f.move)
}

// writerTo is a function as an io.WriterTo.
type writerTo func(io.Writer) (int64, error)

func (write writerTo) WriteTo(w io.Writer) (int64, error) { return write(w) }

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
