package wholebackup

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"filippo.io/age"
)

// Write writes a backup that the owner of each public key can open. Without keys it is a plain tar file. Write fills in
// the format and the entries of the manifest. The database is nil if there is none.
func Write(to io.Writer, m Manifest, files Files, database io.ReadSeeker, keys []PublicKey) error {
	contents := map[string]io.ReadSeeker{}
	names := slices.Sorted(maps.Keys(files))
	for _, name := range names {
		contents[name] = bytes.NewReader(files[name])
	}
	if database != nil {
		names, contents[Database] = append(names, Database), database
	}
	m.Format, m.Entries = format, nil
	for _, name := range names {
		e, err := measure(name, contents[name])
		if err != nil {
			return err
		}
		m.Entries = append(m.Entries, e)
	}
	if err := m.validate(); err != nil {
		return fmt.Errorf("the backup could not be restored: %w", err)
	}
	if len(keys) == 0 {
		return writeTar(to, m, contents)
	}
	sealed, err := encrypt(to, keys)
	if err != nil {
		return err
	}
	if err := writeTar(sealed, m, contents); err != nil {
		return err
	}
	return sealed.Close()
}

func encrypt(to io.Writer, keys []PublicKey) (io.WriteCloser, error) {
	var recipients []age.Recipient
	for _, key := range keys {
		r, err := key.recipient()
		if err != nil {
			return nil, err
		}
		recipients = append(recipients, r)
	}
	return age.Encrypt(to, recipients...)
}

// measure returns the size and checksum of an entry, and rewinds it. The manifest comes first in the archive, so every
// entry is read twice.
func measure(name string, content io.ReadSeeker) (Entry, error) {
	sum := sha256.New()
	n, err := io.Copy(sum, content)
	if err == nil {
		_, err = content.Seek(0, io.SeekStart)
	}
	return Entry{name, n, hex.EncodeToString(sum.Sum(nil))}, err
}

func writeTar(to io.Writer, m Manifest, contents map[string]io.ReadSeeker) error {
	manifest, err := json.MarshalIndent(m, "", "  ")
	if err != nil {
		return err
	}
	if len(manifest) >= maxManifest {
		return fmt.Errorf("the backup could not be restored: it has too many files (%d)", len(m.Entries))
	}
	manifest = append(manifest, '\n')
	contents[manifestName] = bytes.NewReader(manifest)
	archive := tar.NewWriter(to)
	for _, e := range slices.Insert(m.Entries, 0, Entry{Name: manifestName, Bytes: int64(len(manifest))}) {
		header := &tar.Header{Typeflag: tar.TypeReg, Name: e.Name, Size: e.Bytes, Mode: 0o600, ModTime: m.Time.Truncate(time.Second)}
		if err := archive.WriteHeader(header); err != nil {
			return err
		}
		if _, err := io.Copy(archive, contents[e.Name]); err != nil {
			return err
		}
	}
	return archive.Close()
}
