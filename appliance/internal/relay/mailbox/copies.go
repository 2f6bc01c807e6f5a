package mailbox

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/storage"
)

// forever is longer than any envelope is kept.
const forever = time.Duration(math.MaxInt64)

// copies are what the store keeps of an envelope for one mailbox. Fields without a comment come from Decision.
type copies struct {
	mailbox      string
	names        []string      // the store has them under these names: the mailbox, its archive, its outbox
	ttl          time.Duration // they expire this long after the deposit, unless the relay keeps this mail for a shorter time
	job          []byte
	relays       int
	routed       bool
	deadLetter   []byte
	extra        []string // the deposit can do without the copies with these names
	stepsLeftOut bool
	shortened    bool   // the sender has asked for a short life, so an expiry is no loss
	part         bool   // the envelope is a part of a large file
	spareBytes   int64  // the value of storage.Envelope.SpareBytes
	epoch        []byte // an envelope from another epoch is no repeat, because it may be lost; nil without receipts
}

// inMailbox reports whether the mailbox itself gets a copy.
func (c copies) inMailbox() bool { return c.names[0] == c.mailbox }

// isSentAway reports whether the envelope depends on its job.
func (c copies) isSentAway() bool { return c.job != nil && !c.inMailbox() }

// note returns the note of the envelope, or nil.
func (c copies) note() []byte {
	if c.job != nil {
		return c.job
	}
	return c.deadLetter
}

// asDeadLetter returns a copy for the mailbox alone.
func (c copies) asDeadLetter(note []byte) copies {
	return copies{mailbox: c.mailbox, names: []string{c.mailbox}, ttl: c.ttl, shortened: c.shortened, deadLetter: note, part: c.part, spareBytes: c.spareBytes, epoch: c.epoch}
}

// decide returns the copies for the mailboxes that accept an envelope. If none does, it returns the
// first refusal.
func (s *Service) decide(ctx context.Context, packed []byte, labels Labels, mailboxes []string) ([]copies, error) {
	decisions := make([]Decision, len(mailboxes))
	if s.Policies != nil {
		var err error
		if labels.Persona, err = canonicalPersona(labels.Persona); err != nil {
			return nil, err
		}
		// A deposit costs at least the size of the policies: one small envelope for many recipients could
		// otherwise keep the relay busy with large ones.
		charge := func(bytes int64) error { return s.charge(ctx, bytes) }
		if decisions, err = s.Policies.Decide(ctx, packed, labels, mailboxes, charge); err != nil {
			return nil, err
		}
	}
	longest := s.longestTTL()
	var refusal error
	accepted := make([]copies, 0, len(mailboxes))
	for i, d := range decisions {
		if d.Refused != nil {
			refusal = cmp.Or(refusal, d.Refused)
			continue
		}
		if labels.Archive {
			d = Decision{Away: true, Archive: true, TTL: d.TTL}
		}
		c := copies{
			mailbox: mailboxes[i], names: d.copyNames(mailboxes[i]), ttl: min(cmp.Or(d.TTL, forever), longest),
			job: d.Job, relays: d.Relays, routed: d.Routed, deadLetter: d.DeadLetter, stepsLeftOut: d.StepsLeftOut,
			shortened: s.isShortened(mailboxes[i], labels, d),
		}
		c.extra = c.extraNames()
		accepted = append(accepted, c)
	}
	if len(accepted) == 0 {
		return nil, refusal
	}
	return accepted, nil
}

// isShortened reports whether an envelope that expires unread does so because of its sender. Nobody is warned of that.
func (s *Service) isShortened(mailbox string, labels Labels, d Decision) bool {
	switch {
	case labels.Copy: // its owner fetches it from another relay
		return true
	case labels.TTL == 0 || labels.TTL != d.TTL:
		return false
	case labels.Forwarded: // it has spent some of its life at the relay before
		return labels.TTL < s.StoreTTL/2
	}
	return labels.TTL < cmp.Or(s.ttl([]copies{{mailbox: mailbox}}), s.StoreTTL, forever)
}

// longestTTL returns how long any envelope is kept at most.
func (s *Service) longestTTL() time.Duration {
	if s.StoreTTL > 0 {
		return max(s.StoreTTL, s.OwnerTTL)
	}
	return forever
}

// canonicalPersona returns the name of a persona as its policy has it. If there can be no persona with
// that name, it returns a *Refusal.
func canonicalPersona(name string) (string, error) {
	if name == "" {
		return "", nil
	}
	name, err := policy.ParsePersona(name)
	if err != nil {
		return "", &Refusal{Code: PersonaNotActive}
	}
	return name, nil
}

// copyNames returns the names under which the store keeps the copies for a mailbox: its own, its archive's and its
// outbox's, as far as d asks for them.
func (d Decision) copyNames(mailbox string) []string {
	names := []string{mailbox}
	// An envelope that is not stored at all would be lost.
	if d.Away && (d.Archive || d.Job != nil) {
		names = nil
	}
	if d.Archive {
		names = append(names, ArchiveOf(mailbox))
	}
	if d.Job != nil {
		names = append(names, OutboxOf(mailbox))
	}
	return names
}

// batch is what the store adds for one deposit.
type batch struct {
	envelopes []storage.Envelope
	first     []position // each mailbox has its first copy there
	relayed   int64      // this many other relays may get the envelope
}

// position is the place of a copy in a batch.
type position struct{ envelope, recipient int }

// batchOf returns a batch of as few envelopes as possible. Mailboxes share one if their copies expire at
// the same time. A copy with a note has an envelope of its own.
func (s *Service) batchOf(ctx context.Context, packed []byte, all []copies) (b batch) {
	usual, shared := s.ttl(all), map[time.Duration]int{}
	for _, c := range all {
		ttl := usual
		if c.ttl < cmp.Or(usual, s.StoreTTL, forever) {
			ttl = c.ttl
		}
		at, found := shared[ttl]
		if !found || c.note() != nil {
			at = len(b.envelopes)
			b.envelopes = append(b.envelopes, storage.Envelope{Body: packed, Source: SourceOf(ctx), TTL: ttl, Shortened: c.shortened, Note: c.note(), SpareBytes: c.spareBytes})
		}
		if c.note() == nil {
			shared[ttl] = at
		}
		e := &b.envelopes[at]
		b.first = append(b.first, position{at, len(e.Recipients)})
		e.Recipients = append(e.Recipients, c.names...)
		listed := s.Owners != nil && s.Owners.Names(did.ID(c.mailbox))
		if listed {
			e.Listed = append(e.Listed, c.names...)
		}
		for _, name := range c.extra {
			e.Extras = append(e.Extras, storage.Extra{Recipient: name, Listed: listed})
		}
		b.relayed += int64(c.relays)
	}
	return b
}

// cost returns the number of bytes that a deposit is charged for a batch: what the store needs, and what
// is sent to other relays.
func (b batch) cost() (bytes int64) {
	for _, e := range b.envelopes {
		bytes += cost(e.Body, len(e.Recipients))
	}
	return bytes + b.relayed*cost(b.envelopes[0].Body, 1)
}

// ids returns the id of the first copy for each mailbox, or "" if its envelope is not among the stored ones.
func (b batch) ids(stored [][]string) []string {
	ids := make([]string, len(b.first))
	for i, at := range b.first {
		if at.envelope < len(stored) {
			ids[i] = stored[at.envelope][at.recipient]
		}
	}
	return ids
}

// IsFull reports whether an error of a store means that it has no room.
func IsFull(err error) bool {
	return errors.Is(err, storage.ErrFull) || errors.Is(err, storage.ErrDiskFull) || errors.Is(err, storage.ErrMemoryFull)
}

// split returns the copies that a deposit needs, and each one that it can do without.
func (c copies) split() (needed copies, extra []copies) {
	archive := copies{mailbox: c.mailbox, names: []string{ArchiveOf(c.mailbox)}, ttl: c.ttl, shortened: c.shortened, spareBytes: c.spareBytes}
	outbox := copies{mailbox: c.mailbox, names: []string{OutboxOf(c.mailbox)}, ttl: c.ttl, shortened: c.shortened, job: c.job, relays: c.relays}
	switch {
	case c.inMailbox():
		needed = c.asDeadLetter(c.deadLetter)
		if c.job != nil {
			extra = append(extra, outbox)
		}
	case c.job != nil && c.routed:
		needed = outbox
	default:
		return c, nil
	}
	if slices.Contains(c.names, archive.names[0]) {
		extra = append(extra, archive)
	}
	for i := range extra {
		extra[i].extra = extra[i].names
	}
	return needed, extra
}

// extraNames returns the names of the copies that a deposit can do without.
func (c copies) extraNames() (names []string) {
	if len(c.names) == 1 {
		return nil
	}
	_, extra := c.split()
	for _, one := range extra {
		names = append(names, one.names...)
	}
	return names
}

// storeSeparately does what store does for the mailboxes that have no id yet, but stores the copies that they need before
// the extra ones. It skips and reports those that it cannot store. charged is the number of bytes that the deposit
// has been charged already.
func (s *Service) storeSeparately(ctx context.Context, packed []byte, all []copies, ids []string, charged int64) ([]string, error) {
	var here, away []int // indexes of all
	needed, extra, commits := make([]copies, len(all)), make([][]copies, len(all)), int64(1)
	for i, c := range all {
		if ids[i] != "" {
			continue
		}
		needed[i], extra[i] = c.split()
		commits += int64(len(extra[i]))
		if c.isSentAway() {
			away = append(away, i)
		} else {
			here = append(here, i)
		}
	}
	if err := s.charge(ctx, max(charged, commits*cost(packed, 1))); err != nil {
		return ids, err
	}
	storeNeeded := func(indexes ...int) error {
		var some []copies
		for _, i := range indexes {
			some = append(some, needed[i])
		}
		stored, err := s.storeBatch(ctx, s.batchOf(ctx, packed, some), some)
		for n, i := range indexes {
			ids[i] = stored[n]
		}
		return err
	}
	defer s.storeExtra(context.WithoutCancel(ctx), packed, extra, ids)
	if here != nil {
		if err := storeNeeded(here...); err != nil {
			return ids, err
		}
	}
	for _, i := range away {
		err := storeNeeded(i)
		job := all[i].job
		if IsFull(err) {
			needed[i] = all[i].asDeadLetter(s.Followup.Stranded(job))
			if err = storeNeeded(i); err == nil {
				s.Followup.Skipped(all[i].mailbox, job)
			}
		}
		if err != nil {
			return ids, err
		}
	}
	return ids, nil
}

// storeExtra stores the extra copies for the mailboxes that have an id.
func (s *Service) storeExtra(ctx context.Context, packed []byte, extra [][]copies, ids []string) {
	for i, id := range ids {
		if id == "" {
			continue
		}
		for one := range slices.Chunk(extra[i], 1) {
			// The deposit can do without this copy, so its sender does not get the error.
			_, _ = storage.FollowThrough(ctx, func(ctx context.Context) ([]string, error) {
				ids, err := s.storeBatch(ctx, s.batchOf(ctx, packed, one), one)
				if err != nil {
					s.Followup.Skipped(one[0].mailbox, one[0].job)
				}
				return ids, err
			})
		}
	}
}
