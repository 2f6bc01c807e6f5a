package inbox

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"os"
	"time"

	"github.com/holdmail/holdmail/appliance/did"

	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/appliance/status"
)

// lossesFolder has a file for each mailbox at which mail was lost, so that relays need no common lock.
const lossesFolder = "losses"

// leftFolder has a file for each mailbox in which this computer has left parts.
const leftFolder = "left"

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

// Left is what this computer has left in one mailbox. Losing it only repeats downloads.
type Left struct {
	Parts []LeftPart `json:"parts"` // in the order of the relay
}

// IDs returns the id of each part.
func (l Left) IDs() (ids []string) {
	for _, p := range l.Parts {
		ids = append(ids, p.ID)
	}
	return ids
}

// LeftPart is a part that this computer has downloaded, and has not removed from the relay. The inbox may lack it.
type LeftPart struct {
	ID       string    `json:"id"`
	RelayID  string    `json:"relayId"`
	Bytes    int64     `json:"bytes"`
	Received time.Time `json:"received"` // by the relay's clock
	Fetched  time.Time `json:"fetched"`

	// These are set for a stranger's message that waits for room on the disk.
	IsDeclined bool   `json:"declined,omitempty"`
	Sender     string `json:"sender,omitempty"` // from SenderKey; it may be only claimed
	IsProved   bool   `json:"proved,omitempty"`
}

// SenderKey stands for a DID in little room.
func SenderKey(id did.ID) string { return keyOf(string(id.Canonical())) }

// Left returns what KeepLeft has saved for a mailbox, which may have any name. A damaged file counts as missing.
func (m Mailboxes) Left(mailbox string) (left Left) {
	text, err := os.ReadFile(m.file(leftFolder, mailbox))
	if err != nil || json.Unmarshal(text, &left) != nil {
		return Left{}
	}
	return left
}

// KeepLeft saves what is left in a mailbox. Without parts, it saves nothing.
func (m Mailboxes) KeepLeft(mailbox string, left Left) error {
	if len(left.Parts) == 0 {
		return owned.RemoveAll(m.file(leftFolder, mailbox))
	}
	return keepForMailbox(m, leftFolder, mailbox, left)
}
