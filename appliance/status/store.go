package status

import (
	"fmt"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
)

// Store is the mail that the relay keeps, and the file that it is in. The figures of the mail include
// expired messages that the relay has not removed yet. Each envelope counts as a message, also a part of a large file.
type Store struct {
	Mailboxes   int        `json:"mailboxes"` // empty ones do not count
	Messages    int64      `json:"messages"`
	MaxMessages int64      `json:"maxMessages"`
	Bytes       int64      `json:"bytes"`
	MaxBytes    int64      `json:"maxBytes"`
	Oldest      *time.Time `json:"oldest,omitempty"`  // arrival of the oldest message
	Partial     bool       `json:"partial,omitempty"` // what the reference service has changed is not all counted yet

	// MaxMailboxBytes and MaxMailboxMessages are the limits of one mailbox. An older relay leaves them 0.
	MaxMailboxBytes    int64 `json:"maxMailboxBytes,omitempty"`
	MaxMailboxMessages int64 `json:"maxMailboxMessages,omitempty"`

	Server     string `json:"server,omitempty"`     // URL of the Redis server; empty for other engines
	Durability string `json:"durability,omitempty"` // what a crash or a failover of the Redis server loses, in words
	Redis      *Redis `json:"redis,omitempty"`      // nil for other engines
	File       string `json:"file,omitempty"`       // path; empty if there is none
	FileBytes  int64  `json:"fileBytes"`            // size of the file, or the memory that the store takes
	FreeBytes  int64  `json:"freeBytes"`            // the part of FileBytes that is free for new mail
	Disk       *Disk  `json:"disk,omitempty"`       // nil if there is no file, or it cannot be measured

	Policies PolicyRoom `json:"policies,omitzero"`

	// Damaged is how many messages, and parts of the file, the relay has found damaged since its start.
	Damaged int `json:"damaged,omitempty"`
	// WriteFailures is how often writing to the file has failed since the start. The disk may be broken.
	WriteFailures int        `json:"writeFailures,omitempty"`
	LastFailure   *time.Time `json:"lastFailure,omitempty"`

	// Problem says why the relay accepts no mail now, or only some. It is empty if all is well.
	Problem string `json:"problem,omitempty"`
	// Full says what has no room, if that is the problem: "limit" for a limit in the settings, "disk", or "memory" for the
	// Redis server. An older relay leaves it empty.
	Full string `json:"full,omitempty"`
	// Failing means that the problem is no lack of room: the disk or the server does not work.
	Failing bool `json:"failing,omitempty"`
	// Lost is when the relay has found a new store in the place of the one that it had. It is nil if that has not happened.
	Lost *time.Time `json:"lost,omitempty"`
}

// PolicyRoom is the space that delivery policies take.
type PolicyRoom struct {
	Records  int   `json:"records"`
	Bytes    int64 `json:"bytes"`
	MaxBytes int64 `json:"maxBytes"`
	Evicted  int   `json:"evicted"` // unused ones that have made room for others since the start
	// Ignored is how many policies were found damaged when mail arrived, and have not been replaced since.
	Ignored int `json:"ignored,omitempty"`
}

// Summary returns how much mail there is, in one line. It begins with the problem, if there is one.
func (s Store) Summary() string {
	held := fmt.Sprintf("%s of %s, %d of %d envelopes", spelling.SizeText(s.Bytes), spelling.SizeText(s.MaxBytes), s.Messages, s.MaxMessages)
	if s.Problem == "" {
		return held
	}
	return s.Problem + "; " + held
}

// Disk is the disk with the database file.
type Disk struct {
	FreeBytes  int64 `json:"freeBytes"`
	FloorBytes int64 `json:"floorBytes"` // the space that mail leaves to other programs
	// CopyOnWrite means that the file is on btrfs and needs new blocks for each write, so removals fail on a full disk.
	CopyOnWrite bool `json:"copyOnWrite,omitempty"`
}

// Redis is the state of the Redis server beyond its mail.
type Redis struct {
	Replicas  int  `json:"replicas"`  // how many must confirm a write now, before it is answered
	Shortfall bool `json:"shortfall"` // they do not confirm writes, so new mail is refused
	// Warnings are faults with which the relay still works. Each has the form "fault: remedy".
	Warnings []string `json:"warnings,omitempty"`
}

// LeftBehind is a store that the relay has used before its settings were changed, and that has mail or cannot be read.
// It may also be a store that had mail when another one took its place.
type LeftBehind struct {
	Store      string    `json:"store"` // a folder, or the URL of Redis without secrets
	Since      time.Time `json:"since"` // the first start without it
	Messages   int64     `json:"messages"`
	Deliveries int64     `json:"deliveries"`
	Partial    bool      `json:"partial,omitempty"`  // there may be more
	Problem    string    `json:"problem,omitempty"`  // why it cannot be read
	Replaced   bool      `json:"replaced,omitempty"` // another store is in its place, so its mail is not counted
	Remedy     string    `json:"remedy"`
}

// Summary says what is known about the store.
func (l LeftBehind) Summary() string {
	if l.Replaced && l.Problem != "" {
		return fmt.Sprintf("the database in %s is behind the one that the relay had there before %s: %s, and lacks the mail that has arrived in the other", l.Store, l.Since.Local().Format("2006-01-02 15:04 MST"), l.Problem)
	}
	if l.Replaced {
		return fmt.Sprintf("mail is left behind in an earlier store in %s, which the present one has hidden or replaced since %s", l.Store, l.Since.Local().Format("2006-01-02 15:04 MST"))
	}
	if l.Problem != "" {
		return fmt.Sprintf("the relay has kept its mail in %s before, and cannot tell whether any is left there: %s", l.Store, l.Problem)
	}
	atLeast := ""
	if l.Partial {
		atLeast = "at least "
	}
	return fmt.Sprintf("mail is left behind in %s, which the relay has used before (%senvelopes: %d, webhook deliveries: %d)", l.Store, atLeast, l.Messages, l.Deliveries)
}
