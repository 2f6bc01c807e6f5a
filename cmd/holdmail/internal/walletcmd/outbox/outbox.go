// Package outbox keeps the letters that send has not delivered yet, and remembers for a while what became of them.
//
// A letter is one file: a line of JSON, and then its envelope. The time of the file is when the letter got its state.
// A letter in parts has a second file, with their envelopes. The package neither opens nor sends an envelope.
package outbox

import (
	"bufio"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/durable"
)

// State says what is to happen to a letter, or what has happened.
type State string

const (
	// Started means that send is at work on the letter or, if nobody has its lock, that send was interrupted.
	Started State = "started"
	// Waiting means that later commands try the letter again.
	Waiting State = "waiting"
	// Sent means that a later command has delivered the letter. Its envelope is gone.
	Sent State = "sent"
	// GivenUp means that the letter was refused or has waited too long. Its envelope is gone.
	GivenUp State = "given up"
)

const (
	// TTL is how long a letter waits before its last try, and how long one that is GivenUp stays listed.
	TTL = 7 * 24 * time.Hour
	// sentTTL is how long the same text counts as a repeat of a letter that is Sent.
	sentTTL = 24 * time.Hour
	// maxFile is the size limit of a letter's file, in bytes. It is twice the size of the largest message of send.
	maxFile = 64 << 20
)

// Options has the choices of send that decide who learns of a letter in transit. Later tries keep them.
type Options struct {
	Anonymous  bool     `json:"anonymous,omitzero"`
	Private    bool     `json:"private,omitzero"`
	Socks      string   `json:"socks,omitzero"`
	Torsocks   bool     `json:"torsocks,omitzero"` // Socks is the proxy of torsocks, which older releases take for a --socks
	Via        string   `json:"via,omitzero"`
	Gatekeeper string   `json:"gatekeeper,omitzero"`
	Proxied    bool     `json:"proxied,omitzero"`   // HTTPS_PROXY was set; its URL may contain a password
	OnlyOnion  bool     `json:"onlyOnion,omitzero"` // the sender has no other outside address, and has not allowed direct calls
	Own        []string `json:"own,omitzero"`       // the sender's relays
	Labels
}

// Labels are what the recipient's delivery policy can act on. They are not encrypted.
type Labels struct {
	Tag     string `json:"tag,omitzero"`
	Persona string `json:"persona,omitzero"` // it replaces any in the URLs of the recipient's relays
}

// Letter describes an envelope in an Outbox.
type Letter struct {
	ID    string    `json:"-"`
	Since time.Time `json:"-"` // when it got its state
	Size  int64     `json:"-"` // of the envelope, and of any parts

	State    State    `json:"state"`
	Identity did.ID   `json:"identity,omitzero"` // of the sender, if there is one; also for an anonymous letter
	To       did.ID   `json:"to,omitzero"`
	Name     string   `json:"name,omitzero"` // of the contact
	Options  Options  `json:"way"`
	Keys     [][]byte `json:"keys,omitzero"`   // of the recipient, when the letter was packed
	Draft    bool     `json:"draft,omitzero"`  // the recipient's keys or limits were unknown, so it is encrypted for Identity
	Reason   string   `json:"reason,omitzero"` // why it waits, or was given up

	// NoFallback means that send has tried the letter without asking the sender's relay to stand in for Tor.
	NoFallback bool `json:"noFallback,omitzero"`
	// NextTry, if it is not zero, is the time before which other commands leave the letter alone.
	NextTry time.Time `json:"nextTry,omitzero"`
	// TooLarge means that a try was refused for the size of the letter, so that it holds up no smaller one. A Draft then
	// waits for room for its parts.
	TooLarge bool `json:"tooLarge,omitzero"`
	// Resealed means that a Draft was posted whole, and got an error page that may be a proxy's.
	Resealed bool `json:"resealed,omitzero"`
	// Again means that no command can repeat the letter, because it has an id of its own.
	Again bool `json:"again,omitzero"`
	// Superseded means that a new message to the recipient has followed a letter that is Sent.
	Superseded bool `json:"superseded,omitzero"`
	// Upload is nil unless the letter is open, and its files go in parts.
	Upload *Upload `json:"upload,omitzero"`
}

// stored is a Letter in its file. A letter in parts has its recipient in another member than "to". Releases that would
// send it without its parts then take it for damaged.
type stored struct {
	Letter
	Recipient did.ID `json:"recipient,omitzero"`
}

// Unattended returns the letter as it counts once its send has ended. An interrupted letter waits if no command can repeat it.
func (l Letter) Unattended() Letter {
	if l.State == Started && l.Again {
		l.State, l.Reason = Waiting, "its send was interrupted"
	}
	return l
}

// IsRepeatable reports whether the same text counts as a repeat of the letter.
func (l Letter) IsRepeatable() bool {
	return l.State != GivenUp && !l.Superseded && !l.IsForgotten() && !l.IsTooLate()
}

// IsTooLate reports whether the letter is in parts, and has expired. It gets no last try, because its recipient may have
// removed the first parts.
func (l Letter) IsTooLate() bool { return l.Upload != nil && l.IsExpired() }

// IsOpen reports whether the letter may still be delivered.
func (l Letter) IsOpen() bool { return l.State == Started || l.State == Waiting }

// Until returns when the state of the letter ends.
func (l Letter) Until() time.Time {
	if l.State == Sent {
		return l.Since.Add(sentTTL)
	}
	return l.Since.Add(TTL)
}

// IsExpired reports whether the time of the letter in its state is over.
func (l Letter) IsExpired() bool { return time.Now().After(l.Until()) }

// IsForgotten reports whether the letter has ended, and need not be remembered. An open letter never is: the clock may be wrong.
func (l Letter) IsForgotten() bool { return !l.IsOpen() && l.IsExpired() }

// Outbox is the path of a folder with letters. Several processes may use it at the same time.
type Outbox string

// In returns the Outbox in the folder with the mail of an identity.
func In(mail string) Outbox { return Outbox(filepath.Join(mail, "outbox")) }

// ID returns the id of the letter with this digest.
func ID(digest [sha256.Size]byte) string { return hex.EncodeToString(digest[:]) }

// IDs returns the ids of the letters, and of those that a killed command has not finished saving.
func (o Outbox) IDs() (ids []string, err error) {
	files, err := os.ReadDir(string(o))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, f := range files {
		id := strings.TrimSuffix(strings.TrimSuffix(f.Name(), lockSuffix), partsSuffix)
		if digest, err := hex.DecodeString(id); err == nil && len(digest) == sha256.Size {
			ids = append(ids, id)
		}
	}
	return slices.Compact(ids), err
}

// Letter returns a letter without its envelope, and takes no lock. The error is fs.ErrNotExist if there is none.
func (o Outbox) Letter(id string) (Letter, error) {
	f, err := durable.OpenFile(o.path(id), os.O_RDONLY, 0)
	if err != nil {
		return Letter{}, err
	}
	defer f.Close()
	stat, err := f.Stat()
	if err != nil {
		return Letter{}, err
	}
	if err := CheckSize(f.Name(), stat.Size()); err != nil {
		return Letter{}, err
	}
	line, err := bufio.NewReader(f).ReadBytes('\n')
	s := stored{Letter: Letter{ID: id, Since: stat.ModTime(), Size: stat.Size() - int64(len(line))}}
	if err := cmp.Or(err, json.Unmarshal(line, &s)); err != nil {
		return Letter{}, fmt.Errorf("%s is damaged: %w", f.Name(), err)
	}
	l := s.Letter
	isWhole := l.IsOpen() && l.Size > 0 || l.State == Sent || l.State == GivenUp
	if l.Upload != nil {
		l.To, l.Size, isWhole = s.Recipient, l.Size+l.Upload.Size(), isWhole && l.Upload.isValid()
	}
	if !isWhole || l.To == "" {
		return Letter{}, fmt.Errorf("%s is damaged, or from a later release", f.Name())
	}
	return l, nil
}

// CheckSize returns an error if a file of this size, in bytes, is too large to be read as a letter.
func CheckSize(path string, size int64) error {
	if size > maxFile {
		return fmt.Errorf("%s is too large for a letter: it has %d bytes, and the limit is 64 MiB", path, size)
	}
	return nil
}

// File returns the path of the file that has a letter.
func (o Outbox) File(id string) string { return o.path(id) }

func (o Outbox) path(name string) string { return filepath.Join(string(o), name) }
