package outbox

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"os"
	"path/filepath"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
)

// Up to release 13, a letter was named by its digest, and the time of its file was its age and its place. Such a letter
// keeps its file and its id, and gets a state file.

// IsOldID reports whether an id is such a digest, and so differs from the id of the message.
func IsOldID(id string) bool {
	digest, err := hex.DecodeString(id)
	return err == nil && len(digest) == sha256.Size
}

// recordOfOld returns the record of a letter in the old form. line is the valid JSON that l has come from.
func recordOfOld(l Letter, line []byte, changed time.Time) Record {
	var old struct {
		Recipient did.ID `json:"recipient"` // in place of "to", for a letter in parts
		Content   string `json:"content"`   // the digest, if the id is another
		Again     bool   `json:"again"`
	}
	json.Unmarshal(line, &old) // a member of another type counts as missing
	r := l.Record
	r.Since, r.Place, r.To, r.Resumes = changed, changed.UnixMicro(), cmp.Or(r.To, old.Recipient), r.Resumes || old.Again
	if l.IsOpen() && !old.Again {
		r.Digest = cmp.Or(old.Content, l.ID)
	}
	if !l.Draft {
		r.Posted = changed
	}
	return r
}

// convert saves the record of a letter in the old form. After a failure, the letter is read as before.
func (s *Slot) convert() {
	if l, err := s.box.read(s.id); err == nil && l.isOld {
		s.sum = l.sum
		s.Update(l.Letter)
	}
}

// ConvertUnsent makes a Held letter of each envelope that send --no-outbox has left in unsent/ up to release 13. Its Digest
// includes the recipient's keys. What cannot be converted now stays for the next call.
func (o Outbox) ConvertUnsent(recipientOf func(envelope []byte) string) {
	folder := filepath.Join(filepath.Dir(string(o)), "unsent")
	files, _ := os.ReadDir(folder)
	for _, f := range files {
		path := filepath.Join(folder, f.Name())
		stat, err := f.Info()
		if err != nil {
			continue
		}
		isRepeatable := IsOldID(f.Name()) && stat.Mode().IsRegular() && stat.Size() < maxFile && time.Since(stat.ModTime()) < day
		if !isRepeatable || o.hold(path, stat.ModTime(), recipientOf) == nil {
			owned.RemoveAll(path)
		}
	}
	os.Remove(folder)
}

func (o Outbox) hold(path string, since time.Time, recipientOf func([]byte) string) error {
	envelope, err := os.ReadFile(path)
	if err != nil || len(envelope) == 0 {
		return err
	}
	id, to := filepath.Base(path), did.ID(recipientOf(envelope))
	slot, err := o.Lock(id)
	if err != nil {
		return err
	}
	defer slot.Unlock()
	return slot.Save(Letter{State: Held, Since: since, Place: since.UnixMicro(), Digest: id, Posted: since, To: to}, envelope)
}
