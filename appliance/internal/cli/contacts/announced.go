package contacts

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
)

// announcement is the latest new address that a DID has signed. Each has its own file, so that read needs no lock.
type announcement struct {
	next     did.ID
	arrived  time.Time
	declined bool // each message from next may announce it again
}

// declinedMark follows the DID and the time in the file of a declined announcement.
const declinedMark = " declined"

func announcedFile(contactsFile string, id did.ID) string {
	return filepath.Join(contactsFile+".announced", fmt.Sprintf("%.16x", sha256.Sum256([]byte(id.Canonical()))))
}

// Announced returns the new DID that a contact of the file at path has announced, if the user has not decided on it.
func Announced(path string, c Contact) (did.ID, bool) {
	a, ok := readAnnouncement(announcedFile(path, c.DID))
	return a.next, ok && !a.declined
}

// Announce remembers a verified announcement of a contact, unless a later one has arrived.
func Announce(path string, c Contact, next did.ID, arrived time.Time) error {
	file := announcedFile(path, c.DID)
	known, ok := readAnnouncement(file)
	if ok && !arrived.After(known.arrived) {
		return nil
	}
	return announcement{next, arrived, ok && known.declined && isSame(known.next, next)}.write(file)
}

// decline ends the announcement of a contact, if it has one.
func decline(path string, c Contact) error {
	file := announcedFile(path, c.DID)
	if a, ok := readAnnouncement(file); ok {
		return announcement{a.next, a.arrived, true}.write(file)
	}
	return nil
}

// forgetAnnouncements removes the announcements of those DIDs of a list that the file at path no longer has.
func forgetAnnouncements(path string, before List) {
	after, err := readAll(path)
	for _, c := range before {
		if file := announcedFile(path, c.DID); err == nil && paths.IsTaken(file) {
			if _, stays := after.Of(c.DID); !stays {
				owned.RemoveAll(file) // one that belongs to no contact has no effect
			}
		}
	}
}

// readAnnouncement reports false if the file is missing or damaged.
func readAnnouncement(file string) (announcement, bool) {
	text, _ := os.ReadFile(file)
	id, date, _ := strings.Cut(strings.TrimSpace(string(text)), " ")
	date, declined := strings.CutSuffix(date, declinedMark)
	next, err := did.Parse(id)
	arrived, dateErr := time.Parse(time.RFC3339Nano, date)
	return announcement{next, arrived, declined}, err == nil && dateErr == nil
}

func (a announcement) write(file string) error {
	if err := owned.MakeFolder(filepath.Dir(file)); err != nil {
		return err
	}
	date := a.arrived.UTC().Format(time.RFC3339Nano)
	if a.declined {
		date += declinedMark
	}
	return owned.ReplaceFile(file, fmt.Appendln(nil, a.next, date))
}
