package mailbox

import (
	"context"
	"crypto/sha256"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox/parts"
	"github.com/holdmail/holdmail/appliance/internal/relay/receipts"
	"github.com/holdmail/holdmail/appliance/internal/relay/request"
	"github.com/holdmail/holdmail/storage"
)

// recordBytes is what a message takes in the store besides its body, rounded up: an envelope of
// 64 bytes takes 378 bytes on the disk.
const recordBytes = 512

// ErrNoOwner means that all recipients of an envelope are DIDs without a valid signing key, so that
// it could never be fetched.
var ErrNoOwner = errors.New(verdict.NoOwner + ": it has no valid signing key")

// Deposit stores a packed envelope, which must be valid UTF-8, in the mailbox of each DID
// that it is addressed to. It returns one id per mailbox, in the order in which the DIDs
// are first named, and wakes the calls of Await for these mailboxes. A mailbox that received the
// same envelope within the last ten minutes keeps the first one, and returns its id again.
//
// The delivery policies of the recipients may put the envelope elsewhere or refuse it. A recipient that
// refuses it gets no id. Deposit returns a *Refusal if all refuse it. It skips extra copies that find no room.
// It refuses another relay's extra copy of a part that would leave its sender less than 2 MiB.
//
// If this relay keeps mail for some of the DIDs only, Deposit ignores the others, but charges for
// all of them: probing the list must not be cheaper than a deposit.
//
// Deposit stores the envelope in all these mailboxes or returns an error. After an error it is in none
// of them, unless delivery policies treat it differently for some recipients, and it is large or space is
// short. A repeated deposit then stores it for the others. If the store does not know its outcome in time, the envelope may
// be stored after the error. It is then announced and remembered like any other.
//
// The error is
// ErrNotEnvelope if packed is not a valid envelope, ErrNoOwner if it could never be fetched,
// ErrNotKept if this relay keeps mail for none of the DIDs, membudget.ErrBusy if the request's
// reservation cannot grow enough to parse it, or an error of Charge, Confirm, Receipts, Policies.Decide or Store.AddAll.
func (s *Service) Deposit(ctx context.Context, packed []byte, labels Labels) (ids []string, err error) {
	owners, err := recipientsOf(packed, s.MaxRecipients, request.FromContext(ctx).Memory)
	if err != nil {
		return nil, err
	}
	// Charge first: a check takes about 50 µs for each recipient.
	if err := s.charge(ctx, recordBytes*int64(len(owners))); err != nil {
		return nil, err
	}
	if owners, err = filterByName(owners, labels.Recipient); err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(owners, s.controllable.isControllable) {
		return nil, ErrNoOwner
	}
	if owners, err = s.keepOwners(ctx, packed, owners); err != nil {
		return nil, err
	}
	mailboxes := make([]string, len(owners))
	for i, owner := range owners {
		mailboxes[i] = string(owner)
	}
	isPart, exchange := parts.Is(packed), receipts.ExchangeOf(ctx)
	isOfUpload := isPart || exchange.Shown != ""
	if !isOfUpload {
		if ids, done, err := s.depositOrdinary(ctx, packed, labels, mailboxes); done {
			return ids, err
		}
	}
	accepted, err := s.decide(ctx, packed, labels, mailboxes)
	if err != nil {
		return nil, err
	}
	for i := range accepted {
		accepted[i].part = isPart
		if isPart && labels.Copy && !labels.Needed {
			accepted[i].spareBytes = parts.CopySpareBytes
		}
	}
	if isOfUpload && s.Receipts != nil { // after the policies, so that a sender whom they refuse learns of no discard
		return s.depositWithReceipt(ctx, packed, accepted, exchange)
	}
	ids, _, err = s.depositCopies(ctx, packed, accepted)
	return ids, err
}

// depositCopies stores the copies of an envelope that are no repeats, and returns an id for each mailbox.
// isRepeat means that a mailbox has got its copies earlier.
func (s *Service) depositCopies(ctx context.Context, packed []byte, accepted []copies) (ids []string, isRepeat bool, err error) {
	var fresh []copies
	ids, err = s.Recent.deposit(ctx, packed, accepted, func(ctx context.Context, missing []copies) ([]string, error) {
		fresh = missing
		ids, err := s.store(ctx, packed, missing)
		s.countLeftOut(missing, ids)
		if errors.Is(err, storage.ErrFull) && missing[0].spareBytes > 0 { // the owner has lost nothing
			return ids, parts.ErrNoRoomForCopy
		}
		s.countRefused(missing, ids, err)
		return ids, err
	})
	if err == nil && len(fresh) == 0 && len(accepted) > 0 && s.Confirm != nil {
		err = s.Confirm(ctx)
	}
	if err == nil && len(fresh) < len(accepted) {
		err = s.storeSentBack(ctx, packed, accepted, fresh)
	}
	if err != nil {
		return nil, false, err
	}
	return ids, len(fresh) < len(accepted), nil
}

// filterByName returns the owner with a short name or with any form of its DID, or all owners if the name is "".
func filterByName(owners []did.ID, name string) ([]did.ID, error) {
	if name == "" {
		return owners, nil
	}
	if id, err := did.Parse(name); err == nil {
		name = ShortName(string(id.Canonical()))
	}
	i := slices.IndexFunc(owners, func(owner did.ID) bool { return ShortName(string(owner)) == name })
	if i < 0 {
		return nil, notEnvelope("it does not name the recipient that it is sent for")
	}
	return owners[i : i+1], nil
}

// storeSentBack puts a repeated envelope into the mailboxes for which the next relay may have sent it back. It is new for
// those with a fresh copy.
func (s *Service) storeSentBack(ctx context.Context, packed []byte, all, fresh []copies) error {
	var back []copies
	for _, c := range all {
		if s.Followup == nil || !c.isSentAway() || slices.ContainsFunc(fresh, func(f copies) bool { return f.mailbox == c.mailbox }) {
			continue
		}
		note, err := s.Followup.Repeated(ctx, c.job)
		if err != nil {
			return err
		}
		if note != nil {
			back = append(back, c.asDeadLetter(note))
		}
	}
	if back == nil {
		return nil
	}
	_, err := s.Recent.deposit(ctx, packed, back, func(ctx context.Context, missing []copies) ([]string, error) {
		return s.store(ctx, packed, missing)
	})
	return err
}

// store charges and stores the copies of an envelope, and wakes the calls of Await. It returns an id for
// each mailbox, or "" for a mailbox whose copies it could not store.
func (s *Service) store(ctx context.Context, packed []byte, all []copies) (ids []string, err error) {
	b := s.batchOf(ctx, packed, all)
	if err := s.charge(ctx, b.cost()); err != nil {
		return nil, err
	}
	// The note of a dead letter must go with the copy in the mailbox, so it cannot share an envelope.
	if s.Followup != nil && slices.ContainsFunc(all, func(c copies) bool { return c.deadLetter != nil && len(c.names) > 1 }) {
		return s.storeSeparately(ctx, packed, all, make([]string, len(all)), b.cost())
	}
	ids, err = s.storeBatch(ctx, b, all)
	if s.Followup != nil && IsFull(err) && slices.ContainsFunc(all, func(c copies) bool { return c.job != nil || len(c.names) > 1 }) {
		return s.storeSeparately(ctx, packed, all, ids, b.cost())
	}
	return ids, err
}

// storeBatch does what store does, for a batch that is charged.
func (s *Service) storeBatch(ctx context.Context, b batch, all []copies) (ids []string, err error) {
	stored, err := s.add(ctx, b.envelopes)
	ids = b.ids(stored)
	s.notify(all, ids)
	return ids, err
}

// commitBytes is how much the envelopes of one commit may have, unless it is a single one. The engine
// copies them all into memory.
const commitBytes = 1 << 20

// add stores envelopes that have the same body. It makes one commit, or several if they are large. After an
// error it returns the ids of those that are stored.
func (s *Service) add(ctx context.Context, all []storage.Envelope) (ids [][]string, err error) {
	for some := range slices.Chunk(all, max(1, commitBytes/(len(all[0].Body)+recordBytes))) {
		stored, err := s.Store.AddAll(ctx, some)
		if err != nil {
			return ids, err
		}
		ids = append(ids, stored...)
	}
	return ids, nil
}

// notify reports new mail and new jobs, for the copies that have an id. The others are not stored.
func (s *Service) notify(all []copies, ids []string) {
	var mailboxes []string
	jobs := false
	for i, c := range all {
		if ids[i] == "" {
			continue
		}
		jobs = jobs || c.job != nil
		if c.inMailbox() {
			mailboxes = append(mailboxes, c.mailbox)
		}
	}
	if len(mailboxes) > 0 {
		s.Waiters.Wake(mailboxes)
		if s.Arrived != nil && !all[0].part {
			s.Arrived(mailboxes)
		}
	}
	if jobs {
		s.Policies.JobsStored()
	}
}

// countLeftOut calls StepsLeftOut for the copies that have an id.
func (s *Service) countLeftOut(all []copies, ids []string) {
	for i, id := range ids {
		if id != "" && all[i].stepsLeftOut && s.StepsLeftOut != nil {
			s.StepsLeftOut(all[i].mailbox)
		}
	}
}

// countRefused calls NoRoom for the copies without an id, if the error of their deposit says so.
func (s *Service) countRefused(all []copies, ids []string, err error) {
	if s.NoRoom == nil || !IsFull(err) {
		return
	}
	for i, c := range all {
		if ids == nil || ids[i] == "" {
			s.NoRoom(c.mailbox)
		}
	}
}

// cost returns the number of bytes that a deposit is charged for an envelope with the given number of copies.
func cost(packed []byte, copies int) int64 {
	return max(int64(len(packed)), recordBytes*int64(copies))
}

// SourceOf returns the source whose share of the store pays for what a request stores: the network of
// the client. Clients that their address does not tell apart have no share.
func SourceOf(ctx context.Context) storage.Source {
	from := request.FromContext(ctx).Source
	if !from.Known() {
		return storage.Source{Onion: from.Onion}
	}
	return storage.Source{Name: from.NetworkName(), Onion: from.Onion}
}

// CheckAndCharge validates an envelope that is about to be sent to another relay, and
// charges its size once, without storing it. Its errors are ErrNotEnvelope,
// membudget.ErrBusy and the errors of Charge.
func (s *Service) CheckAndCharge(ctx context.Context, packed []byte) error {
	if _, err := recipientsOf(packed, s.MaxRecipients, request.FromContext(ctx).Memory); err != nil {
		return err
	}
	return s.charge(ctx, int64(len(packed)))
}

func (s *Service) charge(ctx context.Context, bytes int64) error {
	if s.Charge == nil {
		return nil
	}
	return s.Charge(ctx, bytes)
}

// Ordinary is a Store that keeps the delivery policies too, and for which reading them before a deposit is a round trip.
type Ordinary interface {
	// MayLackPolicy returns false if AddUnlessPolicy is likely to fail for a mailbox. It does not block.
	MayLackPolicy(mailbox string) bool
	// AddUnlessPolicy is like Store.AddAll for one envelope with one recipient. If that has ever set a policy, it keeps
	// nothing and returns storage.ErrChanged.
	AddUnlessPolicy(ctx context.Context, e storage.Envelope) (ids []string, err error)
}

// depositOrdinary stores the usual envelope without asking Policies: a new one without labels, for one mailbox without
// a policy. For any other it stores nothing, and done is false.
func (s *Service) depositOrdinary(ctx context.Context, packed []byte, labels Labels, mailboxes []string) (ids []string, done bool, err error) {
	if s.Ordinary == nil || labels != (Labels{}) || len(mailboxes) != 1 || !s.Ordinary.MayLackPolicy(mailboxes[0]) {
		return nil, false, nil
	}
	c := copies{mailbox: mailboxes[0], names: mailboxes, ttl: s.longestTTL()}
	ids, err = s.Recent.depositUnknown(ctx, packed, c, func(ctx context.Context, all []copies) ([]string, error) {
		done = true
		b := s.batchOf(ctx, packed, all)
		if err := s.charge(ctx, b.cost()); err != nil {
			return nil, err
		}
		ids, err := s.Ordinary.AddUnlessPolicy(ctx, b.envelopes[0])
		if err == nil {
			s.notify(all, ids)
		}
		s.countRefused(all, nil, err)
		return ids, err
	})
	return ids, done && !errors.Is(err, storage.ErrChanged), err
}

// ErrNotKept means that all recipients of an envelope are missing on this relay's list of owners.
var ErrNotKept = errors.New(verdict.NotKept + ", and no recipient of this envelope is one of them")

// Owners is the list of owners for whom this relay keeps mail.
type Owners interface {
	// Keeps reports whether the relay keeps mail for id.
	Keeps(id did.ID) bool
	// Names reports whether id itself is on the list, which may also stand for everyone.
	Names(id did.ID) bool
}

// keepOwners returns the recipients on this relay's list of owners. If there are others, it charges a
// deposit for all. It returns ErrNotKept if no recipient is left.
func (s *Service) keepOwners(ctx context.Context, packed []byte, named []did.ID) ([]did.ID, error) {
	if s.Owners == nil || !slices.ContainsFunc(named, func(id did.ID) bool { return !s.Owners.Keeps(id) }) {
		return named, nil
	}
	if err := s.charge(ctx, cost(packed, len(named))); err != nil {
		return nil, err
	}
	owners := slices.DeleteFunc(named, func(id did.ID) bool { return !s.Owners.Keeps(id) })
	if len(owners) == 0 {
		return nil, ErrNotKept
	}
	return owners, nil
}

// ttl returns the time from deposit to expiry of an envelope, or zero for the default of Store. An envelope
// has one for all mailboxes. It is the TTL of the owners on the list only if all mailboxes are theirs:
// otherwise a sender who adds one of them could fill the mailboxes of others for longer.
func (s *Service) ttl(all []copies) time.Duration {
	if s.Owners == nil || slices.ContainsFunc(all, func(c copies) bool { return !s.Owners.Names(did.ID(c.mailbox)) }) {
		return 0
	}
	return s.OwnerTTL
}

// maxControllable is how many DIDs are remembered, in about 300 KB of memory.
const maxControllable = 4096

// controllableCache remembers the DIDs that somebody can prove control of, because finding that out takes a square root on the curve of
// their key. It forgets all when it is full. The zero value is ready for use.
type controllableCache struct {
	mu    sync.RWMutex // guards known
	known map[[sha256.Size]byte]struct{}
}

// isControllable reports whether id.CheckControllable returns nil.
func (c *controllableCache) isControllable(id did.ID) bool {
	hash := sha256.Sum256([]byte(id))
	c.mu.RLock()
	_, known := c.known[hash]
	c.mu.RUnlock()
	if known || id.CheckControllable() != nil {
		return known
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.known == nil || len(c.known) == maxControllable {
		c.known = map[[sha256.Size]byte]struct{}{}
	}
	c.known[hash] = struct{}{}
	return true
}
