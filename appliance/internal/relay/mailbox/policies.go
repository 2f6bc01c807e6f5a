package mailbox

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"
)

// Labels are what the sender of an envelope says about it in the clear.
type Labels struct {
	Persona   string        // names a persona of the recipient; "" for none
	Tag       string        // "" for none
	TTL       time.Duration // the envelope may expire after this time; 0 for no wish
	Forwarded bool          // another relay has sent the envelope on, so it is not forwarded again
	Copy      bool          // another relay has sent it as a copy, so it does not leave this one
	Needed    bool          // the Copy is no extra one, because no mailbox has the envelope yet
	Archive   bool          // it goes to the recipients' archives, in place of their mailboxes
	Recipient string        // the only one to store it for, as ShortName names it; "" for all
}

// ShortName returns a name of a mailbox that fits into a header: its DID, or the hash of a long one.
func ShortName(mailbox string) string {
	if len(mailbox) <= 512 {
		return mailbox
	}
	return fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(mailbox)))
}

// Policies decides what happens to envelopes, by the delivery policies of their recipients.
type Policies interface {
	// Decide returns a decision for each mailbox. It makes no request. Before it parses policies, it
	// calls charge with the number of bytes that they and the ones before have, and returns its error.
	Decide(ctx context.Context, packed []byte, labels Labels, mailboxes []string, charge func(bytes int64) error) ([]Decision, error)
	// JobsStored is called when an envelope with a job is on the disk. It must not block.
	JobsStored()
}

// Followup learns what becomes of the decisions of Policies. A dead letter is a note as in Decision.
type Followup interface {
	// Repeated is called if the envelope of a job arrives again, and the mailbox here did not get it. If that may be the
	// copy of the next relay, which has sent it back, Repeated returns a dead letter. The mailbox then gets the envelope.
	Repeated(ctx context.Context, job []byte) (deadLetter []byte, err error)
	// Stranded returns the dead letter for an envelope whose job finds no room.
	Stranded(job []byte) (deadLetter []byte)
	// Skipped is called if a mailbox has an envelope, but there was no room for its job or, if job is nil, for the copy
	// in the archive. It must not block.
	Skipped(mailbox string, job []byte)
}

// Decision is what happens to an envelope for one mailbox. The zero value is ordinary mail.
type Decision struct {
	Refused error         // a *Refusal if the recipient does not want the envelope
	Away    bool          // the envelope is not put into the mailbox now
	Archive bool          // a copy is put into the archive of the mailbox
	TTL     time.Duration // the envelope expires this long after its deposit; 0 means as usual
	Job     []byte        // state of the work that remains; nil if there is none. See OutboxOf
	Relays  int           // this many other relays may get a copy; the sender is charged for each

	Routed     bool   // the job ends only when a mailbox has the envelope, so a copy in the archive is an extra one
	DeadLetter []byte // note that says why the envelope is put into the mailbox here, if its policy wants otherwise

	StepsLeftOut bool // Labels.Forwarded or Labels.Copy has ruled out steps of the plan
}

// ErrRefused means that the delivery policies of all recipients refuse an envelope. It is wrapped by a
// *Refusal.
var ErrRefused = errors.New("the recipient's delivery policy refuses this envelope")

// Refusal says why a delivery policy refuses an envelope.
type Refusal struct {
	Code     string // the codes are listed below
	Reason   uint16 // the recipient gives this reason, for PolicyRejected
	MaxBytes int64  // an envelope may have this size, for EnvelopeTooLarge; 0 if it is unknown
}

// The codes of refusals. Senders may rely on them.
const (
	PolicyRejected   = "policy_rejected"
	EnvelopeTooLarge = "envelope_too_large"
	PersonaNotActive = "persona_not_active"
)

// Error implements error.
func (r *Refusal) Error() string { return ErrRefused.Error() }

// Unwrap returns ErrRefused.
func (r *Refusal) Unwrap() error { return ErrRefused }

// ArchiveOf returns the name under which the store keeps the archive of a mailbox. No DID has a space.
func ArchiveOf(mailbox string) string { return "archive " + mailbox }

// OutboxOf returns the name under which the store keeps the envelopes that are still to be sent on for a
// mailbox.
func OutboxOf(mailbox string) string { return "outbox " + mailbox }
