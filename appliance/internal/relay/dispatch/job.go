package dispatch

import (
	"cmp"
	"encoding/json/v2"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/storage"
)

// job is the note beside an envelope for one mailbox. It has a plan as long as there is work. The copy that
// goes into the mailbox here because other relays did not take the envelope has the reason.
type job struct {
	Mailbox string `json:"to"`
	Tag     string `json:"tag,omitzero"`
	Plan    *plan  `json:"plan,omitzero"`
	Failure string `json:"failure,omitzero"`

	// These are set if the mailbox here did not get the envelope at once.
	Key       string `json:"key,omitzero"`       // sentKey makes it
	Forwarded bool   `json:"forwarded,omitzero"` // another relay has given up its copy for this one
}

// Reasons of dead letters and failures that no target has given.
const (
	reasonLeftOut  = "it was marked as sent on by another relay, and mail is forwarded only once"
	reasonCopy     = "it was marked as a copy from another relay, and copies are not sent on"
	reasonSentBack = "it came again after it was sent on, so the next relay may have sent it back"
	reasonNoRoom   = "there was no room for this copy"
	reasonOmitted  = "steps were left out"

	reasonNoRoomForPart = "there was no room for all parts of a large file"
)

// deadLetter returns the note for the copy in the mailbox here.
func (j job) deadLetter(reason string) []byte {
	return job{Mailbox: j.Mailbox, Tag: j.Tag, Failure: reason}.encode()
}

func parseJob(note []byte) (j job, err error) {
	if err := json.Unmarshal(note, &j); err != nil {
		return job{}, fmt.Errorf("reading the state of a delivery: %w", err)
	}
	if j.Plan != nil && !j.Plan.isValid() {
		return job{}, errors.New("the state of a delivery names a step or a target that it lacks")
	}
	return j, nil
}

// encode returns the note. It panics only if a field has a type that JSON does not have.
func (j job) encode() []byte {
	note, err := json.Marshal(j)
	if err != nil {
		panic(err)
	}
	return note
}

// due returns the indexes of the targets that the envelope should be sent to now.
func (j job) due(left time.Duration) []int {
	if j.Plan == nil {
		return nil
	}
	return j.Plan.due(left)
}

// settlement returns the change that saves j. If the plan is finished, it removes the copy in the outbox.
func (j job) settlement() storage.Settlement {
	if len(j.due(0)) > 0 {
		return storage.Settlement{Note: j.encode()}
	}
	return storage.Settlement{Remove: []string{mailbox.OutboxOf(j.Mailbox)}}
}

// isExtra reports whether the recipient can do without the copy in the outbox.
func (j job) isExtra() bool {
	p := j.Plan
	if !p.has(mailboxHere) && !p.storedElsewhere() && slices.ContainsFunc(p.Steps, p.isRoute) { // that step may yet be reached
		return false
	}
	return p.arrived() && !slices.ContainsFunc(j.due(0), func(i int) bool { return p.Targets[i].service == mailboxHere })
}

// copyHere returns the copy of an envelope for the mailbox or for the archive here. If it goes into the
// mailbox because no other relay has taken the envelope, it has a note that says why.
func (j job) copyHere(place service, body []byte, left time.Duration) storage.Envelope {
	e := storage.Envelope{Recipients: []string{j.Mailbox}, Body: body, TTL: left}
	if place == archiveHere {
		e.Recipients[0] = mailbox.ArchiveOf(j.Mailbox)
		if j.Plan.routes() {
			e.Extras = []storage.Extra{{Recipient: e.Recipients[0]}}
		}
	}
	if reason := j.Plan.failureReasons(); reason != "" && place == mailboxHere && (j.Plan.leftOut() || !j.Plan.storedElsewhere()) {
		e.Note = j.deadLetter(reason)
	}
	return e
}

// maxReasonBytes is the longest reason, in bytes. See maxReasons.
const maxReasonBytes = 120

// explain returns the reason why a target failed, in ASCII that has the same length in JSON.
func explain(to service, reason string) string {
	text := strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' || strings.ContainsRune(`"\<>&`, r) {
			return '?'
		}
		return r
	}, reason+": "+to.ID)
	return text[:min(len(text), maxReasonBytes)]
}

// cause returns the reason that explain was given for a target, as far as the plan has kept it.
func (t target) cause() string {
	named := explain(t.service, "")
	if i := strings.LastIndex(t.Reason, ": "); i > 0 && strings.HasPrefix(named, t.Reason[i:]) {
		return t.Reason[:i]
	}
	return cmp.Or(t.Reason, "it did not take this copy")
}
