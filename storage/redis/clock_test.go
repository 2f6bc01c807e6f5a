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

	client "github.com/gomodule/redigo/redis"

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

// jump makes the server's clock seem to have moved since the mark.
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
		quiet, jump   time.Duration // before its start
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

// saveAsOlderRelay writes what a relay without lines writes with each change.
func (s *site) saveAsOlderRelay(age time.Duration) {
	record := binary.BigEndian.AppendUint64(nil, uint64(age.Milliseconds()))
	s.server.Do(s, "HSET", "holdmail:store", "clock", append(append(record, make([]byte, 24)...), "older machine"...))
}

func TestARelayOfAnOlderVersionMayBeAhead(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.server.Do(t, "HSET", "holdmail:store", "secret", "secret")
	s.saveAsOlderRelay(100 * time.Hour)
	c, err := client.Dial("unix", s.server.URL[len("unix://"):])
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	channel := s.server.Text(t, "EVAL", "return 'holdmail:' .. redis.sha1hex('secretchannel'):sub(1, 16)", 0)
	if _, err := c.Do("SUBSCRIBE", channel); err != nil {
		t.Fatal(err)
	}
	e := s.relay(s.machine(false, 0))
	deposit(t, e, "before", ann)
	s.saveAsOlderRelay(100*time.Hour + 59*time.Minute)
	deposit(t, e, "after", ann)
	s.saveAsOlderRelay(101*time.Hour + 58*time.Minute)
	s.want(e, "before", "after")
	s.saveAsOlderRelay(102 * time.Hour)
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

func TestARunningRelayRenewsTheMarkAndProlongsMail(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	c := s.machine(true, 0)
	store := s.running(c)
	key := "didcomm:msg:" + ann + ":" + deposit(t, storagetest.Engine{Mail: store.Mailbox()}, "mail", ann)[0]
	c.Advance(10 * time.Minute)
	redistest.WaitFor(t, "the mark is not renewed", func() bool {
		age, _ := strconv.ParseInt(s.server.Text(t, "HGET", "holdmail:store", "mark age"), 10, 64)
		return age >= (10 * time.Minute).Milliseconds()
	})
	s.server.Do(t, "EXPIRE", key, 600)
	s.server.Do(t, "EXPIRE", "didcomm:inbox:"+ann, 600)
	skew := s.server.Text(t, "HGET", "holdmail:store", "skew")
	// To a relay whose clock stands still, a pause of the server is a jump.
	s.server.Do(t, "CLIENT", "PAUSE", 2500)
	redistest.WaitFor(t, "the mail is not prolonged", func() bool {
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
