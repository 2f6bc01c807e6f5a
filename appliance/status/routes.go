package status

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
)

// Routes is how the delivery policies of one owner, or of all owners, fare.
type Routes struct {
	Targets     []Target      `json:"targets"`
	DeadLetters []DeadLetters `json:"deadLetters"`
	// Staying names the personas of one owner whose mail a Forward of the owner does not move.
	Staying []string `json:"stayingPersonas,omitempty"`
	// Forwarding names the personas of one owner that have a rule that forwards mail. An older relay leaves it empty.
	Forwarding []string `json:"forwardingPersonas,omitempty"`
	// StepsLeftOut is for how many messages a plan has left out steps, because they came with the headers of a relay. The
	// count ends a week after the last one.
	StepsLeftOut int64      `json:"stepsLeftOut,omitempty"`
	LastLeftOut  *time.Time `json:"lastLeftOut,omitempty"`
	// ShortLink is the short link of one owner, if it is at the address by which the owner has called the relay.
	ShortLink string `json:"shortLink,omitempty"`
}

// Target is a place that delivery policies name, and for which copies wait or have failed.
type Target struct {
	Name    string     `json:"name"` // its URL, if known
	Waiting int64      `json:"waiting"`
	Since   *time.Time `json:"since,omitempty"` // arrival of the oldest copy that waits

	// Failed is how many copies it never got. The count ends a week after the last failure.
	Failed      int64      `json:"failed"`
	Reason      string     `json:"reason,omitempty"` // the cause of the last failure, which may have been a single try
	LastFailure *time.Time `json:"lastFailure,omitempty"`
	Failing     bool       `json:"failing"` // it has failed repeatedly, and still does
	// Unlisted means that it is failing only for owners who are not on the relay's list. Only the operator sees it.
	Unlisted bool `json:"unlisted,omitempty"`
	// FailedForListed is the part of Failed that was for owners on the list. Only the operator sees it.
	FailedForListed int64 `json:"failedForListed,omitempty"`
}

// OtherTargets is the name of the targets that are too many to name.
const OtherTargets = "other targets"

// maxTargets is how many targets Routes names.
const maxTargets = 32

// AddTarget adds the figures of t to the target with the same name.
func (r *Routes) AddTarget(t Target) {
	same := func(u Target) bool { return u.Name == t.Name }
	if len(r.Targets) >= maxTargets && !slices.ContainsFunc(r.Targets, same) {
		t.Name = OtherTargets
	}
	if i := slices.IndexFunc(r.Targets, same); i >= 0 {
		r.Targets[i] = r.Targets[i].And(t)
		return
	}
	r.Targets = append(r.Targets, t)
}

// And returns the figures of t and u together.
func (t Target) And(u Target) Target {
	t.Unlisted = (t.Failing || u.Failing) && !t.failsForListed() && !u.failsForListed()
	t.Name = cmp.Or(t.Name, u.Name)
	t.Waiting += u.Waiting
	t.Failed += u.Failed
	t.Failing = t.Failing || u.Failing
	t.FailedForListed += u.FailedForListed
	if t.Since == nil || u.Since != nil && u.Since.Before(*t.Since) {
		t.Since = u.Since
	}
	if t.LastFailure == nil || u.LastFailure != nil && u.LastFailure.After(*t.LastFailure) {
		t.Reason, t.LastFailure = u.Reason, u.LastFailure
	}
	return t
}

func (t Target) failsForListed() bool { return t.Failing && !t.Unlisted }

// Compare sorts targets that are failing first, for listed owners before others, and then those with more copies.
func (t Target) Compare(u Target) int {
	switch {
	case t.Failing == u.Failing && t.Unlisted == u.Unlisted:
		return cmp.Or(cmp.Compare(u.Waiting+u.Failed, t.Waiting+t.Failed), cmp.Compare(t.Name, u.Name))
	case t.failsForListed(), !u.Failing:
		return -1
	}
	return 1
}

// WithoutDIDs returns t as the operator sees it. A hash takes the place of a name with a DID.
func (t Target) WithoutDIDs() Target {
	if strings.Contains(t.Name, "did:") {
		sum := sha256.Sum256([]byte(t.Name))
		t.Name = fmt.Sprintf("service %x", sum[:4])
	}
	t.Reason = WithoutDIDs(t.Reason)
	return t
}

// Summary returns the figures in one line, without the name. age writes a time as the reader's other times.
func (t Target) Summary(age func(time.Time) string) string {
	text := fmt.Sprintf("%d waiting", t.Waiting)
	if t.Since != nil {
		text += ", the oldest for " + age(*t.Since)
	}
	text += fmt.Sprintf("; %d failed", t.Failed)
	if t.Failed > 0 {
		text += " since the last week without a failure"
	}
	if t.LastFailure != nil {
		text += fmt.Sprintf("; last failure %s ago: %s", age(*t.LastFailure), t.Reason)
	}
	return text
}

// DeadLetters are messages that a delivery policy should have sent to other relays. That failed for the
// same reason, so the relay keeps them in their recipients' mailboxes.
type DeadLetters struct {
	Reason string    `json:"reason"`
	Count  int64     `json:"count"`
	Newest time.Time `json:"newest"` // arrival of the last one in its mailbox
	// Unlisted means that none of their owners is on the relay's list. Only the operator sees it.
	Unlisted bool `json:"unlisted,omitempty"`
}

// Dead letters with more than maxReasons reasons are counted together, as otherReasons.
const (
	maxReasons   = 64
	otherReasons = "other reasons"
)

// didPattern matches a DID in a reason, with the colon in front of it.
var didPattern = lazy.Regexp(`(:? )?\bdid:[^\s;]+`)

// WithoutDIDs returns a reason without the DIDs in it.
func WithoutDIDs(reason string) string {
	return strings.TrimSpace(didPattern().ReplaceAllString(reason, ""))
}

// AddDeadLetters adds dead letters to those with the same reason. It removes DIDs from the reason.
func (r *Routes) AddDeadLetters(more DeadLetters) {
	reason := WithoutDIDs(more.Reason)
	same := func(d DeadLetters) bool { return d.Reason == reason }
	i := slices.IndexFunc(r.DeadLetters, same)
	if i < 0 && len(r.DeadLetters) >= maxReasons {
		reason = otherReasons
		i = slices.IndexFunc(r.DeadLetters, same)
	}
	if i < 0 {
		i = len(r.DeadLetters)
		r.DeadLetters = append(r.DeadLetters, DeadLetters{Reason: reason, Unlisted: true})
	}
	d := &r.DeadLetters[i]
	d.Count += more.Count
	d.Unlisted = d.Unlisted && more.Unlisted
	if more.Newest.After(d.Newest) {
		d.Newest = more.Newest
	}
}
