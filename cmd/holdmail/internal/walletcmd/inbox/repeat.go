package inbox

import (
	"os"
	"strings"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/didcrypt"
)

// hasOriginalOf reports whether an envelope repeats the message of another that the inbox has, or has shown.
func (s *Store) hasOriginalOf(envelope string) bool {
	digest, ok := didcrypt.Repeats(strings.NewReader(envelope))
	if !ok {
		return false
	}
	id := idOfDigest(digest)
	if s.shown.has(id) || s.added[id] {
		return true
	}
	_, err := os.Lstat(s.inbox.path(newFolder, id))
	s.unsure = s.unsure || err == nil // another process may not have synced its name yet
	return err == nil
}
