package engine

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/migration"
	"github.com/holdmail/holdmail/storage/redis"
)

const (
	// maxCounted is how many envelopes, and how many deliveries, are read in a former store.
	maxCounted = 1000
	// readTimeout is how long a server may take. If it takes longer, the result holds for slowPause.
	readTimeout = 2 * time.Second
	slowPause   = 4 * time.Minute
	// identifyInterval is how soon a relay that nobody asks notices a new store in Redis.
	identifyInterval = time.Minute
)

// LeftBehind finds the mail in the stores that a relay has used before. It changes none of them, and forgets a store once
// that has nothing which the relay lacks. It also notices a new store in the place of the one in use.
type LeftBehind struct {
	config  config.Config
	log     *slog.Logger
	store   migration.Store // in use, without Hooks
	atStart positions       // of its file
	lost    atomic.Pointer[time.Time]

	mu         sync.Mutex // guards the rest; held while stores are read
	record     record
	identified bool // Redis has said which store is in use
	found      []status.LeftBehind
	pausedAt   time.Time
}

// Run logs what Status finds at the start. It then asks Redis at intervals which store is in use, until ctx ends.
func (l *LeftBehind) Run(ctx context.Context) {
	for _, found := range l.Status(ctx) {
		l.log.Warn(found.Summary() + ": " + found.Remedy)
	}
	for l.config.Engine == "redis" {
		select {
		case <-ctx.Done():
			return
		case <-time.After(identifyInterval):
		}
		l.mu.Lock()
		l.identify(ctx)
		l.mu.Unlock()
	}
}

// Status returns the former stores that have mail or cannot be read.
func (l *LeftBehind) Status(ctx context.Context) []status.LeftBehind {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.identify(ctx)
	if time.Since(l.pausedAt) < slowPause {
		return l.found
	}
	before := l.record
	var found []status.LeftBehind
	var kept []usedStore
	for _, u := range l.record.Former {
		left, keep := l.check(ctx, &u)
		if left != nil {
			found = append(found, *left)
		}
		if keep {
			kept = append(kept, u)
		}
	}
	if ctx.Err() != nil { // the errors say nothing about the stores
		l.pausedAt = time.Time{}
		return l.found
	}
	l.found = found
	l.record.Former = kept
	if !reflect.DeepEqual(before, l.record) {
		l.save()
	}
	return found
}

func (l *LeftBehind) save() (saved bool) {
	err := l.record.save(l.config)
	if err != nil {
		l.log.Warn("the store in use cannot be recorded, so mail that a change of the settings leaves behind may go unnoticed", "cause", err)
	}
	return err == nil
}

// check returns what is wrong with a former store, or nil, and whether to look at it again.
func (l *LeftBehind) check(ctx context.Context, u *usedStore) (left *status.LeftBehind, keep bool) {
	if u.Engine == "redis" && l.identified && l.isTwin(*u) || l.servesAnother(*u) { // the same store by another URL, or not ours
		return nil, false
	}
	waiting, err := l.read(ctx, *u)
	mayHaveMail := time.Since(u.Left) < u.TTL
	switch {
	case waiting.InUse, u.Engine == "bolt" && errors.Is(err, fs.ErrNotExist): // its disk may be mounted later
		return nil, mayHaveMail
	case err != nil && (!mayHaveMail || u.Copied || l.hasMigrated(ctx, *u)):
		return nil, false
	case err != nil:
		return l.unreadable(*u, err), true
	case !mayHaveMail && len(waiting.Records) > 0: // a closed store does not age over a reboot
		return nil, true
	}
	u.Origin = waiting.Origin
	left = &status.LeftBehind{Store: u.Name, Since: u.Left, Partial: waiting.Partial, Remedy: l.remedy(*u, l.isTwin(*u) || waiting.HasRow)}
	for _, r := range l.lacking(ctx, u, waiting) {
		if r.Delivery == "" {
			left.Messages += r.Copies
		} else {
			left.Deliveries++
		}
	}
	if left.Messages+left.Deliveries == 0 {
		return nil, false
	}
	return left, true
}

// isTwin reports whether a store is a copy of the one in use, or its original.
func (l *LeftBehind) isTwin(u usedStore) bool {
	return u.Origin != storage.Origin{} && u.Origin == l.record.Current.Origin
}

// servesAnother reports whether another relay of this user has a store, running or not.
func (l *LeftBehind) servesAnother(u usedStore) bool {
	return slices.ContainsFunc(readRecords(l.config), func(r record) bool {
		return !l.record.sameRelay(r, l.config.StateFolder) && r.Current.is(u)
	})
}

// read lists what a former store has. HasRow means that mail was migrated there from the store in use.
func (l *LeftBehind) read(ctx context.Context, u usedStore) (storage.Waiting, error) {
	c := u.in(l.config)
	row := migration.RecordKey(l.record.Current.Origin)
	if u.Engine != "redis" {
		if isHidden(c) {
			return storage.Waiting{}, errors.New("the service cannot see home folders")
		}
		return bolt.ReadWaiting(DataFile(c), clock.System{}, maxCounted, row)
	}
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	waiting, err := redis.ReadWaiting(ctx, c.RedisURL, clock.System{}, maxCounted, row)
	if time.Since(began) >= readTimeout {
		l.pausedAt = time.Now()
	}
	return waiting, err
}

// isHidden reports whether the data folder is in a home folder that the sandbox of the system service hides.
func isHidden(c config.Config) bool {
	if c.StateFolder != "/var/lib/holdmail" || !strings.HasPrefix(c.DataFolder, "/home/") {
		return false
	}
	_, err := os.Stat(filepath.Dir(c.DataFolder))
	return errors.Is(err, fs.ErrNotExist)
}

func (l *LeftBehind) hasMigrated(ctx context.Context, u usedStore) bool {
	row, err := l.store.Table.Get(ctx, migration.RecordKey(u.Origin))
	return err == nil && row != nil
}

// lacking returns the records of a former store that the one in use has never had.
func (l *LeftBehind) lacking(ctx context.Context, u *usedStore, waiting storage.Waiting) []storage.WaitingRecord {
	if u.Shared == nil && l.isTwin(*u) {
		u.Shared = &l.atStart
	}
	records := slices.DeleteFunc(waiting.Records, func(r storage.WaitingRecord) bool {
		switch {
		case waiting.HasRow && r.Received.Before(u.First):
			return true
		case u.Shared == nil:
			return false
		case r.Delivery == "":
			return r.Position <= u.Shared.Envelope
		}
		return r.Position <= u.Shared.Delivery
	})
	if rest, err := migration.Uncopied(ctx, l.store, u.Origin, records); err == nil {
		return rest
	}
	return records // the relay serves none of them while its store fails
}
