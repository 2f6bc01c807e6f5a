// Package problemkind lists the kinds of problem that a relay and a home computer can have. One row of table.go declares a kind,
// with its key, its traits and its alert.
//
// It has no check and no text of a problem. Names and keys are stored, so they never change.
package problemkind

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
	"time"
)

// Kind is the name of a kind of problem. Together with a subject, such as a URL, it identifies the problem.
type Kind string

// Row is what all problems of a kind have in common. Every row needs the first four fields.
type Row struct {
	Name Kind
	// Key is what dismissals and the records of alerts are stored under. The key of a new kind is the Hash of its name.
	Key    string
	Source Source
	Alert  Alert

	// Grace is empty if the alert is posted as soon as a second check has confirmed the problem.
	Grace Grace
	// Replaces has the problems that end, or can no longer be seen, because this one begins. They are not resolved.
	Replaces []Kind
}

// Source is what a check reads. While a source cannot be read, its problems are not tested.
type Source string

// The sources.
const (
	Machine Source = "machine" // It can always be read.
	Store   Source = "store"
	Losses  Source = "losses" // This is the record of losses in the store.
	Queue   Source = "queue"  // These are the webhooks in the store.
	Relay   Source = "relay"  // This is the relay as a home computer sees it.
)

// InStore reports whether a source is the same for all relays that share a store.
func (s Source) InStore() bool { return s == Store || s == Losses || s == Queue }

// Alert says how the problems of a kind are posted.
type Alert string

const (
	// Condition is posted when it begins, once a week while it lasts, and as resolved when a check finds it absent.
	Condition Alert = "condition"
	// Event is something that has happened. It is posted again when its count has risen, and is never resolved.
	Event Alert = "event"
	// Loss is an event in which messages have not reached their recipient. Its post is urgent.
	Loss Alert = "loss"
)

// Grace says how long a relay holds back the alert of a problem that usually passes by itself.
type Grace string

const (
	// AfterBoot lasts for the first minutes after the start of the machine.
	AfterBoot Grace = "after-boot"
	// WhileOrdering lasts while a relay that has just started orders a certificate.
	WhileOrdering Grace = "while-ordering"
	// BriefOutage lasts while an address is being set up, and for a few minutes after it has last worked.
	BriefOutage Grace = "brief-outage"
	// FewHeartbeats lasts until several heartbeats in a row have failed.
	FewHeartbeats Grace = "few-heartbeats"
)

// rows has the rows of table.go. It does not change after the start of the program.
var rows = make([]Row, 0, 96)

func declare(r Row) Kind {
	rows = append(rows, r)
	return r.Name
}

// Row returns the row of a kind. It is empty if this release does not know the kind.
func (k Kind) Row() Row {
	if i := slices.IndexFunc(rows, func(r Row) bool { return r.Name == k }); i >= 0 {
		return rows[i]
	}
	return Row{}
}

// OrOther returns k if it has a row. Otherwise it returns the kind for the problem of another program: an event if last,
// the time of its last event, is set, or else a condition.
func (k Kind) OrOther(last time.Time) Kind {
	switch {
	case k.Row().Name != "":
		return k
	case last.IsZero():
		return OtherCondition
	}
	return OtherEvent
}

// Key returns the key of the only problem of a kind.
func (k Kind) Key() string {
	if key := k.Row().Key; key != "" {
		return key
	}
	return Hash(string(k))
}

// KeyAbout returns the key of the problem of a kind that has this subject.
func (k Kind) KeyAbout(subject string) string { return Hash(k.Key() + subject) }

// Hash returns 16 hexadecimal digits that stand for a text.
func Hash(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:8])
}

// OfReleased returns the kind of an alert that release 4 recorded, with the hash of its key and its text, or "" if only
// its subject would tell.
func OfReleased(hashedKey, text string) Kind {
	switch {
	case strings.HasPrefix(text, "hook "): // which of the events of a hook it is does not matter
		return HookExpired
	case strings.HasPrefix(text, "copies for "):
		return CopiesWaiting
	case hashedKey == Hash(RedisWarning.Key()): // it shares its key with two kinds that always have a subject
		return RedisWarning
	}
	for _, r := range rows {
		if hashedKey == Hash(r.Key) || hashedKey == Hash(r.Name.KeyAbout("")) {
			return r.Name
		}
	}
	return ""
}
