package dispatch

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/storage"
)

// A relay that is not holdmail may send an envelope back without the headers that it got. The envelope then looks like a
// sender's repeat, and to answer it as one would lose it. It may even come back before the answer of that relay. So both
// events change one record, and whichever is second puts the envelope into the mailbox here.

const (
	sentRetention = 48 * time.Hour
	// maxSentRecords limits the records to a few megabytes. An envelope that gets none stays here too.
	maxSentRecords = 1 << 15
)

// sentRecord says whether an envelope for one mailbox was sent to such a relay, and whether it has arrived again.
type sentRecord struct {
	Note  string `json:"note,omitzero"`  // id of the job that has given it to such a relay
	Again bool   `json:"again,omitzero"` // it has arrived again before that
}

// sentKey returns the key of the sentRecord of the envelope with a name, as in Start.Key.
func sentKey(mailbox, name string) string { return shortHash(mailbox + " " + name) }

var (
	errSentBack  = errors.New(reasonSentBack)
	errMayReturn = errors.New("the next relay is no current holdmail, and may send it back unnoticed")
)

// recordSent records that a relay has accepted an envelope without confirming its recipient. It returns nil if this
// relay can rely on that one.
func (s *Service) recordSent(ctx context.Context, d delivery) error {
	if d.Key == "" || d.target().archives() || d.Plan.has(mailboxHere) {
		return nil
	}
	if d.Forwarded && !d.Plan.storedElsewhere() { // the relay before this one would take it for a repeat
		return errMayReturn
	}
	back := false
	err := s.sentRecords.Change(context.WithoutCancel(ctx), d.Key, func(h sentRecord) sentRecord {
		back = h.Again || h.Note != "" && h.Note != d.ID
		if !back {
			h.Note = d.ID
		}
		return h
	})
	switch {
	case back:
		return errSentBack
	case mailbox.IsFull(err):
		return errMayReturn
	}
	return err
}

// Repeated implements mailbox.Followup.
func (s *Service) Repeated(ctx context.Context, note []byte) (deadLetter []byte, err error) {
	j, err := parseJob(note)
	if err != nil {
		return nil, err
	}
	return s.repeated(ctx, j)
}

// CameAgain is like Repeated, for the message with a name as in Start.Key.
func (s *Service) CameAgain(ctx context.Context, mailbox, tag, name string) (deadLetter []byte, err error) {
	return s.repeated(ctx, job{Mailbox: mailbox, Tag: tag, Key: sentKey(mailbox, name)})
}

func (s *Service) repeated(ctx context.Context, j job) (deadLetter []byte, err error) {
	back := false
	err = s.sentRecords.Change(ctx, j.Key, func(h sentRecord) sentRecord {
		back = h.Note != ""
		h.Again = h.Again || !back
		return h
	})
	switch {
	case back, errors.Is(err, storage.ErrFull):
		return j.deadLetter(reasonSentBack), nil
	case err != nil:
		return nil, fmt.Errorf("recording a repeated envelope: %w", err)
	}
	return nil, nil
}

// unlessSentBack returns d, or the decision to keep an envelope that was sent on before. It would go in circles
// otherwise, if it comes back too late to count as a repeat.
func (s *Service) unlessSentBack(ctx context.Context, d mailbox.Decision, j job, name func() string) (mailbox.Decision, error) {
	if !d.Away || d.Job == nil {
		return d, nil
	}
	h, err := s.sentRecords.Get(ctx, sentKey(j.Mailbox, name()))
	if err != nil {
		return d, fmt.Errorf("looking for an earlier delivery: %w", err)
	}
	if h.Note != "" {
		d = mailbox.Decision{TTL: d.TTL, DeadLetter: j.deadLetter(reasonSentBack)}
	}
	return d, nil
}
