// Package wholebackup writes and reads whole backups: a tar file, encrypted in the age format as a rule. The first entry is a
// manifest with the size and the SHA-256 of all others, and the database is the last.
//
// Encryption does not prove who made a backup, because the public key suffices for that. The package checks that a
// backup is complete and that its names are harmless. It does not know what the entries mean.
package wholebackup

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"
	"unicode"
)

const (
	// Database is the name of the only entry that may be large.
	Database = "holdmail.db"

	manifestName = "manifest.json"
	format       = 1

	// MaxBytes limits the size of all other entries together, because they are kept in memory.
	MaxBytes = 64 << 20
	// maxManifest limits the size of the manifest, and with it the number of entries.
	maxManifest = 1 << 20
)

// Manifest describes a backup.
type Manifest struct {
	Format       int       `json:"format"`
	Installation string    `json:"installation"` // id of the relay on its machine
	Host         string    `json:"host"`         // name of that machine
	Time         time.Time `json:"time"`         // according to its clock, which may be wrong
	Version      string    `json:"version"`      // of holdmail
	Messages     int64     `json:"messages"`
	Onion        string    `json:"onion,omitempty"` // onion name whose key is in the backup

	// Number is the number in the backup's name, or else the last one before it. It is nil if that is unknown.
	Number *int `json:"number,omitempty"`

	DataFolder string `json:"dataFolder"`
	DataDisk   string `json:"dataDisk"` // where the disk of DataFolder was mounted
	DataID     string `json:"dataId"`   // recognises that folder on another machine

	Paths           map[string]string `json:"paths,omitempty"`   // of the files that settings name, by variable
	Omitted         []string          `json:"omitted,omitempty"` // variables that are left out as secrets
	PrivateSettings bool              `json:"privateSettings"`   // not every user could read the settings file

	Entries []Entry   `json:"entries"`
	Missing []Missing `json:"missing"`
}

// Entry describes a file in a backup.
type Entry struct {
	Name   string `json:"name"`
	Bytes  int64  `json:"bytes"`
	SHA256 string `json:"sha256"`
}

// Missing is a part of a relay that a backup lacks.
type Missing struct {
	What string `json:"what"`
	Why  string `json:"why"`
}

// Files are the contents of the small entries, by name.
type Files map[string][]byte

// HasDatabase reports whether the backup has mail.
func (m Manifest) HasDatabase() bool {
	return len(m.Entries) > 0 && m.Entries[len(m.Entries)-1].Name == Database
}

// LastNumber returns Number, or 0 if that is unknown.
func (m Manifest) LastNumber() int {
	if m.Number == nil {
		return 0
	}
	return *m.Number
}

// MayFollow reports whether anything suggests that a backup is newer than another: a later time, a higher number, or
// another installation, whose numbers and clock do not compare.
func (m Manifest) MayFollow(other Manifest) bool {
	return m.Time.After(other.Time) || m.LastNumber() > other.LastNumber() || m.Installation != other.Installation
}

// validate returns an error if the entries cannot be read safely.
func (m Manifest) validate() error {
	if m.Format > format {
		return fmt.Errorf("it was made by a newer version of holdmail (%s): install that version", m.Version)
	}
	if m.Format != format {
		return errors.New("its manifest was not written by holdmail")
	}
	seen, left := map[string]bool{manifestName: true}, int64(MaxBytes)
	for i, e := range m.Entries {
		if !ValidName(e.Name) || seen[e.Name] || e.Bytes < 0 || e.Name == Database && i < len(m.Entries)-1 {
			return fmt.Errorf("it has an entry that holdmail never writes: %q", e.Name)
		}
		seen[e.Name] = true
		if e.Name == Database {
			break
		}
		left -= e.Bytes
		if left < 0 {
			return fmt.Errorf("its files exceed %d MiB, not counting the database", MaxBytes>>20)
		}
	}
	return nil
}

// ValidName reports whether a name is safe for an entry: a relative path that stays inside its folder.
func ValidName(name string) bool {
	return fs.ValidPath(name) && name != "." && len(name) <= 1024 && !strings.ContainsFunc(name, unicode.IsControl)
}
