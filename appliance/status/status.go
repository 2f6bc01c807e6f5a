// Package status defines the figures that a relay reports about itself.
//
// The assembly fills the figures in when somebody asks for them. The package does not know where they
// come from, nor what reads them. They contain no DID, except in Problem.Owners.
//
// This package is a part of the program holdmail. To run a relay, begin with
// [github.com/holdmail/holdmail/appliance].
//
// The room status may import: outgoing, storage, base.
package status

import (
	"cmp"
	"fmt"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
	"github.com/holdmail/holdmail/storage/durable"
)

// Snapshot is the state of a relay at one moment. A nil pointer means that the relay does not have
// that part, or cannot measure it.
type Snapshot struct {
	Time          time.Time `json:"time"` // the time on the relay's machine
	Version       string    `json:"version"`
	UptimeSeconds int64     `json:"uptimeSeconds"`
	// Installation decides which commands the advice about this relay names.
	Installation Installation `json:"installation,omitempty"`
	// Instance is a random name of this run, by which GET /health tells the relay from others. An older relay has none.
	Instance string `json:"instance,omitempty"`
	// Replaced is the path of the relay's program if another one has been installed there since the
	// relay started.
	Replaced string `json:"replaced,omitempty"`

	// Problems are in the order in which to act on them, without what is dismissed. They are nil from an older relay.
	Problems []Problem `json:"problems"`

	Address   string    `json:"address"`            // where the relay listens
	Endpoint  string    `json:"endpoint,omitempty"` // URL for DID documents
	Addresses []Address `json:"addresses"`          // those that accept senders, the endpoint first
	Access    *Access   `json:"access,omitempty"`   // nil if the relay is too old to report it
	// UntrustedProxies has the first few peers on private addresses whose forwarding headers were ignored.
	UntrustedProxies []string `json:"untrustedProxies,omitempty"`

	Store       Store        `json:"store"`
	Webhooks    *Webhooks    `json:"webhooks,omitempty"`
	OpenPayload *OpenPayload `json:"openPayload,omitempty"` // nil if it is off
	Written     *Written     `json:"written,omitempty"`
	Backup      *Backup      `json:"backup,omitempty"`     // the last one; nil if there has been none
	BackupUnit  *BackupUnit  `json:"backupUnit,omitempty"` // nil if it is not in use
	// BackupResults has each kind of backup that has been tried.
	BackupResults []BackupResult `json:"backupResults,omitempty"`
	// UnsavedOnion is the relay's onion name if its key is in no backup.
	UnsavedOnion string `json:"unsavedOnion,omitempty"`

	Losses *AllLosses `json:"losses,omitempty"` // nil if the relay is too old to report them
	// Dismissed has the problems that the operator has dismissed, as doctor.Dismissed does.
	Dismissed map[string]time.Time `json:"dismissed,omitempty"`

	LeftBehind []LeftBehind `json:"leftBehind,omitempty"`
	// Risks has the places of the relay that may not outlast a reboot, its container or a failure of Redis.
	Risks []durable.Risk `json:"risks,omitempty"`

	ClockSynced   bool            `json:"clockSynced"`
	Resolvers     []string        `json:"resolvers"` // their names, in the order in which they are asked
	Gatekeeper    *Gatekeeper     `json:"gatekeeper,omitempty"`
	Node          *Gatekeeper     `json:"node,omitempty"` // the server that gets the calls of Archon wallets
	Tor           *Tor            `json:"tor,omitempty"`
	Certificates  []Certificate   `json:"certificates,omitempty"`
	Notifications []Notifications `json:"notifications,omitempty"`
	Alerts        *Alerts         `json:"alerts,omitempty"` // nil if the relay has neither URL

	History     History       `json:"history"`           // the traffic of the last week
	Refusals    []Refusal     `json:"refusals"`          // those of the last hour, but none from before the start; the most frequent first
	DeadLetters []DeadLetters `json:"deadLetters"`       // one entry for each reason
	Targets     []Target      `json:"targets,omitempty"` // the targets of delivery policies, the worst first
}

// OpenPayload is what a relay keeps for the clients of OpenPayload.
type OpenPayload struct {
	DIDs        int64  `json:"dids"` // personas and deleted DIDs count as fractions of one
	MaxDIDs     int64  `json:"maxDids"`
	Bytes       int64  `json:"bytes"`
	MaxBytes    int64  `json:"maxBytes"`
	StagedBytes int64  `json:"stagedBytes"` // the size of the incomplete sets of chunks
	Problem     string `json:"problem,omitempty"`
}

// Summary returns the figures or the problem in one line.
func (o OpenPayload) Summary() string {
	return cmp.Or(o.Problem, fmt.Sprintf("%d of %d DIDs, %s of %s, %s in incomplete sets", o.DIDs, o.MaxDIDs, spelling.SizeText(o.Bytes), spelling.SizeText(o.MaxBytes), spelling.SizeText(o.StagedBytes)))
}

// Webhooks are the deliveries that wait for a home computer, or for all of them.
type Webhooks struct {
	Key           string     `json:"key,omitempty"` // names the home computer if there are several, or if it is a Conch gateway
	Deliveries    int64      `json:"deliveries"`
	MaxDeliveries int64      `json:"maxDeliveries"`
	Bytes         int64      `json:"bytes"` // their encrypted size
	MaxBytes      int64      `json:"maxBytes"`
	Oldest        *time.Time `json:"oldest,omitempty"`
	Problem       string     `json:"problem,omitempty"` // why these figures are missing

	Computers []Webhooks `json:"computers,omitempty"` // the figures of each computer, if there are several
}

// AllWebhooks returns what waits for all home computers together, and for each if there are several.
func AllWebhooks(computers []Webhooks) *Webhooks {
	if len(computers) == 1 {
		computers[0].Key = ""
		return &computers[0]
	}
	sum := &Webhooks{Computers: computers}
	for _, c := range computers {
		sum.Deliveries += c.Deliveries
		sum.MaxDeliveries += c.MaxDeliveries
		sum.Bytes += c.Bytes
		sum.MaxBytes += c.MaxBytes
		sum.Problem = cmp.Or(sum.Problem, c.Problem)
		if c.Oldest != nil && (sum.Oldest == nil || c.Oldest.Before(*sum.Oldest)) {
			sum.Oldest = c.Oldest
		}
	}
	return sum
}

// Each returns what waits for each home computer.
func (w *Webhooks) Each() []Webhooks {
	switch {
	case w == nil:
		return nil
	case len(w.Computers) > 0:
		return w.Computers
	}
	return []Webhooks{*w}
}

// Gatekeeper is the service that resolves most DIDs. Its state comes from the last requests of
// clients. The relay tests it only if it is the node of Archon wallets, and only after a failure.
type Gatekeeper struct {
	URL      string     `json:"url"`
	Answered *time.Time `json:"answered,omitempty"` // last answer
	Problem  string     `json:"problem,omitempty"`  // why the last request failed; empty if it was answered
	// Unexpected means that there is no sign of one: no setting names it, it has never answered, and no listed owner needs it.
	Unexpected bool `json:"unexpected,omitempty"`
}

// Problem is something that is wrong with a relay. Its kind and its subject identify it, while its words may change.
type Problem struct {
	Kind    string    `json:"kind"`              // a name such as address-unreachable
	Subject string    `json:"subject,omitempty"` // what tells several of one kind apart, such as a URL
	Text    string    `json:"text"`
	Remedy  string    `json:"remedy"`
	Checked time.Time `json:"checked"` // when a check has last found it

	// Count is how many events the problem is about, and Last the time of the last one, as far as they are known.
	Count int64     `json:"count,omitempty"`
	Last  time.Time `json:"last,omitzero"`

	// Owners has the DIDs of some listed owners whom it concerns. Only control.Examine returns them.
	Owners []string `json:"owners,omitempty"`
}

// Access says for whom a relay keeps mail.
type Access struct {
	Open   bool `json:"open"`   // it keeps everyone's mail: there is no list of owners, or the list has *
	Owners int  `json:"owners"` // the number of owners on the list
}

// Nobody reports whether the relay refuses all mail, because its list of owners is empty.
func (a Access) Nobody() bool { return !a.Open && a.Owners == 0 }

// Summary returns a line that begins with "open" or "closed".
func (a Access) Summary() string {
	owners := fmt.Sprintf("%d owners", a.Owners)
	if a.Owners == 1 {
		owners = "1 owner"
	}
	switch {
	case a.Nobody():
		return "closed: the list has 0 owners, so it keeps mail for nobody"
	case !a.Open:
		return "closed: it keeps mail for " + owners
	case a.Owners > 0:
		return "open: it keeps mail for everyone, because the list has * besides " + owners
	}
	return "open: it keeps mail for everyone"
}
