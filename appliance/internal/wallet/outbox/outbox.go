// Package outbox keeps the letters that send has not delivered yet, and remembers for a while what became of them.
//
// A letter is a file with a line of JSON, and then its envelope. The file is replaced only while no post of it can have
// arrived, and when the letter ends. Each change of state goes into a small file beside it. A letter in parts has a further file with
// their envelopes, and an empty file marks a letter that a newer one has followed. The package neither opens nor sends an envelope.
package outbox

import (
	"time"

	"github.com/holdmail/holdmail/appliance/did"
)

// State says what is to happen to a letter, or what has happened.
type State string

const (
	// Started means that send is at work on the letter or, if nobody has its lock, that send was interrupted.
	Started State = "started"
	// Waiting means that later commands try the letter again.
	Waiting State = "waiting"
	// Held means that only a repeat of its send tries the letter. Lists and warnings leave it out.
	Held State = "held"
	// Sent means that a later command has delivered the letter. Its envelope is gone.
	Sent State = "sent"
	// GivenUp means that the letter was refused or has waited too long. It keeps its envelope and its parts, unless they are of no use.
	GivenUp State = "given up"
)

const (
	// TTL is how long a letter waits before its last try, and how long one that is GivenUp stays listed.
	TTL = 7 * 24 * time.Hour
	// day is how long a letter stays that is Sent or Held, and how long one can be repeated that may have arrived and does not wait.
	day = 24 * time.Hour
	// maxFile is the size limit of a letter's file, in bytes. It is twice the size of the largest message of send.
	maxFile = 64 << 20
)

// Options has the choices of send that decide who learns of a letter in transit. Later tries keep them.
type Options struct {
	Anonymous  bool     `json:"anonymous,omitzero"`
	Private    bool     `json:"private,omitzero"`
	Socks      string   `json:"socks,omitzero"`
	Torsocks   bool     `json:"torsocks,omitzero"` // Socks is the proxy of torsocks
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

// Letter is a message with its delivery state.
type Letter struct {
	ID   string `json:"-"` // also of the message, unless release 13 or an older one has written it
	Size int64  `json:"-"` // of the envelope, and of any parts
	Record

	Keys   [][]byte `json:"keys,omitzero"`   // of the recipient, when the letter was packed
	Draft  bool     `json:"draft,omitzero"`  // it has no shape yet, and is encrypted for Identity
	Upload *Upload  `json:"upload,omitzero"` // nil unless the files go in parts
}

// Record is what can change of a letter while its envelopes stay.
type Record struct {
	State  State     `json:"state"`
	Since  time.Time `json:"since"`           // when it got its state
	Place  int64     `json:"place"`           // in the order of all letters
	Digest string    `json:"digest,omitzero"` // of the content and the parties; "" if no send can repeat the letter
	// Posted is the time of the first post of the message that may have arrived, or zero.
	Posted time.Time `json:"posted,omitzero"`

	Identity did.ID  `json:"identity,omitzero"` // of the sender, if there is one; also for an anonymous letter
	To       did.ID  `json:"to"`
	Name     string  `json:"name,omitzero"` // of the contact
	Options  Options `json:"way"`
	Reason   string  `json:"reason,omitzero"` // why it waits, or was given up
	Brief    string  `json:"brief,omitzero"`  // Reason for a page, if that differs

	// NoFallback means that send has tried the letter without asking the sender's relay to stand in for Tor.
	NoFallback bool `json:"noFallback,omitzero"`
	// NextTry, if it is not zero, is the time before which other commands leave the letter alone.
	NextTry time.Time `json:"nextTry,omitzero"`
	// TooLarge means that a try was refused for the size of the letter, so that it holds up no smaller one.
	TooLarge bool `json:"tooLarge,omitzero"`
	// Resumes means that a letter that is Started waits if its send dies.
	Resumes bool `json:"resumes,omitzero"`
	// Dismissed means that the sender has dismissed the inbox page's warning that the letter is given up.
	Dismissed bool `json:"dismissed,omitzero"`
}

// MayHaveArrived reports whether a relay may have stored the message. Its bytes then never change.
func (r Record) MayHaveArrived() bool { return !r.Posted.IsZero() }

// IsRepeatable reports whether a send with the same digest repeats the letter. It must be the newest to its recipient,
// except for an interrupted upload, which then still arrives last.
func (l Letter) IsRepeatable(isNewest bool) bool {
	switch {
	case l.Size == 0 || l.IsTooLate() || l.IsForgotten():
		return false
	case l.MayHaveArrived():
		isCurrent := l.Unattended().State == Waiting || time.Since(l.Posted).Abs() < day
		return isNewest && isCurrent
	case l.State == GivenUp:
		return false
	}
	isInterruptedUpload := l.Upload != nil && l.State == Started
	return isNewest || isInterruptedUpload || l.Upload.HasBegun()
}

// OutlivesSend reports whether the letter is Started, and waits if its send ends without a result.
func (l Letter) OutlivesSend() bool { return l.State == Started && l.Resumes }

// Unattended returns the letter as it counts once its send has ended.
func (l Letter) Unattended() Letter {
	if l.OutlivesSend() {
		l.State, l.Reason, l.Brief = Waiting, "its send was interrupted", ""
	}
	return l
}

// IsTooLate reports whether an open letter in parts has expired, and gets no last try: its recipient may be about to
// remove the first parts, or only a repeat would have sent it.
func (l Letter) IsTooLate() bool {
	if l.Upload == nil || !l.IsOpen() || !l.IsExpired() {
		return false
	}
	return l.Upload.HasBegun() || l.Unattended().State == Started
}

// IsRevivable reports whether the letter is given up and listed, and still has all that a new try needs.
func (l Letter) IsRevivable() bool { return l.State == GivenUp && l.Size > 0 && !l.IsForgotten() }

// IsOpen reports whether the letter may still be delivered.
func (l Letter) IsOpen() bool { return l.State == Started || l.State == Waiting }

// Until returns when the state of the letter ends.
func (l Letter) Until() time.Time {
	if l.State == Sent || l.State == Held {
		return l.Since.Add(day)
	}
	return l.Since.Add(TTL)
}

// IsExpired reports whether the time of the letter in its state is over.
func (l Letter) IsExpired() bool { return time.Now().After(l.Until()) }

// IsForgotten reports whether the letter has ended, and need not be remembered. An open letter never is: the clock may be wrong.
func (l Letter) IsForgotten() bool { return !l.IsOpen() && l.IsExpired() }
