package inbox

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"os"

	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/appliance/status"
)

// lossesFolder has a file for each mailbox at which mail was lost, so that relays need no common lock.
const lossesFolder = "losses"

// Mailboxes keeps what this computer knows of each mailbox at a relay.
type Mailboxes struct{ in Inbox }

// Mailboxes returns the notes on the mailboxes from which the inbox is filled.
func (in Inbox) Mailboxes() Mailboxes { return Mailboxes{in} }

// ShownLosses returns what KeepShownLosses has saved for a mailbox, which may have any name. If the file is missing or
// damaged, no losses count as shown.
func (m Mailboxes) ShownLosses(mailbox string) (shown status.Losses) {
	text, err := os.ReadFile(m.file(lossesFolder, mailbox))
	if err != nil || json.Unmarshal(text, &shown) != nil || shown.Expired.Count < 0 || shown.Refused.Count < 0 {
		return status.Losses{}
	}
	return shown
}

// KeepShownLosses saves the counts of a mailbox that the user has seen.
func (m Mailboxes) KeepShownLosses(mailbox string, shown status.Losses) error {
	return keepForMailbox(m, lossesFolder, mailbox, shown)
}

func keepForMailbox[T status.Losses | Left](m Mailboxes, folder, mailbox string, value T) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	if err := owned.MakeFolder(m.in.path(folder)); err != nil {
		return err
	}
	return owned.ReplaceFile(m.file(folder, mailbox), text)
}

func (m Mailboxes) file(folder, mailbox string) string {
	sum := sha256.Sum256([]byte(mailbox))
	return m.in.path(folder, hex.EncodeToString(sum[:16]))
}
