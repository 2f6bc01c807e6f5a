package engine

import (
	"cmp"
	"context"
	"path"
	"slices"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/migration"
	"github.com/holdmail/holdmail/storage/redis"
)

// Lost returns when the relay has found a new store in the place of the one that it had, or the zero time. It does not
// wait for Status.
func (l *LeftBehind) Lost() time.Time { return *cmp.Or(l.lost.Load(), &time.Time{}) }

// compare notes whether the store in use is a new one in the place of the store before.
func (l *LeftBehind) compare(ctx context.Context, before usedStore) error {
	now := &l.record.Current
	now.Lost, now.Earlier = before.Lost, before.Earlier
	// Another URL is another place: a relay on Redis follows mail that is moved to the database of its setting.
	if now.Origin != before.Origin && before.Origin != (storage.Origin{}) && now.URL == before.URL {
		isNew, err := l.isNew(ctx)
		if err != nil {
			return err
		}
		now.Lost = time.Time{}
		now.Earlier = slices.Concat([]storage.Origin{before.Origin}, before.Earlier[:min(len(before.Earlier), maxFormer-1)])
		if isNew {
			now.Lost = time.Now().UTC().Truncate(time.Millisecond)
			l.log.Error("the store is a new one, and the mail of the one before is lost: see holdmail doctor", "store", now.Name)
		}
	}
	l.lost.Store(new(now.Lost))
	return nil
}

// isNew reports whether the store in use has begun empty, rather than as a restore, a copy or the target of a migration.
func (l *LeftBehind) isNew(ctx context.Context) (bool, error) {
	if l.atStart != (positions{}) || slices.Contains(l.record.Current.Earlier, l.record.Current.Origin) {
		return false, nil
	}
	migrations, _ := path.Split(migration.RecordKey(storage.Origin{}))
	for _, err := range l.store.Table.Scan(ctx, migrations, "", 1) {
		return false, err
	}
	return true, nil
}

// identify asks Redis which store is in use. The server may start after the relay, and may lose its keys at any time.
func (l *LeftBehind) identify(ctx context.Context) {
	if l.config.Engine != "redis" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	before := l.record.Current
	origin, err := l.store.Mail.Origin(ctx)
	if err != nil || l.identified && origin == before.Origin {
		return
	}
	url, err := redis.Locate(ctx, l.config.RedisURL, ranOnRedis(l.config))
	if err != nil {
		return
	}
	l.record.Current.Origin = origin
	l.record.Current.URL = url
	if l.compare(ctx, before) != nil {
		l.record.Current = before
		return
	}
	l.identified = true
	l.save()
}
