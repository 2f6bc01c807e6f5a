package inbox

import (
	"crypto/sha256"
	"encoding/hex"
	"os"
	"path/filepath"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/storage/durable"
)

// unsentTTL is how long an envelope waits for another try. After that, the same text is a new message.
const unsentTTL = 24 * time.Hour

// Unsent is the file in which a send without the outbox leaves an envelope that may or may not have reached its
// recipient. Another try with the same bytes cannot show the message twice.
type Unsent string

// Unsent returns the file for the message with this digest. It deletes the files that have expired.
func (in Inbox) Unsent(digest [sha256.Size]byte) Unsent {
	folder := in.path("unsent")
	files, _ := os.ReadDir(folder) // what cannot be read is packed anew
	for _, f := range files {
		if stat, err := f.Info(); err == nil && !f.IsDir() && time.Since(stat.ModTime()) > unsentTTL {
			owned.RemoveAll(filepath.Join(folder, f.Name()))
		}
	}
	return Unsent(filepath.Join(folder, hex.EncodeToString(digest[:])))
}

// Envelope returns the envelope that was kept, or nil.
func (u Unsent) Envelope() []byte {
	envelope, err := os.ReadFile(string(u))
	if err != nil {
		return nil
	}
	return envelope
}

// Keep saves the envelope.
func (u Unsent) Keep(envelope []byte) error {
	if err := owned.MakeFolder(filepath.Dir(string(u))); err != nil {
		return err
	}
	return owned.ReplaceFile(string(u), envelope)
}

// Forget deletes the envelope that was kept.
func (u Unsent) Forget() error { return durable.Remove(string(u)) }
