// Package outbox keeps the letters that send has not delivered yet, and remembers for a while what became of them.
//
// A letter is one file: a line of JSON, and then its envelope. The time of the file is when the letter got its state.
// A letter in parts has a second file, with their envelopes, and an empty file marks a letter that a newer one has followed.
// The package neither opens nor sends an envelope.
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
	"github.com/holdmail/holdmail/storage/durable"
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
	// GivenUp means that the letter was refused or has waited too long. It keeps its envelope and its parts, unless they are of no use.
	GivenUp State = "given up"
)

const (
	// TTL is how long a letter waits before its last try, and how long one that is GivenUp stays listed.
	TTL = 7 * 24 * time.Hour
	// sentTTL is how long a letter that is Sent stays listed.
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
	Draft    bool     `json:"draft,omitzero"`  // the recipient's keys were unknown, so it is encrypted for Identity
	Reason   string   `json:"reason,omitzero"` // why it waits, or was given up

	// NoFallback means that send has tried the letter without asking the sender's relay to stand in for Tor.
	NoFallback bool `json:"noFallback,omitzero"`
	// NextTry, if it is not zero, is the time before which other commands leave the letter alone.
	NextTry time.Time `json:"nextTry,omitzero"`
	// TooLarge means that a try was refused for the size of the letter, so that it holds up no smaller one.
	TooLarge bool `json:"tooLarge,omitzero"`
	// Again means that no command can repeat the letter, because it has an id of its own.
	Again bool `json:"again,omitzero"`
	// Resumes means that a letter that is Started waits if its send dies.
	Resumes bool `json:"resumes,omitzero"`
	// Dismissed means that the sender has dismissed the inbox page's warning that the letter is given up.
	Dismissed bool `json:"dismissed,omitzero"`
	// Content is the id that follows from the content, if the letter has another one because that id was taken.
	Content string `json:"content,omitzero"`
	// MessageID is the id inside a whole envelope that its sender cannot open again. A repeat that goes in parts keeps it.
	MessageID string `json:"messageID,omitzero"`
	// Whole is nil unless the envelope has files inside, which a later try can move into parts.
	Whole *Whole `json:"whole,omitzero"`
	// Upload is nil unless the files go in parts.
	Upload *Upload `json:"upload,omitzero"`
}

// Whole describes an envelope that its sender can open again.
type Whole struct {
	Bytes int64  `json:"bytes"` // of the text and the files
	Key   []byte `json:"key"`   // of the content, encrypted for the sender's identity
}

// stored is a Letter in its file. A letter in parts has its recipient in another member than "to". Releases that would
// send it without its parts then take it for damaged.
type stored struct {
	Letter
	Recipient did.ID `json:"recipient,omitzero"`
}

// OutlivesSend reports whether the letter is Started, and waits if its send ends without a result.
func (l Letter) OutlivesSend() bool { return l.State == Started && (l.Again || l.Resumes) }

// Unattended returns the letter as it counts once its send has ended.
func (l Letter) Unattended() Letter {
	if l.OutlivesSend() {
		l.State, l.Reason = Waiting, "its send was interrupted"
	}
	return l
}

// IsViable reports whether the letter is open, and not too late.
func (l Letter) IsViable() bool { return l.IsOpen() && !l.IsTooLate() }

// IsTooLate reports whether an open letter in parts has expired, and gets no last try: its recipient may be about to
// remove the first parts, or only a repeat would have sent it.
func (l Letter) IsTooLate() bool {
	if l.Upload == nil || !l.IsOpen() || !l.IsExpired() {
		return false
	}
	return len(l.Upload.Progress) > 0 || l.Unattended().State == Started
}

// IsRevivable reports whether the letter is given up and listed, and still has all that a new try needs.
func (l Letter) IsRevivable() bool { return l.State == GivenUp && l.Size > 0 && !l.IsForgotten() }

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
		id := f.Name()
		for _, suffix := range []string{lockSuffix, partsSuffix, followedSuffix} {
			id = strings.TrimSuffix(id, suffix)
		}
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
	s := stored{ID: id, Since: stat.ModTime(), Size: stat.Size() - int64(len(line))}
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
