//go:build slow

package redis_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/redis/redistest"
	"github.com/holdmail/holdmail/storage/storagetest"
)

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
