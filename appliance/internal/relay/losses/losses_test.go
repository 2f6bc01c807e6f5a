package losses

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/internal/relay/owners"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/storagetest"
)

const (
	ann, stranger = "did:cid:ann", "did:cid:stranger"
	ttl           = 7 * day
)

// world is a record on a store with a clock for tests. ann is on the list.
type world struct {
	*Record
	t        *testing.T
	clock    *clock.Fake
	store    *bolt.Store
	warnings []string
	rung     []string
	tries    int  // of warnings
	deaf     bool // the owner's URL accepts nothing
}

func newWorld(t *testing.T, mailboxCap int64) *world {
	w := &world{t: t, clock: clock.NewFake(time.Now())}
	o := storagetest.Options(w.clock)
	o.MessageTTL, o.ListExpired = ttl, true
	o.Caps = storage.Caps{RecipientBytes: 1 << 20, TotalBytes: 1 << 30, RecipientMessages: mailboxCap, TotalMessages: 1 << 20}
	var err error
	w.store, err = bolt.OpenMemory(bolt.Options{Options: o})
	w.must(err)
	t.Cleanup(func() { w.store.Close() })
	w.Record = New(Options{
		Rows: w.store.Rows(), Mail: w.store.Mailbox(), RemoveExpired: w.store.Mailbox().RemoveExpired,
		Owners: owners.New([]did.ID{ann}), Caps: o.Caps, ShortestTTL: ttl, LongestTTL: ttl, Now: w.clock.Now, Log: slog.New(slog.DiscardHandler),
		Warn: func(_ context.Context, mailbox, text string) bool {
			w.tries++
			if !w.deaf {
				w.warnings = append(w.warnings, mailbox+": "+text)
			}
			return !w.deaf
		},
		Ring: func(mailboxes []string) { w.rung = append(w.rung, mailboxes...) },
	})
	return w
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) restart() {
	w.must(w.Close(w.t.Context()))
	w.Record = New(w.Options)
}

func (w *world) deposit(e storage.Envelope, to ...string) []string {
	e.Recipients, e.Body = to, []byte("x")
	ids, err := w.store.Mailbox().Add(w.t.Context(), e)
	w.must(err)
	return ids
}

func (w *world) fetch(owner string) {
	for m, err := range w.Mail.List(w.t.Context(), owner, "") {
		w.must(err)
		w.Fetched(owner, m.Position)
	}
}

func (w *world) all() status.AllLosses {
	all, err := w.All(w.t.Context())
	w.must(err)
	return all
}

func (w *world) of(owner did.ID) status.Losses {
	l, err := w.Of(w.t.Context(), owner)
	w.must(err)
	return l
}

// pass lets time pass in steps of an hour, with the warnings that are due.
func (w *world) pass(d time.Duration) {
	for range d / time.Hour {
		w.clock.Advance(time.Hour)
		w.must(w.WarnOwners(w.t.Context()))
	}
}

func TestOnlyUnreadMailWithItsWholeLifeIsALossOfAListedOwner(t *testing.T) {
	w := newWorld(t, 20)
	w.deposit(storage.Envelope{}, ann)
	w.fetch(ann)
	w.restart()
	w.deposit(storage.Envelope{TTL: day, Shortened: true}, ann)
	w.deposit(storage.Envelope{}, ann, stranger, mailbox.ArchiveOf(ann))
	expiry := w.clock.Now().Add(ttl).Truncate(time.Millisecond)
	w.clock.Advance(ttl + day)
	all := w.all()
	if got := [...]int64{all.Mail.Expired.Count, all.Mail.Left.Count, all.Listed.Expired.Count}; got != [...]int64{4, 1, 1} {
		t.Errorf("expired, left, and expired for listed owners: %v; want 4, 1 and 1", got)
	}
	if last := all.Listed.Expired.Last; last.Sub(expiry).Abs() > time.Second {
		t.Errorf("the last expired at %v, want %v", last, expiry)
	}
	if got := [...]int64{w.of(ann).Expired.Count, w.of(stranger).Expired.Count, w.of("did:cid:other").Expired.Count}; got != [...]int64{3, 1, 0} {
		t.Errorf("the owners have lost %v; want 3, 1 and 0", got)
	}
}

func TestAnOwnerIsWarnedOnceAtTheLastSeventh(t *testing.T) {
	w := newWorld(t, 20)
	w.deposit(storage.Envelope{}, ann, stranger)
	w.pass(5 * time.Hour)
	w.deposit(storage.Envelope{}, ann)
	w.pass(6*day - 6*time.Hour)
	if e := w.all().ExpiringMail; e.Count != 0 || w.warnings != nil {
		t.Fatalf("with 25 hours left: %+v, %q", e, w.warnings)
	}
	w.deaf = true
	w.pass(time.Hour)
	if e := w.all().ExpiringMail; e != (status.Expiring{Count: 1, SecondsLeft: 24 * 3600}) {
		t.Errorf("with a day left: %+v", e)
	}
	w.deaf = false
	w.pass(time.Hour)
	w.restart()
	w.pass(10 * time.Hour)
	if want := []string{ann + ": You have mail that expires in 23 hours unless you fetch it."}; !slices.Equal(w.warnings, want) {
		t.Errorf("warnings %q, want %q", w.warnings, want)
	}
	if w.fetch(ann); w.all().ExpiringMail.Count != 0 {
		t.Errorf("after a fetch: %+v", w.all().ExpiringMail)
	}
	w.deposit(storage.Envelope{}, ann)
	if w.pass(ttl); len(w.warnings) != 2 {
		t.Errorf("warnings %q, want another one for new mail", w.warnings)
	}
}

func TestShortenedAndFetchedMailRaisesNoWarning(t *testing.T) {
	w := newWorld(t, 20)
	w.deposit(storage.Envelope{}, ann)
	w.fetch(ann)
	w.restart()
	w.deposit(storage.Envelope{TTL: 3 * day, Shortened: true}, ann)
	for range 8 * 24 {
		if w.pass(time.Hour); w.all().ExpiringMail.Count != 0 || w.warnings != nil {
			t.Fatalf("%+v, %q", w.all().ExpiringMail, w.warnings)
		}
	}
}

func TestTheLifeOfAMessageIsMeasured(t *testing.T) {
	for name, c := range map[string]struct {
		waited, left time.Duration
		runsOut      bool
	}{
		"the TTL was raised since":       {12 * time.Hour, 2 * time.Hour, true},
		"the same, earlier":              {11 * time.Hour, 3 * time.Hour, false},
		"it arrived at a clock of 1970":  {50 * 365 * day, 2 * day, false},
		"the same, later":                {50 * 365 * day, day, true},
		"the clock was set back a month": {-30 * day, 2 * day, false},
	} {
		if got := untilRunningOut(c.waited, c.left, ttl) <= 0; got != c.runsOut {
			t.Errorf("%s: runs out = %t", name, got)
		}
	}
}

func TestAMailboxIsFullUntilItIsEmptied(t *testing.T) {
	w := newWorld(t, 20)
	w.MailRefused(ann) // an envelope that no mailbox can hold
	if all := w.all(); all.Full.Count != 0 || all.Listed.Refused.Count != 1 {
		t.Errorf("an empty mailbox: %+v", all)
	}
	for range 5 {
		w.deposit(storage.Envelope{TTL: time.Minute, Shortened: true}, ann)
	}
	w.clock.Advance(time.Second)
	if w.MailRefused(ann); w.all().Full.Count != 0 {
		t.Errorf("a mailbox with short-lived junk: %+v", w.all().Full)
	}
	var ids []string
	for range 5 {
		w.clock.Advance(time.Second)
		ids = append(ids, w.deposit(storage.Envelope{}, ann, stranger)[0])
	}
	w.MailRefused(stranger)
	if all := w.all(); all.Full.Count != 0 {
		t.Errorf("only a stranger's mailbox has refused mail since: %+v", all.Full)
	}
	if w.MailRefused(ann); w.all().Full.Count != 3 {
		t.Errorf("a full mailbox: %+v", w.all().Full)
	}
	_, err := w.store.Mailbox().Remove(t.Context(), ann, ids)
	if w.must(err); w.all().Full.Count != 0 || w.of(ann).Refused.Count != 3 {
		t.Errorf("after the removal: %+v, and the owner sees %+v", w.all().Full, w.of(ann))
	}
}

func TestARefusalRingsForAListedOwnerWhoHasMail(t *testing.T) {
	for _, tt := range []struct {
		name, holder, refused string
		want                  []string
	}{
		{"a listed owner", ann, ann, []string{ann}},
		{"an empty mailbox", stranger, ann, nil},
		{"only an archive", mailbox.ArchiveOf(ann), ann, nil},
		{"only an outbox", mailbox.OutboxOf(ann), ann, nil},
		{"a stranger", stranger, stranger, nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := newWorld(t, 20)
			w.deposit(storage.Envelope{}, tt.holder)
			for range 3 {
				w.MailRefused(tt.refused)
			}
			w.all()
			w.all()
			if !slices.Equal(w.rung, tt.want) {
				t.Errorf("it has rung for %q, want %q", w.rung, tt.want)
			}
		})
	}
}

func TestJunkPushesOutNoListedOwnerAndNoHook(t *testing.T) {
	w := newWorld(t, 20)
	w.MailRefused(ann)
	w.HookRefused(storage.Hook{1}, 503, true)
	const junk = 5000
	for some := range slices.Chunk(make([]string, junk), 100) {
		for i := range some {
			some[i] = fmt.Sprint("did:cid:", w.clock.Elapsed(), i)
		}
		w.deposit(storage.Envelope{}, some...)
		w.clock.Advance(time.Second)
	}
	w.deposit(storage.Envelope{}, ann)
	w.clock.Advance(ttl)
	w.HookRefused(storage.Hook{2}, 413, false)
	w.all()
	w.restart()
	hooks, err := w.Hooks(t.Context())
	if l := w.of(ann); l.Expired.Count != 1 || l.Refused.Count != 1 || len(hooks) != 2 || err != nil {
		t.Errorf("ann has lost %+v, and the hooks %+v, %v", l, hooks, err)
	}
	if all := w.all(); all.Mail.Expired.Count != junk+1 || all.Webhooks.Refused.Count != 1 {
		t.Errorf("the totals are %+v", all)
	}
	if records, err := w.tally.All(t.Context(), mailboxes); len(records) != 4096+1 || err != nil {
		t.Errorf("%d records, %v; want those of 4096 strangers and ann", len(records), err)
	}
}

func TestMailThatIsRemovedAfterItsFetchLeavesNoRecord(t *testing.T) {
	w := newWorld(t, 20)
	ids := w.deposit(storage.Envelope{}, ann)
	w.fetch(ann)
	_, err := w.store.Mailbox().Remove(t.Context(), ann, ids)
	w.must(err)
	w.deposit(storage.Envelope{}, ann)
	w.restart()
	w.all()
	if rows, err := w.Rows.Range(t.Context(), "#", "$", 10); len(rows) != 0 || err != nil {
		t.Errorf("rows %q, %v", rows, err)
	}
}

func TestTheRefusalsThatRelease3CountedAreMigratedAtTheStart(t *testing.T) {
	w := newWorld(t, 20)
	hook := storage.Hook{7}
	row := fmt.Appendf(nil, `[{"hook":%q,"status":413,"count":5,"last":1700000000000,"until":604800000000000}]`, base64.StdEncoding.EncodeToString(hook[:]))
	write := func() {
		w.must(w.Rows.Change(t.Context(), storage.RowChange{Set: []storage.Row{{Key: "#turned away/0102030405060708", Value: row}}}))
	}
	wantCount := func(when string, n int64) {
		t.Helper()
		want := []OfHook{{hook, 413, status.Loss{Count: n, Last: time.UnixMilli(1700000000000).UTC()}}}
		if got, err := w.Hooks(t.Context()); !slices.Equal(got, want) || err != nil {
			t.Errorf("%s: Hooks = %+v, %v; want %+v", when, got, err, want)
		}
	}
	write()
	wantCount("at the start", 5)
	w.restart()
	wantCount("after a restart", 5)
	write()
	wantCount("with a row that has come since the start", 5)
	w.restart()
	wantCount("at the next start", 10)
}

func TestTheLogTellsOfNewLossesOnceAnHour(t *testing.T) {
	var text bytes.Buffer
	log := lossLog{log: slog.New(slog.NewTextHandler(&text, nil))}
	for _, n := range []int64{4, 4, 7, 9} {
		log.tell(status.AllLosses{Webhooks: status.Losses{Expired: status.Loss{Count: n}}}, nil)
	}
	if got := text.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, `WARN msg="webhook deliveries have expired before they were fetched" count=3`) {
		t.Errorf("the log is %q", got)
	}
}

func TestAWarningThatFailsIsTriedLessAndLessOften(t *testing.T) {
	w := newWorld(t, 20)
	w.deaf = true
	w.deposit(storage.Envelope{}, ann)
	w.clock.Advance(6 * day)
	for range day / w.interval() {
		w.must(w.WarnOwners(t.Context()))
		w.clock.Advance(w.interval())
	}
	if w.tries != 11 {
		t.Errorf("%d tries in the last day, want 11: after 0, 5, 15, 35, 75, 155 and 315 minutes, and then every four hours", w.tries)
	}
}

// countedLists counts the lists of mail.
type countedLists struct {
	*bolt.Mailbox
	n int
}

func (c *countedLists) List(ctx context.Context, recipient, after string) iter.Seq2[storage.Message, error] {
	c.n++
	return c.Mailbox.List(ctx, recipient, after)
}

func TestMailThatExpiresBeforeAFetchOfNewerMailIsALoss(t *testing.T) {
	for name, next := range map[string]func(*world){"at once": func(*world) {}, "after a restart": (*world).restart} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 10)
			w.deposit(storage.Envelope{}, ann)
			w.clock.Advance(day)
			w.deposit(storage.Envelope{}, ann)
			w.clock.Advance(ttl - day)
			w.fetch(ann)
			w.clock.Advance(day)
			next(w)
			if got := w.all().Mail; got.Expired.Count != 1 || got.Left.Count != 1 {
				t.Errorf("%d have expired unread and %d after a fetch; want 1 and 1", got.Expired.Count, got.Left.Count)
			}
		})
	}
}

func TestAMailboxIsReadAgainAfterTimeThatTheStoreHasNotCounted(t *testing.T) {
	w := newWorld(t, 10)
	w.deposit(storage.Envelope{}, ann)
	lists := &countedLists{Mailbox: w.store.Mailbox()}
	w.Mail = lists
	w.all()
	w.clock.Step(6 * day)
	w.all()
	w.all()
	if lists.n != 2 {
		t.Errorf("%d lists, want one before that time and one after it", lists.n)
	}
}

func TestALargeMailboxIsNotReadForEachStatus(t *testing.T) {
	w := newWorld(t, largeMailbox)
	for range largeMailbox {
		w.deposit(storage.Envelope{}, ann)
	}
	lists := &countedLists{Mailbox: w.store.Mailbox()}
	w.Mail = lists
	w.clock.Advance(6 * day)
	for i := range int64(10) {
		if got, want := w.all().ExpiringMail, (status.Expiring{Count: largeMailbox, SecondsLeft: 24*3600 - i}); got != want || lists.n != 1 {
			t.Fatalf("%+v after %d lists, want %+v after one", got, lists.n, want)
		}
		w.clock.Advance(time.Second)
	}
	if w.fetch(ann); w.all().ExpiringMail.Count != 0 {
		t.Errorf("after a fetch: %+v", w.all().ExpiringMail)
	}
}

func TestAnOwnerSeesItsLossesWhileTheStoreCannotSweep(t *testing.T) {
	w := newWorld(t, 20)
	w.MailRefused(ann)
	w.RemoveExpired = func(context.Context) error { return storage.ErrBroken }
	if _, err := w.All(t.Context()); !errors.Is(err, storage.ErrBroken) || w.of(ann).Refused.Count != 1 {
		t.Errorf("the operator gets %v, and the owner %+v", err, w.of(ann))
	}
}
