package engine

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/hang"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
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
	// emptyInterval is how soon the record says that a file has no mail any more. Each change of the record is a write.
	emptyInterval = 5 * time.Minute
	// arrivalPause is the shortest time between two updates of the record for new mail.
	arrivalPause = time.Second
	// closeTimeout is how long a relay that stops waits for the last update.
	closeTimeout = time.Second
)

// LeftBehind finds the mail in the stores that a relay has used before. It changes none of them, and forgets a store once
// that has nothing which the relay lacks. It also notices another store in the place of the one in use.
type LeftBehind struct {
	// Dismissed, if not nil, returns the owner's dismissals by their keys. Set it before any call.
	Dismissed func() map[string]time.Time

	config   config.Config
	log      *slog.Logger
	store    migration.Store // the store in use
	figures  Reporter
	arrivals *arrivals
	clock    storage.Clock
	atStart  positions // the newest positions in its file when the relay started
	lost     atomic.Pointer[time.Time]

	writing sync.Mutex // held while the record is written, and taken before mu

	mu         sync.Mutex // guards the rest; held while stores are read
	record     record
	position   uint64    // of the file before the first deposit
	saved      []byte    // the text of the record that is saved, or is being saved
	unsaved    bool      // the last save has failed
	boot       time.Time // when the machine booted, by its clock at the last update
	identified bool      // Redis has said which store is in use
	begunHere  bool      // this process has begun that store
	found      []status.LeftBehind
	pausedAt   time.Time
}

// Run logs what Status finds at the start. It then keeps the record of the store in use up to date, until ctx ends.
func (l *LeftBehind) Run(ctx context.Context) {
	// A disk that hangs must not keep the relay from stopping.
	hang.Unless(ctx.Done(), func() (none struct{}) {
		for _, found := range l.Status(ctx) {
			l.log.Warn(found.Summary() + ": " + found.Remedy)
		}
		if l.config.Engine != "memory" {
			l.watch(ctx)
		}
		return none
	})
}

// watch updates the record when mail arrives, and at intervals.
func (l *LeftBehind) watch(ctx context.Context) {
	interval := emptyInterval
	if l.config.Engine == "redis" {
		interval = identifyInterval
	}
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			l.update(ctx, true)
		case <-l.arrivals.signal:
			l.update(ctx, false)
			tick.Reset(interval)
			times.Sleep(ctx, arrivalPause)
		}
	}
}

// Close records the position of the store, and whether it has mail. Call it after the last request, and before the store is closed. A nil
// LeftBehind does nothing.
func (l *LeftBehind) Close() {
	if l == nil || l.config.Engine == "memory" {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	hang.Unless(ctx.Done(), func() (none struct{}) {
		l.mu.Lock()
		l.readPosition()
		l.updateLocked(ctx, true)
		l.mu.Unlock()
		l.writing.Lock() // another call may be writing the same text
		defer l.writing.Unlock()
		return none
	})
}

// update brings the record up to date. With look, it also asks the store whether it has mail.
func (l *LeftBehind) update(ctx context.Context, look bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.updateLocked(ctx, look)
}

func (l *LeftBehind) updateLocked(ctx context.Context, look bool) {
	l.followClock()
	known := l.identify(ctx)
	if l.config.Engine != "memory" {
		l.takeArrivals()
	}
	if look && known {
		l.lookForMail(ctx)
		l.takeArrivals()
	}
	l.endDismissed()
	l.publishLost()
	l.save()
}

// Status returns the former stores that have mail or cannot be read, and those that had mail when they were replaced.
func (l *LeftBehind) Status(ctx context.Context) []status.LeftBehind {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.updateLocked(ctx, false)
	if time.Since(l.pausedAt) < slowPause {
		return l.found
	}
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
	l.record.Former = kept
	l.found = append(found, l.checkReplaced(ctx)...)
	l.save()
	return l.found
}

// save writes the record if it has changed. It logs the first of a series of failures. It releases mu meanwhile, so that a
// disk that hangs keeps no other caller waiting.
func (l *LeftBehind) save() (saved bool) {
	if bytes.Equal(l.record.text(), l.saved) {
		return true
	}
	l.saved = l.record.text()
	l.mu.Unlock()
	l.writing.Lock()
	defer l.writing.Unlock()
	l.mu.Lock()
	address, text := l.record.Address, l.record.text() // another call may have come in between
	l.saved = text
	l.mu.Unlock()
	path, err := saveRecord(l.config, address, text)
	l.mu.Lock()
	if err == nil {
		l.record.path, l.unsaved = path, false
		return true
	}
	if !l.unsaved {
		l.log.Warn("the store in use cannot be recorded, so mail that a change of the settings leaves behind may go unnoticed", "cause", err)
	}
	l.saved, l.unsaved = nil, true
	return false
}

// check returns what is wrong with a former store, or nil, and whether to look at it again.
func (l *LeftBehind) check(ctx context.Context, u *usedStore) (left *status.LeftBehind, keep bool) {
	if u.Engine == "redis" && l.identified && l.isTwin(*u) || l.servesAnother(*u) { // the same store by another URL, or not ours
		return nil, false
	}
	waiting, err := l.read(ctx, *u)
	mayHaveMail := l.now().Sub(u.Left) < u.TTL
	switch {
	case waiting.InUse:
		return nil, mayHaveMail
	case u.Engine == "bolt" && errors.Is(err, fs.ErrNotExist): // its disk may be mounted later
		if !l.lacksMailOf(ctx, *u) {
			u.MailUntil = time.Time{}
		} else if !u.isDeleted() {
			return l.unreadable(*u, errors.New("its file is missing, perhaps with its disk")), true
		}
		return nil, mayHaveMail
	case err != nil && (!mayHaveMail || u.Copied || l.migrationFrom(ctx, u.Origin) != ""):
		return nil, false
	case err != nil:
		return l.unreadable(*u, err), true
	case !mayHaveMail && len(waiting.Records) > 0: // a closed store does not age over a reboot
		return nil, true
	}
	if waiting.Origin != u.Origin {
		if l.lacksMailOf(ctx, *u) && !u.isEmptied(waiting) {
			l.addReplaced(*u)
		}
		u.Origin, u.MailUntil = waiting.Origin, time.Time{}
	}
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
	u.Counted, u.Device = true, deviceOf(u.Name)
	return left, true
}

// lacksMailOf reports whether a former store had mail that has not expired, and that the store in use may lack.
func (l *LeftBehind) lacksMailOf(ctx context.Context, u usedStore) bool {
	return l.now().Before(u.MailUntil) && !u.Copied && !l.isTwin(u) && l.migrationFrom(ctx, u.Origin) == ""
}

// isDeleted reports whether a store whose mail was reported has gone from a disk that is still there. The owner has then
// given that mail up.
func (u usedStore) isDeleted() bool { return u.Counted && u.Device == deviceOf(u.Name) }

// isEmptied reports what isDeleted does, for a database of Redis.
func (u usedStore) isEmptied(now storage.Waiting) bool {
	return u.Counted && now.Origin == storage.Origin{}
}

// deviceOf returns the disk of a folder, or of the nearest folder above it that exists. It returns 0 for a URL.
func deviceOf(folder string) uint64 {
	var stat syscall.Stat_t
	for filepath.IsAbs(folder) && syscall.Stat(folder, &stat) != nil && folder != "/" {
		folder = filepath.Dir(folder)
	}
	return uint64(stat.Dev) // it has 32 bits on some boards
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

// remedy says how the mail of a former store comes back. migrate refuses related stores, of which one has mail of the other.
func (l *LeftBehind) remedy(u usedStore, related bool) string {
	c, from, to := l.config, u.Name, l.record.Current.Name
	back := "HOLDMAIL_DATA=" + terminal.ShellWord(u.Name)
	if u.Engine == "redis" {
		from, back = u.URL, "ARCHON_REDIS_URL="+terminal.ShellWord(u.URL)+" (with its password, if it has one)"
	}
	if u.Engine != c.Engine {
		back = "ARCHON_DIDCOMM_DB=" + u.Engine + " and " + back
	}
	back = "let the owners fetch what has arrived since the change, and then restart the relay with " + back
	switch {
	case c.Engine == "memory":
		return back
	case related:
		return "one of the two stores was copied from the other, so they cannot be merged: " + back
	case c.Engine == "redis":
		return "run " + migrateCommand(c, from, l.record.Current.URL, "") + " to add that mail to the new mail"
	}
	return "stop the relay, run " + migrateCommand(c, from, to, "") + " to add that mail to the new mail, and start the relay again"
}

// remedyForReplaced says how the mail of a store comes back that is no longer in its place.
func (l *LeftBehind) remedyForReplaced(r replacedStore) string {
	migrate := migrateCommand(l.config, "FOLDER", l.record.Current.Name, "")
	if l.config.Engine == "redis" {
		migrate = migrateCommand(l.config, "FOLDER", l.record.Current.URL, "")
	}
	if r.Engine == "redis" {
		return "if the files of that Redis server still exist, start a second server on them, and run " + strings.Replace(migrate, "FOLDER", "ITS-URL", 1)
	}
	return "if a disk is missing, stop the relay and mount the disk. Otherwise stop the relay, copy the other file to a new FOLDER as " + config.DatabaseName +
		", and run " + migrate + ". A file below a mount point shows when the disk is unmounted, and one that a restore has replaced is beside the present one"
}

func (l *LeftBehind) unreadable(u usedStore, cause error) *status.LeftBehind {
	first, problem := "if there is mail, ", cause.Error()
	if u.Engine == "redis" {
		first = "check that the server runs, and add its password to the URL that follows; " + first
	}
	if v, ok := errors.AsType[*boltfile.Verdict](cause); ok {
		first, problem = beforeMigration(v.Fault, DataFile(u.in(l.config))), v.Evidence
	}
	problem = strings.TrimSuffix(terminal.Line(problem), ".")
	return &status.LeftBehind{Store: u.Name, Since: u.Left, Problem: problem, Remedy: first + l.remedy(u, l.isTwin(u))}
}

// beforeMigration returns the step that makes the file of a former store readable.
func beforeMigration(f boltfile.Fault, path string) string {
	file, aside := terminal.ShellWord(path), terminal.ShellWord(path+".damaged")
	switch f {
	case boltfile.Damaged:
		return "run mv -n " + file + " " + aside + " and holdmail salvage " + aside + " " + file + "; if that finds mail, "
	case boltfile.Foreign:
		return "that file has no mail; if you have the store that was there, put it back, and "
	case boltfile.TooLarge:
		large := terminal.ShellWord(path + ".large")
		return "run mv -n " + file + " " + large + " and holdmail salvage " + large + " " + file + ", which makes a smaller file if the mail fits; then "
	}
	return "make the disk work again, or put a copy of the folder on a local disk and name that below; then "
}
