// Package sent keeps a sender's encrypted copies of letters, and remembers who was told of a new address.
//
// A copy is one file. Its name has a hash of both parties, its time and its last state, so that a list opens no file.
// While the outbox has the letter, and so knows its state, the copy is in pending/, and its name also has the letter's id.
//
// The package sends nothing, and knows no contacts.
package sent

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
)

// State says what has become of a letter.
type State string

const (
	// Sent means that the recipient's relay has taken the letter.
	Sent State = "sent"
	// Sending means that a send is at work on the letter, or that a command uploads its parts.
	Sending State = "sending"
	// Waiting means that the outbox tries the letter again.
	Waiting State = "waiting"
	// Expired means that the letter has waited for seven days, and gets one more try.
	Expired State = "expired"
	// Interrupted means that the letter goes only if its command is repeated. It may have arrived.
	Interrupted State = "interrupted"
	// Refused means that the first try has failed for a reason that does not pass. The letter has not arrived.
	Refused State = "refused"
	// NotSent means that the first try has failed, and that the letter has neither arrived nor gone into the outbox.
	NotSent State = "not sent"
	// GivenUp means that the outbox has ended its tries. The letter may have arrived.
	GivenUp State = "given up"
	// Cancelled means that the sender has removed the letter from the outbox.
	Cancelled State = "cancelled"
	// Unknown means that the letter has left the outbox without a record. It may have arrived.
	Unknown State = "unknown"
)

// IsOpen reports whether a letter in this state may still be delivered.
func (s State) IsOpen() bool { return s == Sending || s == Waiting || s == Expired || s == Interrupted }

// Folder is the path of a folder with copies. Several processes may use it at the same time.
type Folder string

// In returns the Folder in the folder with the mail of an identity.
func In(mail string) Folder { return Folder(filepath.Join(mail, "sent")) }

// Beside returns the Folder for the letters of an outbox.
func Beside(box outbox.Outbox) Folder { return In(filepath.Dir(string(box))) }

func (f Folder) pending() string { return filepath.Join(string(f), "pending") }

func (f Folder) outbox() outbox.Outbox { return outbox.In(filepath.Dir(string(f))) }

// Folders returns the folders in which a name changes when a copy is added or gets another state.
func (f Folder) Folders() []string { return []string{string(f), f.pending(), string(f.outbox())} }

// Entry is a copy that is not opened.
type Entry struct {
	Name    string // stays the same when the state changes
	Path    string // the file is renamed when the state changes
	To      did.ID
	Written time.Time
	State   State
	Reason  string // for the state, as long as the outbox has it; it may quote a relay
	Letter  string // the id in the outbox, or ""
	// Upload is nil unless the letter is open, and in parts.
	Upload *outbox.Upload

	sealed []byte // the content of a pending copy, which another command may rename at any time
}

// List returns the copies of the letters from one DID to any of the others, oldest first. It decrypts nothing.
func (f Folder) List(from did.ID, to ...did.ID) ([]Entry, error) {
	recipients := make(map[string]did.ID, len(to))
	for _, id := range to {
		recipients[pairOf(from, id)] = id
	}
	// A copy moves from pending/ to the folder, so this order finds it at least once.
	found, err := f.listPending(recipients)
	if err != nil {
		return nil, err
	}
	ended, err := namesIn(string(f))
	if err != nil {
		return nil, err
	}
	for _, n := range ended {
		if id, ok := recipients[n.pair]; ok {
			found = append(found, n.entry(string(f), id))
		}
	}
	slices.Reverse(found) // the later state of a copy comes first, and stays
	slices.SortStableFunc(found, func(a, b Entry) int { return cmp.Or(a.Written.Compare(b.Written), cmp.Compare(a.Name, b.Name)) })
	return slices.CompactFunc(found, func(a, b Entry) bool { return a.Name == b.Name }), nil
}

// listPending returns the pending copies for recipients, with the states that the outbox has for them.
func (f Folder) listPending(recipients map[string]did.ID) (found []Entry, err error) {
	const maxLooks = 3
	for range maxLooks {
		names, err := namesIn(f.pending())
		if err != nil {
			return nil, err
		}
		isComplete := true
		for _, n := range names {
			id, ok := recipients[n.pair]
			if !ok {
				continue
			}
			e := n.entry(f.pending(), id)
			var l outbox.Letter
			e.State, l = n.stateIn(f.outbox())
			e.Reason = l.Reason
			if l.IsOpen() {
				e.Upload = l.Upload
			}
			// Open reports any other error.
			if e.sealed, err = readFile(e.Path); errors.Is(err, fs.ErrNotExist) {
				isComplete = false
				continue
			}
			found = append(found, e)
		}
		if isComplete {
			break
		}
	}
	return found, nil
}

// StateOfRecent returns the state of the message with this id if it is among the newest copies, and otherwise Unknown.
func (f Folder) StateOfRecent(id string, secrets []didcrypt.Secret) State {
	const maxOpened = 100
	names, _ := f.names() // the state is then unknown
	slices.SortFunc(names, func(a, b name) int { return b.written.Compare(a.written) })
	for _, n := range names[:min(len(names), maxOpened)] {
		if c, _ := (Entry{Path: f.pathOf(n)}).Open(secrets); c.ID != "" && c.ID == id {
			return f.stateOf(n)
		}
	}
	return Unknown
}

// names returns the copies of all senders.
func (f Folder) names() ([]name, error) {
	pending, errPending := namesIn(f.pending())
	ended, errEnded := namesIn(string(f))
	return append(pending, ended...), cmp.Or(errPending, errEnded)
}

// stateOf returns the state of a copy, which may be pending.
func (f Folder) stateOf(n name) State {
	if n.letter == "" {
		return n.state
	}
	state, _ := n.stateIn(f.outbox())
	return state
}

// name is the name of a copy's file.
type name struct {
	pair    string
	written time.Time
	state   State  // Unknown until the letter ends
	letter  string // the id in the outbox, or ""
}

// pairOf returns a hash of a sender and a recipient. Identities may share a mail folder through --mail.
func pairOf(from, to did.ID) string {
	sum := sha256.Sum256([]byte(from.Canonical() + " " + to.Canonical()))
	return hex.EncodeToString(sum[:12])
}

func (n name) stem() string { return fmt.Sprintf("%s-%d", n.pair, max(0, n.written.UnixMicro())) }

func (n name) String() string {
	text := n.stem() + "-" + strings.ReplaceAll(string(n.state), " ", "_")
	if n.letter != "" {
		text += "-" + n.letter
	}
	return text
}

func parseName(text string) (n name, ok bool) {
	parts := strings.SplitN(text, "-", 4)
	if len(parts) < 3 {
		return name{}, false
	}
	micros, err := strconv.ParseInt(parts[1], 10, 64)
	n = name{pair: parts[0], written: time.UnixMicro(micros), state: State(strings.ReplaceAll(parts[2], "_", " "))}
	if len(parts) == 4 {
		n.letter = parts[3]
	}
	isStored := slices.Contains([]State{Sent, Refused, NotSent, GivenUp, Cancelled, Unknown}, n.state)
	return n, err == nil && isStored && n.String() == text
}

// namesIn returns the copies in a folder, which may be missing. It ignores files with other names.
func namesIn(folder string) (names []name, err error) {
	files, err := os.ReadDir(folder)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, file := range files {
		if n, ok := parseName(file.Name()); ok && file.Type().IsRegular() {
			names = append(names, n)
		}
	}
	return names, err
}

func (n name) entry(folder string, to did.ID) Entry {
	return Entry{Name: n.stem(), Path: filepath.Join(folder, n.String()), To: to, Written: n.written, State: n.state, Letter: n.letter}
}

// stateIn returns the state of a pending copy, and any letter that explains it.
func (n name) stateIn(box outbox.Outbox) (State, outbox.Letter) {
	l, err := box.Letter(n.letter)
	switch {
	case err != nil:
		return n.state, outbox.Letter{}
	case box.IsSending(l):
		l.Reason, l.Brief = "", ""
		return Sending, l
	}
	return StateOf(l), l
}

// StateOf returns the state of a letter in the outbox, if no command is at work on it. It is Unknown for the zero Letter.
func StateOf(l outbox.Letter) State {
	if l.IsTooLate() {
		return GivenUp
	}
	switch l.Unattended().State {
	case outbox.Started:
		return Interrupted
	case outbox.Waiting:
		if l.IsExpired() {
			return Expired
		}
		return Waiting
	case outbox.Sent:
		return Sent
	case outbox.GivenUp:
		return GivenUp
	}
	return Unknown
}
