package wholebackup

import (
	"archive/tar"
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"filippo.io/age"
)

var (
	// ErrWrongKey means that a backup is encrypted for another key.
	ErrWrongKey = errors.New("the recovery key does not match")
	// ErrDamaged means that a backup is cut off, or that bytes of it have changed.
	ErrDamaged = errors.New("the backup is cut off or damaged")
)

// Kind is what a file is, according to its first bytes.
type Kind int

// The kinds of file.
const (
	Other Kind = iota
	Plain
	Encrypted
)

// HeadBytes is how much of a file KindOf needs.
const HeadBytes = 32

// KindOf returns the kind of a file from its first bytes. A prefix of a signature counts, so that a truncated backup is
// reported as damaged.
func KindOf(head []byte) Kind {
	begins := func(mark string) bool {
		return len(head) > 0 && strings.HasPrefix(mark, string(head[:min(len(head), len(mark))]))
	}
	switch {
	case begins("age-encryption.org/"):
		return Encrypted
	case begins(manifestName + "\x00"):
		return Plain
	}
	return Other
}

// Reader reads a backup from its start to its end.
type Reader struct {
	Manifest Manifest
	Files    Files

	content io.Reader // decrypted
	archive *tar.Reader
}

// Open reads the manifest and the small files, and checks them. The backup is known to be complete only when Finish has
// returned nil. The keys matter only if it is encrypted. The error may be ErrWrongKey or ErrDamaged.
func Open(from io.Reader, keys []RecoveryKey) (*Reader, error) {
	r, err := begin(from, keys)
	if err != nil {
		return nil, err
	}
	for _, e := range r.Manifest.Entries {
		if e.Name == Database {
			break
		}
		var file bytes.Buffer
		if err := r.copy(&file, e); err != nil {
			return nil, err
		}
		r.Files[e.Name] = file.Bytes()
	}
	return r, nil
}

// ReadManifest is like Open, but reads only the manifest.
func ReadManifest(from io.Reader, keys []RecoveryKey) (Manifest, error) {
	r, err := begin(from, keys)
	if err != nil {
		return Manifest{}, err
	}
	return r.Manifest, nil
}

// begin reads up to the end of the manifest.
func begin(from io.Reader, keys []RecoveryKey) (*Reader, error) {
	content, err := decrypt(bufio.NewReader(from), keys)
	if err != nil {
		return nil, err
	}
	r := &Reader{Files: Files{}, content: content, archive: tar.NewReader(content)}
	return r, r.readManifest()
}

func decrypt(from *bufio.Reader, keys []RecoveryKey) (io.Reader, error) {
	if head, _ := from.Peek(HeadBytes); KindOf(head) != Encrypted { // the next read repeats an error
		return from, nil
	}
	var identities []age.Identity
	for _, key := range keys {
		identities = append(identities, key.identity)
	}
	if len(identities) == 0 {
		return nil, ErrWrongKey
	}
	content, err := age.Decrypt(from, identities...)
	if _, wrong := errors.AsType[*age.NoIdentityMatchError](err); wrong {
		return nil, ErrWrongKey
	}
	return content, damaged(err)
}

func (r *Reader) readManifest() error {
	header, err := r.archive.Next()
	if err != nil {
		return damaged(err)
	}
	if header.Name != manifestName || header.Size > maxManifest {
		return errors.New("it is not a whole backup made by holdmail")
	}
	text, err := io.ReadAll(r.archive)
	if err == nil {
		err = json.Unmarshal(text, &r.Manifest)
	}
	if err != nil {
		return damaged(err)
	}
	return r.Manifest.validate()
}

// Finish copies the database, if there is one, and checks the rest of the backup.
func (r *Reader) Finish(database io.Writer) error {
	if m := r.Manifest; m.HasDatabase() {
		if err := r.copy(database, m.Entries[len(m.Entries)-1]); err != nil {
			return err
		}
	}
	header, err := r.archive.Next()
	if err == nil {
		return fmt.Errorf("%w: %q is not in its manifest", ErrDamaged, header.Name)
	}
	if err != io.EOF {
		return damaged(err)
	}
	_, err = io.Copy(io.Discard, r.content) // age authenticates the last chunk only when it is read
	return damaged(err)
}

// copy copies the next entry, which must be e.
func (r *Reader) copy(to io.Writer, e Entry) error {
	header, err := r.archive.Next()
	if err != nil {
		return damaged(err)
	}
	if header.Name != e.Name || header.Size != e.Bytes || header.Typeflag != tar.TypeReg {
		return fmt.Errorf("%w: %q differs from its manifest", ErrDamaged, header.Name)
	}
	sum := sha256.New()
	if _, err := io.Copy(io.MultiWriter(to, sum), r.archive); err != nil {
		return damaged(err)
	}
	if hex.EncodeToString(sum.Sum(nil)) != e.SHA256 {
		return fmt.Errorf("%w: the checksum of %s differs from the manifest", ErrDamaged, e.Name)
	}
	return nil
}

// damaged wraps an error in ErrDamaged, unless it comes from the file system, as for a full disk.
func damaged(err error) error {
	if _, ofFile := errors.AsType[*fs.PathError](err); err == nil || ofFile {
		return err
	}
	return fmt.Errorf("%w: %w", ErrDamaged, err)
}
