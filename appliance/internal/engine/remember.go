package engine

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/migration"
	"github.com/holdmail/holdmail/storage/redis"
	"github.com/holdmail/holdmail/storage/table"
)

// maxFormer is how many former stores a relay remembers.
const maxFormer = 8

// Remember records the store that a relay has opened, and returns what finds mail in its former stores. Call it before
// the first deposit. It reads no other store, and only logs an error.
func Remember(c config.Config, opened Stores, log *slog.Logger) *LeftBehind {
	l := &LeftBehind{config: c, log: log, record: newRecord(c), store: migration.Store{Table: table.Table{Rows: opened.Rows}}}
	l.figures, l.arrivals, l.clock = opened.Figures, opened.arrivals, opened.clock
	l.boot = l.now().Add(-l.clock.Elapsed())
	switch s := opened.Figures.(type) {
	case *bolt.Store:
		l.store.Mail, l.store.Hooks = s.Transfer(), s.Hooks()
		l.record.Current.Origin, _ = s.Transfer().Origin(context.Background()) // a file always has one
		l.atStart.Envelope, l.atStart.Delivery, _ = s.Transfer().Newest()      // without them, no mail counts as copied
	case *redis.Store:
		l.store.Mail, l.store.Hooks = s.Transfer(), s.Hooks()
	}
	all := readRecords(c)
	past := pastOf(l.record, all, c)
	for _, earlier := range all {
		if l.record.sameRelay(earlier, c.StateFolder) {
			l.record.Replaced = append(l.record.Replaced, earlier.Replaced...)
		}
	}
	l.record.follow(past, c, l.now())
	if i := slices.IndexFunc(past, l.record.Current.is); i >= 0 && c.Engine != "memory" {
		_ = l.compare(context.Background(), past[i]) // a file that cannot be read is a problem of its own
	}
	if c.Engine == "bolt" {
		l.lookForMail(context.Background())
	}
	l.publishLost()
	if c.Engine == "memory" && len(l.record.Former)+len(l.record.Replaced) == 0 { // such a relay needs no file
		l.saved = l.record.text()
		return l
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.save() {
		l.record.removeReplaced(all, c.StateFolder)
	}
	return l
}

// pastOf returns the stores that the relay of r has used.
func pastOf(r record, all []record, c config.Config) (past []usedStore) {
	for _, earlier := range all {
		if r.sameRelay(earlier, c.StateFolder) {
			past = slices.Concat(past, []usedStore{earlier.Current}, earlier.Former)
		}
	}
	if past == nil {
		return notedStores(c, r.Current.TTL)
	}
	return past
}

// notedStores returns the stores that a version without records has left traces of. The default data folder may have the
// traces of another relay, so only a relay with a settings file believes them.
func notedStores(c config.Config, ttl time.Duration) (all []usedStore) {
	if c.DataFolder == c.StateFolder && c.File == "" {
		return nil
	}
	last, literal := c.Noted()
	if url := redis.WithoutLogin(last); !filepath.IsAbs(last) && last != "" && url != "" {
		all = append(all, usedStore{Engine: "redis", Name: last, URL: url, TTL: ttl})
	}
	for _, folder := range []string{c.DataFolder, literal} {
		if _, err := os.Stat(filepath.Join(folder, config.DatabaseName)); err == nil && filepath.IsAbs(folder) {
			all = append(all, usedStore{Engine: "bolt", Name: folder, TTL: ttl})
		}
	}
	return all
}

// follow gives a new record its past.
func (r *record) follow(past []usedStore, c config.Config, now time.Time) {
	r.Current.First = now
	var shared *positions
	if i := slices.IndexFunc(past, r.Current.is); i >= 0 {
		before := past[i]
		r.Current.First, shared = before.First, before.Shared
		if r.Current.Engine == "redis" { // until the server has answered
			r.Current.Origin, r.Current.Created, r.Current.URL = before.Origin, before.Created, before.URL
		}
	}
	noted, _ := c.Noted()
	for _, u := range past {
		if u.Engine == "memory" || u.is(r.Current) || slices.ContainsFunc(r.Former, u.is) || len(r.Former) == maxFormer {
			continue
		}
		if u.Left.IsZero() {
			u.Left = now
			if u.Origin == r.Current.Origin && u.Origin != (storage.Origin{}) {
				u.Copied = noted == u.Name
				if !u.First.IsZero() && r.Current.First.Equal(now) { // a copy has the mail of its original
					r.Current.First = u.First
				}
				if !u.Copied { // a relay that goes back and forth between two copies has parted them earlier
					u.Shared = shared
				}
			}
		}
		r.Former = append(r.Former, u)
	}
}
