package engine

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/relay/hookqueue"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/parcel"
	"github.com/holdmail/holdmail/storage"
)

// A store that is hidden or gone cannot be asked for its mail. The record of the store in use therefore says whether it has
// mail, and when the last of it expires.

// arrivals collects how long the mail lasts that has arrived since the record was last brought up to date.
type arrivals struct {
	longest atomic.Int64  // a time.Duration; 0 if nothing has arrived
	stored  atomic.Bool   // an envelope or a delivery has reached the disk since the start
	signal  chan struct{} // buffers one signal that something has arrived
}

// during notes mail before it is written, so that the record reaches the disk about as soon as the mail. It notes the mail
// again afterwards, because the store may have been found empty meanwhile.
func (a *arrivals) during(ttl time.Duration) (end func()) {
	a.note(ttl)
	return func() { a.note(ttl) }
}

func (a *arrivals) note(ttl time.Duration) {
	for {
		before := a.longest.Load()
		if before >= int64(ttl) {
			return
		}
		if a.longest.CompareAndSwap(before, int64(ttl)) {
			break
		}
	}
	select {
	case a.signal <- struct{}{}:
	default:
	}
}

// watched returns s with parts that note all mail that they store.
func (s Stores) watched(c config.Config) Stores {
	a, webhooks := &arrivals{signal: make(chan struct{}, 1)}, s.Webhooks
	s.arrivals = a
	s.Mailbox = watchedMail{s.Mailbox, a, c.MessageTTL}
	if s.Ordinary != nil {
		s.Ordinary = watchedOrdinary{s.Ordinary, a, c.MessageTTL}
	}
	s.Webhooks = func(computer storage.Computer) (hookqueue.Store, hookqueue.Registry) {
		store, registry := webhooks(computer)
		return watchedQueue{store, a, c.Webhook.TTL}, registry
	}
	s.ParcelRows = watchedRows{s.Rows, a, c.OpenPayload.TTL}
	return s
}

type watchedMail struct {
	MailStore
	arrivals *arrivals
	usualTTL time.Duration
}

func (m watchedMail) AddAll(ctx context.Context, all []storage.Envelope) ([][]string, error) {
	var longest time.Duration
	for _, e := range all {
		longest = max(longest, cmp.Or(e.TTL, m.usualTTL))
	}
	defer m.arrivals.during(longest)()
	ids, err := m.MailStore.AddAll(ctx, all)
	if err == nil && len(ids) > 0 {
		m.arrivals.stored.Store(true)
	}
	return ids, err
}

type watchedOrdinary struct {
	mailbox.Ordinary
	arrivals *arrivals
	usualTTL time.Duration
}

func (m watchedOrdinary) AddUnlessPolicy(ctx context.Context, e storage.Envelope) ([]string, error) {
	defer m.arrivals.during(cmp.Or(e.TTL, m.usualTTL))()
	return m.Ordinary.AddUnlessPolicy(ctx, e)
}

type watchedQueue struct {
	hookqueue.Store
	arrivals *arrivals
	ttl      time.Duration
}

func (q watchedQueue) Add(ctx context.Context, d storage.Delivery) error {
	defer q.arrivals.during(q.ttl)()
	err := q.Store.Add(ctx, d)
	if err == nil {
		q.arrivals.stored.Store(true)
	}
	return err
}

type watchedRows struct {
	storage.Rows
	arrivals *arrivals
	ttl      time.Duration
}

func (r watchedRows) Change(ctx context.Context, c storage.RowChange) error {
	if !c.Frees && len(c.Set) > 0 {
		defer r.arrivals.during(r.ttl)()
	}
	return r.Rows.Change(ctx, c)
}

// takeArrivals enters new mail in the record. It adds a sixteenth to the time, so that steady traffic seldom changes the record.
func (l *LeftBehind) takeArrivals() {
	ttl, now, current := time.Duration(l.arrivals.longest.Swap(0)), l.now(), &l.record.Current
	if ttl == 0 {
		return
	}
	if current.MailUntil.Before(now.Add(ttl)) {
		current.MailUntil = now.Add(ttl + ttl/16)
	}
	current.Empty = false
	if l.config.Engine == "bolt" && l.arrivals.stored.Load() { // after a power cut, this one step shows a copy from before the start
		current.Position = max(current.Position, l.position+1)
	}
}

// lookForMail enters in the record whether the store has mail now. Other relays, a restore or a migration may have brought it.
func (l *LeftBehind) lookForMail(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	current := &l.record.Current
	switch found, err := l.hasMail(ctx); {
	case err != nil:
	case !found:
		current.Empty, current.MailUntil = true, time.Time{}
	case current.MailUntil.IsZero():
		current.Empty, current.MailUntil = false, l.now().Add(current.TTL)
	}
}

// hasMail reports whether the store in use has a message, a webhook delivery or an OpenPayload message.
func (l *LeftBehind) hasMail(ctx context.Context) (bool, error) {
	if mail, err := l.figures.Totals(ctx); err != nil || mail.Messages > 0 {
		return true, err
	}
	for _, err := range l.store.Hooks.List(ctx, "") {
		return true, err
	}
	bytes, _, err := parcel.New(parcel.Options{Table: l.store.Table}).Usage(ctx)
	return bytes > 0, err
}

// now returns the time for the record.
func (l *LeftBehind) now() time.Time { return l.clock.Now().UTC().Truncate(time.Millisecond) }

// followClock moves the ends of reports along when the clock is set forward, as on a board without a clock of its own.
func (l *LeftBehind) followClock() {
	now := l.now()
	boot := now.Add(-l.clock.Elapsed())
	jump := boot.Sub(l.boot)
	l.boot = boot
	if jump < time.Minute {
		return
	}
	latest := now.Add(l.record.Current.TTL)
	move := func(end *time.Time) {
		if !end.IsZero() && end.Before(latest) {
			*end = end.Add(min(jump, latest.Sub(*end)))
		}
	}
	move(&l.record.Current.MailUntil)
	move(&l.record.Current.LostUntil)
	for i := range l.record.Replaced {
		move(&l.record.Replaced[i].MailUntil)
	}
}
