package engine

import (
	"cmp"
	"context"
	"path"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/appliance/internal/monitor/problemkind"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/migration"
	"github.com/holdmail/holdmail/storage/redis"
)

// replacedStore is a store that had mail when the relay found another one in its place.
type replacedStore struct {
	Engine    string         `json:"engine"`
	Name      string         `json:"name"`
	Origin    storage.Origin `json:"origin"`
	Since     time.Time      `json:"since"`
	MailUntil time.Time      `json:"mailUntil,omitzero"` // zero once its report has ended
	// Migration is the trace of the last migration that has brought its mail. The entry stays for this, because the store
	// may come back for more mail, and the same trace then proves nothing.
	Migration string `json:"migration,omitempty"`
	// progress is set if it is a copy of the file that took its place. The entry stays, so that its return is no restore.
	progress
}

// maxReplaced is how many of these a relay remembers.
const maxReplaced = 32

// Lost returns when the relay has found a new store in the place of the one that it had, or the zero time. It does not
// wait for Status.
func (l *LeftBehind) Lost() time.Time { return *cmp.Or(l.lost.Load(), &time.Time{}) }

// publishLost sets the result of Lost. The report lasts as long as the lost mail would have, and at least as long as a usual
// message, because policies are lost too.
func (l *LeftBehind) publishLost() {
	current := &l.record.Current
	if !current.Lost.IsZero() && current.LostUntil.IsZero() { // release 6 wrote the record
		current.LostUntil = current.Lost.Add(current.TTL)
	}
	if !l.now().Before(current.LostUntil) {
		current.Lost, current.LostUntil = time.Time{}, time.Time{}
	}
	l.lost.Store(new(current.Lost))
}

// compare notes what it means if the store in use is another one than the store before in the same place.
func (l *LeftBehind) compare(ctx context.Context, before usedStore) error {
	current, now := &l.record.Current, l.now()
	current.Lost, current.LostUntil, current.Earlier = before.Lost, before.LostUntil, before.Earlier
	current.Empty, current.MailUntil = before.Empty, before.MailUntil
	// Another URL is another place: a relay on Redis follows mail that is moved to the database of its setting.
	if current.Origin == before.Origin || before.Origin == (storage.Origin{}) || current.URL != before.URL {
		return nil
	}
	isNew, err := l.isNew(ctx, before)
	if err != nil {
		return err
	}
	current.Lost, current.LostUntil, current.Empty, current.MailUntil = time.Time{}, time.Time{}, false, time.Time{}
	current.Earlier = slices.Concat([]storage.Origin{before.Origin}, before.Earlier[:min(len(before.Earlier), maxFormer-1)])
	if isNew && before.Left.IsZero() { // an owner who comes back to a folder may have emptied it
		current.Lost, current.LostUntil = now, times.Later(now.Add(l.config.MessageTTL), before.MailUntil)
		l.log.Error("the store is a new one, and the mail of the one before is lost: see holdmail doctor", "store", current.Name)
	}
	if !before.Empty && before.MailUntil.IsZero() && !before.Lost.IsZero() { // release 6 did not record whether it had mail
		before.MailUntil = now.Add(before.TTL)
	}
	if !isNew || !before.isDeleted() {
		l.addReplaced(before)
	}
	return nil
}

// addReplaced remembers a store that is no longer in its place, if it has mail.
func (l *LeftBehind) addReplaced(u usedStore) {
	entry := replacedStore{Engine: u.Engine, Name: u.Name, Origin: u.Origin, Since: l.now(), MailUntil: u.MailUntil}
	if !entry.Since.Before(entry.MailUntil) {
		return
	}
	if lost := l.record.Current.Lost; u.is(l.record.Current) && !lost.IsZero() {
		entry.Since = lost
	}
	all := []replacedStore{entry}
	for _, earlier := range l.record.Replaced {
		if earlier.Origin == u.Origin && !earlier.isCopy() {
			all[0].Migration = earlier.Migration
		} else if len(all) < maxReplaced {
			all = append(all, earlier)
		}
	}
	l.record.Replaced = all
}

// checkReplaced returns the replaced stores whose mail the relay lacks. It forgets a store when that has ended.
func (l *LeftBehind) checkReplaced(ctx context.Context) (found []status.LeftBehind) {
	var kept []replacedStore
	for _, r := range l.record.Replaced {
		if r.isCopy() {
			if l.now().Before(r.MailUntil) {
				found = append(found, r.reportOfCopy())
			} else {
				r.MailUntil = time.Time{}
			}
			kept = append(kept, r)
			continue
		}
		if r.Origin == l.record.Current.Origin || !l.now().Before(r.MailUntil) {
			r.MailUntil = time.Time{}
		} else if trace := l.migrationFrom(ctx, r.Origin); trace != "" && trace != r.Migration {
			r.MailUntil, r.Migration = time.Time{}, trace
		}
		if !r.MailUntil.IsZero() || r.Migration != "" {
			kept = append(kept, r)
		}
		if !r.MailUntil.IsZero() && !r.Since.Equal(l.record.Current.Lost) { // Lost reports the latter
			found = append(found, status.LeftBehind{Store: r.Name, Since: r.Since, Replaced: true, Remedy: l.remedyForReplaced(r)})
		}
	}
	l.record.Replaced = kept
	return found
}

// migrationFrom returns the trace that the last migration from a store has left in the one in use, or "".
func (l *LeftBehind) migrationFrom(ctx context.Context, from storage.Origin) string {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	for row, err := range l.store.Table.Scan(ctx, migration.RecordKey(from), "", 1) {
		if err == nil {
			return string(row.Value)
		}
	}
	return ""
}

// endDismissed ends the report of a replaced store whose loss the owner has dismissed.
func (l *LeftBehind) endDismissed() {
	if l.Dismissed == nil || len(l.record.Replaced) == 0 {
		return
	}
	at := l.Dismissed()[problemkind.StoreLost.Key()]
	for i, r := range l.record.Replaced {
		if r.Since.Equal(at) {
			l.record.Replaced[i].MailUntil = time.Time{}
		}
	}
}

// isNew reports whether the store in use has begun empty, rather than as a restore, a copy or the target of a migration.
// A store in Redis that is older than the one before was restored, unless this relay has begun it at a wrong time. Its mail
// proves nothing: it may have arrived since.
func (l *LeftBehind) isNew(ctx context.Context, before usedStore) (bool, error) {
	current := l.record.Current
	isOlder := current.Engine == "redis" && !l.begunHere && !current.Created.After(before.Created)
	if isOlder || l.atStart != (positions{}) || slices.Contains(current.Earlier, current.Origin) {
		return false, nil
	}
	migrations, _ := path.Split(migration.RecordKey(storage.Origin{}))
	for _, err := range l.store.Table.Scan(ctx, migrations, "", 1) {
		return false, err
	}
	return true, nil
}

// identify asks Redis which store is in use, and reports whether the relay knows. The server may start after the relay, and
// may lose its keys at any time.
func (l *LeftBehind) identify(ctx context.Context) bool {
	server, ok := l.store.Mail.(*redis.Transfer)
	if !ok {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	before := l.record.Current
	origin, created, begunHere, err := server.Identify(ctx)
	if err != nil || l.identified && origin == before.Origin {
		return err == nil
	}
	url, err := redis.Locate(ctx, l.config.RedisURL, ranOnRedis(l.config))
	if err != nil {
		return false
	}
	l.record.Current.Origin, l.record.Current.Created, l.record.Current.URL = origin, created, url
	l.begunHere = begunHere
	if l.compare(ctx, before) != nil {
		l.record.Current = before
		return false
	}
	l.identified = true
	l.lookForMail(ctx)
	return true
}
