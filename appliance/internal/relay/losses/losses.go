// Package losses is the record of what a relay has accepted and nobody has collected, and of what it has refused for lack
// of room: in all, for each mailbox, and for each hook. It also finds what is about to expire.
//
// The engines list what has expired in the commit that removes it, and this package turns their lists into counts. It knows
// no HTTP calls, and stores DIDs only as hashes.
package losses

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"log/slog"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/relay/losses/tally"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/table"
)

const (
	day = 24 * time.Hour
	// Keep is how long the counts of a listed owner or a hook are kept after their last change.
	Keep = 90 * day
	// savePause is the shortest time between two writes of what was counted in memory.
	savePause = 10 * time.Second
)

// Owners is the relay's list of owners.
type Owners interface {
	Names(id did.ID) bool
	All() iter.Seq[did.ID]
}

// Options configure a Record.
type Options struct {
	Rows storage.Rows
	Mail interface {
		List(ctx context.Context, recipient, after string) iter.Seq2[storage.Message, error]
		Ready(context.Context) error
	}
	// RemoveExpired removes everything that has expired from the store. It writes nothing if nothing has.
	RemoveExpired func(context.Context) error
	Owners        Owners // nil if there is no list

	Caps storage.Caps
	// SourceBytes is one network's share of all mail, or 0 if there is no such limit.
	SourceBytes int64
	// ShortestTTL and LongestTTL are the range of the times for which the settings keep mail and webhooks.
	ShortestTTL, LongestTTL time.Duration
	// Warn sends a text to the owner of a mailbox, and reports whether a URL has accepted it.
	Warn func(ctx context.Context, mailbox, text string) bool
	// Ring tells the owners of mailboxes that they have mail. It must not block.
	Ring func(mailboxes []string)

	Now func() time.Time // the best known wall-clock time
	Log *slog.Logger
}

// Record is the record of losses. Relays that share a store share it. It is safe for concurrent use.
type Record struct {
	Options
	refusals unjudged
	unlisted lastRefused
	tally    *tally.Tally[counts]
	fetches  fetches

	updating turn // guards migrated
	migrated bool

	inspecting turn               // guards inspected and origin
	inspected  map[did.ID]waiting // of the listed owners
	origin     time.Time          // the wall-clock time minus the store's age, when inspected was begun

	warning turn             // guards retries
	retries map[did.ID]retry // of warnings that have failed
}

// New returns the record in a store. Run keeps it up to date.
func New(o Options) *Record {
	m := tally.Memo[counts]{Rows: o.Rows, Prefix: table.Local + "lost/"}
	m.Limits[tally.Stranger] = tally.Limit{Max: 4096, Keep: 30 * day}
	m.Limits[tally.Known] = tally.Limit{Max: 4096, Keep: Keep}
	m.Limits[tally.Listed] = tally.Limit{Max: 1 << 17, Keep: Keep}
	m.Limits[tally.Total] = tally.Limit{Keep: 100 * 365 * day}
	return &Record{
		Options: o, tally: tally.New(m, nil), refusals: unjudged{came: make(chan struct{}, 1)},
		fetches:  fetches{changed: make(chan struct{}, 1)},
		updating: make(turn, 1), inspecting: make(turn, 1), warning: make(turn, 1),
	}
}

func (r *Record) isListed(owner string) bool { return r.Owners != nil && r.Owners.Names(did.ID(owner)) }

// MailRefused counts an envelope for which there was no room in a mailbox. It does not block.
func (r *Record) MailRefused(mailbox string) {
	r.count(allMail, mailbox, counts{Refused: one(r.Now())}, true)
}

// ParcelRefused is like MailRefused, for an envelope of OpenPayload.
func (r *Record) ParcelRefused(owner string) {
	r.count(allOpenPayload, owner, counts{Refused: one(r.Now())}, true)
}

// ParcelExpired counts a message of OpenPayload that has expired, perhaps early because of its sender. It does not block.
func (r *Record) ParcelExpired(owner string, shortened bool) {
	r.count(allOpenPayload, owner, counts{Expired: one(r.Now())}, !shortened)
}

// count adds to a total and to the record of an owner. A loss that matters also counts for all listed owners.
func (r *Record) count(totalKey, owner string, c counts, matters bool) {
	events := []event{total(totalKey, c), {Key: keyOf(owner), Value: c}}
	isListed := r.isListed(owner)
	if isListed {
		events[1].Rank = tally.Listed
		if c.Refused.N > 0 {
			events[1].Value.MaxBytes = r.Caps.RecipientBytes
			events[1].Value.MaxMessages = r.Caps.RecipientMessages
			r.refusals.add(did.ID(owner), c.Refused)
		}
		if matters {
			events[1].Value.Missed = c.Expired
			events = append(events, ofListed(c))
		}
	}
	if !isListed && c.Refused.N > 0 {
		r.unlisted.add(did.ID(owner), c.Refused)
		events = append(events, total(allUnlisted, counts{Refused: c.Refused, MaxBytes: r.Caps.RecipientBytes, MaxMessages: r.Caps.RecipientMessages}))
	}
	r.tally.Add(events...)
}

// namesOf returns the names under which the store keeps mail that waits for an owner.
func namesOf(owner did.ID) []string {
	names := []string{string(owner), mailbox.OutboxOf(string(owner))}
	if former := owner.Former(); former != "" {
		names = append(names, string(former))
	}
	return names
}

// Of returns the losses of an owner.
func (r *Record) Of(ctx context.Context, owner did.ID) (status.Losses, error) {
	r.updateBriefly(ctx)
	var sum counts
	for _, name := range append(namesOf(owner), mailbox.ArchiveOf(string(owner))) {
		c, err := r.tally.Get(ctx, keyOf(name))
		if err != nil {
			return status.Losses{}, err
		}
		sum = sum.Then(c)
	}
	return sum.losses(), nil
}

// All returns the totals, without the webhooks that are about to expire. After an error they may lack a part.
func (r *Record) All(ctx context.Context) (status.AllLosses, error) {
	errUpdate := r.update(ctx)
	if IsDown(errUpdate) {
		return status.AllLosses{}, errUpdate
	}
	r.judgeRefusals(ctx)
	all, err := r.totals(ctx)
	if err != nil {
		return all, err
	}
	soon, err := r.runningOut(ctx)
	for _, m := range soon {
		all.ExpiringMail = Sum(all.ExpiringMail, m.Expiring)
	}
	if err == nil && all.Listed.Refused.Count > 0 {
		all.Full, _, err = r.full(ctx)
	}
	all.FullUnlisted = r.fullUnlisted(ctx)
	return all, cmp.Or(errUpdate, err)
}

func (r *Record) totals(ctx context.Context) (all status.AllLosses, err error) {
	for key, to := range map[string]*status.Losses{allMail: &all.Mail, allWebhooks: &all.Webhooks, allOpenPayload: &all.OpenPayload, allListed: &all.Listed} {
		c, err := r.tally.Get(ctx, key)
		if err != nil {
			return all, err
		}
		*to = c.losses()
		if key == allListed {
			all.NoRoom = c.NoRoom.loss()
		}
	}
	return all, nil
}

// Run keeps the record up to date and warns owners, until ctx ends. It writes only after a loss, and when a wallet has left
// mail that it has fetched.
func (r *Record) Run(ctx context.Context) {
	var g sync.WaitGroup
	defer g.Wait()
	g.Go(func() { r.tally.Run(ctx, savePause) })
	g.Go(func() { r.keepFetches(ctx) })
	g.Go(func() { r.watchRefusals(ctx) })
	tick := time.NewTicker(r.interval())
	defer tick.Stop()
	log := lossLog{log: r.Log}
	log.tell(r.totals(ctx))
	for {
		if err := errors.Join(r.update(ctx), r.WarnOwners(ctx)); err != nil && ctx.Err() == nil {
			r.Log.Debug("the record of losses is not up to date", "cause", err) // the store logs its own troubles
		}
		log.tell(r.totals(ctx))
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// Close saves what is still in memory, also on a full disk. Call it after Run and the last request.
func (r *Record) Close(ctx context.Context) error {
	r.judgeRefusals(ctx)
	// The counts matter more than the fetches, which may take all the time that ctx has. If they fail here, they are tried again.
	_ = r.tally.Save(ctx)
	return errors.Join(r.saveFetches(ctx), r.tally.Close(ctx))
}

// IsDown reports whether an error means that the store's server does not answer. Further calls would each wait for it.
func IsDown(err error) bool {
	return errors.Is(err, storage.ErrUnavailable) && !errors.Is(err, storage.ErrNotReplicated)
}
