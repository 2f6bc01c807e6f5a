//go:build slow

package redis_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/redis"
	"github.com/holdmail/holdmail/storage/redis/redistest"
	"github.com/holdmail/holdmail/storage/storagetest"
)

// site is a server and the machines of its relays. Mail lives for an hour there.
type site struct {
	*testing.T
	server *redistest.Server
	clocks []*clock.Fake
}

func newSite(t *testing.T) *site {
	s := redistest.New(t)
	s.Start(t)
	return &site{T: t, server: s}
}

// machine returns the clock of a new machine, which is wrong by so much.
func (s *site) machine(synced bool, wrong time.Duration) *clock.Fake {
	c := clock.NewFake(time.Now().Add(wrong))
	c.Reboot(fmt.Sprint("machine ", len(s.clocks)), 0)
	c.SetSynced(synced)
	s.clocks = append(s.clocks, c)
	return c
}

func (s *site) relay(c *clock.Fake) storagetest.Engine {
	return open(s.T, s.server, storagetest.Options(c))
}

// pass lets time pass for the machines and for the server.
func (s *site) pass(d time.Duration) {
	for _, c := range s.clocks {
		c.Advance(d)
	}
	s.jump(d)
}

// jump makes the server's clock seem to have moved since the checkpoint.
func (s *site) jump(d time.Duration) {
	s.server.Do(s, "HINCRBY", "holdmail:store", "mark time", -d.Milliseconds())
}

func (s *site) want(e storagetest.Engine, envelopes ...string) {
	s.Helper()
	if _, got := mail(s, e, ann); !slices.Equal(got, envelopes) {
		s.Errorf("the mailbox has %q; want %q", got, envelopes)
	}
}

func TestMailOfARelayThatStartsLaterHasItsWholeLife(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	for _, tt := range []struct {
		name          string
		synced        bool
		wrong         time.Duration // the second relay's clock
		quiet, jump   time.Duration // the time without writes, and the jump of the server's clock, before the relay starts
		serverCrashes bool
	}{
		{name: "after a moment", quiet: 20 * time.Second},
		{name: "after a long time", quiet: 2 * day},
		{name: "with an early clock", wrong: 400 * day, quiet: 2 * day},
		{name: "with a late clock", wrong: -400 * day, quiet: 20 * time.Second},
		{name: "when the server's clock has gone back", quiet: 2 * day, jump: -2 * day},
		{name: "when the server's clock has gone forward", quiet: 20 * time.Second, jump: 400 * day},
		{name: "after a restart of the server", quiet: 2 * day, serverCrashes: true},
		{name: "with a synchronised clock", synced: true, quiet: 2 * day},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := newSite(t)
			first, second := s.machine(tt.synced, 0), s.machine(tt.synced, tt.wrong)
			a := s.relay(first)
			deposit(t, a, "other", "bob")
			s.pass(tt.quiet)
			s.jump(tt.jump)
			if tt.serverCrashes {
				s.server.Kill(t)
				s.server.Start(t)
			}
			b := s.relay(second)
			deposit(t, b, "new", ann)
			if err := b.Challenges.Issue(t.Context(), "text"); err != nil {
				t.Fatal(err)
			}
			redistest.WaitFor(t, "the first relay does not come back", func() bool { _, err := a.Ledger.Totals(t.Context()); return err == nil })
			if live, err := a.Challenges.Consume(t.Context(), "text"); !live || err != nil {
				t.Errorf("Consume at the other relay = %v, %v", live, err)
			}
			s.pass(55 * time.Minute)
			deposit(t, a, "other", "bob")
			s.want(a, "new")
			s.want(b, "new")
			s.pass(10 * time.Minute)
			s.want(a)
			s.want(b)
		})
	}
}

func TestARelayThatStartsExpiresNothing(t *testing.T) {
	t.Parallel()
	const year = 365 * 24 * time.Hour
	for _, tt := range []struct {
		name        string
		synced      bool
		wrong, jump time.Duration
	}{
		{"with an early clock", false, year, 0},
		{"with an early clock that is said to be synchronised", true, year, 0},
		{"when the server's clock has gone forward", false, 0, year},
		{"when both clocks are early", false, year, year},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := newSite(t)
			a := s.relay(s.machine(true, 0))
			deposit(t, a, "old", ann)
			s.jump(tt.jump)
			b := s.relay(s.machine(tt.synced, tt.wrong))
			deposit(t, b, "new", ann)
			s.want(a, "old", "new")
			s.want(b, "old", "new")
		})
	}
}

func TestARelayThatStartsHasTheAgeOfTheOthers(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	a := s.relay(s.machine(false, 0))
	if err := a.Challenges.Issue(t.Context(), "text"); err != nil {
		t.Fatal(err)
	}
	s.pass(10 * time.Second)
	b := s.relay(s.machine(false, -time.Hour))
	if age, err := b.Rows.Age(t.Context(), true); age < 10*time.Second || err != nil {
		t.Errorf("the age is %v, %v; want ten seconds", age, err)
	}
	if live, err := b.Challenges.Consume(t.Context(), "text"); !live || err != nil {
		t.Errorf("Consume of an earlier challenge = %v, %v", live, err)
	}
}

// A machine adds the time for which it was off when its clock is set, unless another relay has stored mail since.
func TestAClockThatIsSetLateShortensNoMailOfOthers(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	first, second := s.machine(true, 0), s.machine(false, 0)
	a := s.relay(first)
	deposit(t, a, "other", "bob")
	s.pass(100 * time.Hour)
	b := s.relay(second)
	deposit(t, a, "new", ann)
	second.SetSynced(true)
	deposit(t, b, "other", "bob")
	s.want(a, "new")
	s.want(b, "new")
}

// Release 2 has saved the age only in the field clock. Releases 3 to 12 may have left the fields of a lead beside it.
func TestTheAgeOfAStoreWithoutATimelineContinues(t *testing.T) {
	t.Parallel()
	const stored = 100 * time.Hour
	record := binary.BigEndian.AppendUint64(nil, uint64(stored.Milliseconds()))
	record = append(append(record, make([]byte, 24)...), "another machine"...)
	s := newSite(t)
	s.server.Do(t, "HSET", "holdmail:store", "secret", "secret", "clock", record, "lead clock", record, "lead until", (stored + time.Hour).Milliseconds())
	e := s.relay(s.machine(false, 0))
	if age, err := e.Rows.Age(t.Context(), true); age != stored || err != nil {
		t.Errorf("the age is %v, %v; want %v", age, err, stored)
	}
	deposit(t, e, "new", ann)
	s.pass(59 * time.Minute)
	s.want(e, "new")
	s.pass(2 * time.Minute)
	s.want(e)
}

// running returns a store that runs as in a relay.
func (s *site) running(c *clock.Fake) *redis.Store {
	store, err := redis.Open(redis.Options{Options: storagetest.Options(c), URL: s.server.URL, CopyBytes: 1 << 20})
	if err != nil {
		s.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	var g sync.WaitGroup
	g.Go(func() { store.Peers().Run(ctx) })
	s.Cleanup(func() { stop(); g.Wait(); store.Close() })
	return store
}

func TestARunningRelayRenewsTheCheckpointAndExtendsTTLs(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	c := s.machine(true, 0)
	store := s.running(c)
	key := "didcomm:msg:" + ann + ":" + deposit(t, storagetest.Engine{Mail: store.Mailbox()}, "mail", ann)[0]
	c.Advance(10 * time.Minute)
	redistest.WaitFor(t, "the checkpoint is not renewed", func() bool {
		age, _ := strconv.ParseInt(s.server.Text(t, "HGET", "holdmail:store", "mark age"), 10, 64)
		return age >= (10 * time.Minute).Milliseconds()
	})
	s.server.Do(t, "EXPIRE", key, 600)
	s.server.Do(t, "EXPIRE", "didcomm:inbox:"+ann, 600)
	skew := s.server.Text(t, "HGET", "holdmail:store", "skew")
	// To a relay whose clock stands still, a pause of the server is a jump.
	s.server.Do(t, "CLIENT", "PAUSE", 2500)
	redistest.WaitFor(t, "the TTL is not extended", func() bool {
		return s.server.Do(t, "TTL", key).(int64) > 600 && s.server.Do(t, "TTL", "didcomm:inbox:"+ann).(int64) > 600
	})
	redistest.WaitFor(t, "no sweep follows the jump", func() bool { return s.server.Text(t, "HGET", "holdmail:store", "skew") > skew })
}

func TestTheSharedClockCostsNoCall(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	relays := []storagetest.Engine{s.relay(s.machine(false, 0)), s.relay(s.machine(false, time.Hour))}
	use := func() (scripts int) {
		before := calls(t, s.server.Reference(t), "evalsha")
		for i, e := range relays {
			s.pass(time.Minute)
			deposit(t, e, "mail", ann)
			ids, _ := mail(t, relays[1-i], ann)
			if n, err := e.Mail.Remove(t.Context(), ann, ids); n != 1 || err != nil {
				t.Fatal(n, err)
			}
		}
		return calls(t, s.server.Reference(t), "evalsha") - before
	}
	use() // the first relay follows the second
	if got := use(); got != 6 {
		t.Errorf("two deposits, lists and removals take %d calls", got)
	}
}

// board is a relay and its server on one machine. Mail lives for an hour there.
type board struct {
	*testing.T
	storagetest.Engine
	server *redistest.Server
	clock  *clock.Fake
	boots  int
}

func newBoard(t *testing.T) *board {
	e, s, c := openListing(t)
	return &board{T: t, Engine: e, server: s, clock: c}
}

// cutPower lets time pass for the server alone, and opens the store in a new boot.
func (b *board) cutPower(d time.Duration) {
	b.server.Pass(b, d)
	b.server.Kill(b)
	b.server.Start(b)
	b.boots++
	b.clock = clock.NewFake(b.clock.Now()) // the earlier store is still open, and keeps its clock
	b.clock.Reboot(fmt.Sprint("after cut ", b.boots), d)
	b.Engine = b.open()
}

func (b *board) open() storagetest.Engine { return open(b.T, b.server, listingOptions(b.clock)) }

// run lets time pass for the relay and for the server.
func (b *board) run(d time.Duration) {
	b.clock.Advance(d)
	b.server.Pass(b, d)
}

func (b *board) keep(e storage.Envelope) (id string) {
	b.Helper()
	e.Body = []byte("mail")
	ids, err := b.Mail.Add(b.Context(), e)
	if err != nil {
		b.Fatal(err)
	}
	return ids[0]
}

// wantListed sweeps, and checks how many copies are listed as expired and how many are left.
func (b *board) wantListed(listed int, left int64) {
	b.Helper()
	got := countListed(b.T, b.Engine)
	totals, err := b.Ledger.Recount(b.Context())
	if got != listed || totals.Messages != left || err != nil {
		b.Errorf("%d copies are listed and %d left, %v; want %d and %d", got, totals.Messages, err, listed, left)
	}
}

func TestMailThatRedisExpiresAfterAPowerCutIsListedOnce(t *testing.T) {
	t.Parallel()
	stories := map[string]func(*board){
		"during the cut":  func(b *board) { b.cutPower(2 * time.Hour) },
		"before a sweep":  func(b *board) { b.cutPower(40 * time.Minute); b.run(21 * time.Minute) },
		"after a sweep":   func(b *board) { b.cutPower(40 * time.Minute); countListed(b.T, b.Engine); b.run(21 * time.Minute) },
		"in a second cut": func(b *board) { b.cutPower(40 * time.Minute); countListed(b.T, b.Engine); b.cutPower(21 * time.Minute) },
		"after an upgrade": func(b *board) {
			b.server.Do(b, "HDEL", "holdmail:store", "skew")
			b.cutPower(2 * time.Hour)
		},
		"after a cut and then an upgrade": func(b *board) {
			b.cutPower(40 * time.Minute)
			b.server.Do(b, "HDEL", "holdmail:store", "skew")
			b.Engine = b.open()
			countListed(b.T, b.Engine)
			b.run(21 * time.Minute)
		},
	}
	firstCalls := map[string]func(b *board, id string){
		"a sweep":       func(*board, string) {},
		"another relay": func(b *board, _ string) { countListed(b.T, b.open()) },
		"a fetch":       func(b *board, _ string) { mail(b, b.Engine, ann) },
		"a deposit": func(b *board, _ string) {
			if n, err := b.Mail.Remove(b.Context(), ann, deposit(b, b.Engine, "new", ann)); n != 1 || err != nil {
				b.Errorf("Remove = %d, %v; want 1", n, err)
			}
		},
		"a removal": func(b *board, id string) {
			if n, err := b.Mail.Remove(b.Context(), ann, []string{id}); n != 0 || err != nil {
				b.Errorf("Remove = %d, %v; want 0", n, err)
			}
		},
		"the figures": func(b *board, _ string) {
			if _, err := b.Figures(b.Context()); err != nil {
				b.Fatal(err)
			}
		},
	}
	for when, story := range stories {
		for first, call := range firstCalls {
			for _, lasting := range []int64{0, 1} { // such a message keeps the inbox
				t.Run(fmt.Sprintf("%s, %s, %d lasting", when, first, lasting), func(t *testing.T) {
					t.Parallel()
					b := newBoard(t)
					id := b.keep(storage.Envelope{Recipients: []string{ann, "bob"}})
					b.keep(storage.Envelope{Recipients: []string{"outbox " + ann}, Note: []byte("job")})
					b.keep(storage.Envelope{Recipients: []string{"extra"}, Extras: []storage.Extra{{Recipient: "extra"}}})
					for range lasting {
						b.keep(storage.Envelope{Recipients: []string{ann}, TTL: 10 * time.Hour})
					}
					story(b)
					call(b, id)
					b.wantListed(3, lasting)
					b.run(time.Hour)
					b.wantListed(3, lasting)
				})
			}
		}
	}
}

func TestMailThatIsCollectedAfterAPowerCutIsNotListed(t *testing.T) {
	t.Parallel()
	b := newBoard(t)
	ids := deposit(t, b.Engine, "old", ann, "bob", "carl", "dora")
	b.server.Reference(t).Remove(t, ann, ids[0])
	b.cutPower(40 * time.Minute)
	b.wantListed(0, 3)
	reference := b.server.Reference(t)
	reference.Remove(t, "bob", ids[1])
	reference.Remove(t, "eve", deposit(t, b.Engine, "new", "eve")...)
	if n, err := b.Mail.Remove(t.Context(), "carl", ids[2:3]); n != 1 || err != nil {
		t.Errorf("Remove = %d, %v; want 1", n, err)
	}
	mail(t, b.Engine, "bob")
	b.run(21 * time.Minute)
	mail(t, b.Engine, "eve")
	b.wantListed(1, 0) // the mail of dora
	if n := b.server.Do(t, "EXISTS", "holdmail:early"); n != int64(0) {
		t.Errorf("%v lists of early ends are left; want 0", n)
	}
}

func TestAllMailOfALargeStoreIsListedAfterAPowerCut(t *testing.T) {
	t.Parallel()
	b := newBoard(t)
	for range 4 {
		deposit(t, b.Engine, "mail", mailboxes(300)...) // a page ends among copies with one expiry
		b.run(time.Second)
	}
	b.cutPower(40 * time.Minute)
	b.wantListed(0, 1200)
	b.run(21 * time.Minute)
	b.server.Do(t, "CONFIG", "SET", "maxmemory", "1")
	b.wantListed(1200, 0)
}

func TestTheTimeLeftEndsWithTheKeyOrWithTheCopy(t *testing.T) {
	t.Parallel()
	b := newBoard(t)
	deposit(t, b.Engine, "with the usual TTL", ann)
	b.clock.SetSynced(false)
	deposit(t, b.Engine, "with a key that lives longer", ann)
	b.cutPower(40 * time.Minute)
	b.wantListed(0, 2)
	var left []time.Duration
	for m, err := range b.Mail.List(t.Context(), ann, "") {
		if err != nil {
			t.Fatal(err)
		}
		left = append(left, m.Left.Round(20*time.Minute))
	}
	if want := []time.Duration{20 * time.Minute, time.Hour}; !slices.Equal(left, want) {
		t.Errorf("the time left is %v; want %v", left, want)
	}
}

// The clock of the server was wrong in that boot, and has gone back.
func TestMailStaysIfItsKeyOutlivesItsEarlyEnd(t *testing.T) {
	t.Parallel()
	b := newBoard(t)
	key := "didcomm:msg:" + ann + ":" + deposit(t, b.Engine, "mail", ann)[0]
	b.cutPower(40 * time.Minute)
	b.wantListed(0, 1)
	b.server.Do(t, "EXPIRE", key, 3600)
	b.server.Do(t, "EXPIRE", "didcomm:inbox:"+ann, 3600)
	b.run(30 * time.Minute)
	b.wantListed(0, 1)
}

// The TTL of an inbox is rounded, so it can end a moment before its newest message.
func TestMailIsListedIfItsInboxEndsBeforeNewerMail(t *testing.T) {
	t.Parallel()
	b := newBoard(t)
	deposit(t, b.Engine, "older", ann)
	b.run(30 * time.Minute)
	deposit(t, b.Engine, "newer", ann)
	b.run(31 * time.Minute)
	b.server.Do(t, "DEL", "didcomm:inbox:"+ann)
	b.wantListed(1, 1)
}

// Here the server's own clock ends the key, while the age stands still.
func TestMailIsListedWhenItsKeyReallyEnds(t *testing.T) {
	t.Parallel()
	b := newBoard(t)
	b.keep(storage.Envelope{Recipients: []string{ann}, TTL: time.Second})
	redistest.WaitFor(t, "the message is not listed", func() bool { return countListed(t, b.Engine) == 1 })
}
