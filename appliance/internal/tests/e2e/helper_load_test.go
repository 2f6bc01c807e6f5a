//go:build slow

package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/redis/redistest"
)

const (
	loadClients   = 16
	mailboxLength = 10      // messages in each mailbox, which is also the cap
	loadSize      = 1 << 10 // bytes of an envelope
)

// load is mail that passes through one relay, or through several that share a Redis server. Its clients send
// each request to the next relay. They check every message.
type load struct {
	relays  []*relay
	redis   *redistest.Server // nil if the relay has a file
	wallets []wallet
}

// newLoad starts the relays, and returns a load of so many messages.
func newLoad(t testing.TB, relays, messages int, redis *redistest.Server) *load {
	t.Helper()
	l := &load{redis: redis, wallets: make([]wallet, max(1, messages/mailboxLength))}
	for i := range l.wallets {
		l.wallets[i] = newWallet(t)
	}
	env := wide(fmt.Sprint("HOLDMAIL_MAX_RECIPIENT_MESSAGES=", mailboxLength))
	if redis != nil {
		redis.Start(t)
		env = append(env, "ARCHON_DIDCOMM_DB=redis", "ARCHON_REDIS_URL="+redis.URL)
	}
	for range relays {
		l.relays = append(l.relays, startRelay(t, env...))
	}
	return l
}

// run passes the load through the relays, and returns what the deposits and the pickups took. It fails the
// test if a message is lost, changed, there twice, or there again after its removal, or if a cap or a total is
// not exact.
func (l *load) run(t testing.TB) (deposits, pickups effort) {
	t.Helper()
	clients := rotations(t, loadClients, l.relays...)
	n := len(l.wallets)
	deposits = l.measure(t, func() {
		share(t, clients, n*mailboxLength, func(c *rotation, i int) error { return c.deposit(l.envelope(i%n, i/n)) })
	})
	pickups = l.measure(t, func() { share(t, clients, n, l.pickUp) })
	share(t, clients, n, l.checkRest)
	l.checkCap(t)
	l.checkTotals(t)
	return deposits, pickups
}

// envelope returns one of the envelopes for a mailbox.
func (l *load) envelope(mailbox, n int) []byte {
	return envelope(loadSize, fmt.Sprint(mailbox, " ", n), l.wallets[mailbox])
}

// stays reports whether the owner of a mailbox leaves the mail there.
func stays(mailbox int) bool { return mailbox%100 == 0 }

// pickUp fetches and removes the mail in a mailbox.
func (l *load) pickUp(c *rotation, mailbox int) error {
	ids, err := l.fetch(c, mailbox)
	if err != nil || stays(mailbox) {
		return err
	}
	return c.remove(l.wallets[mailbox], ids...)
}

// fetch returns the ids of the mail in a mailbox, which must be what was deposited.
func (l *load) fetch(c *rotation, mailbox int) (ids []string, err error) {
	answer, err := c.fetch(l.wallets[mailbox])
	if err != nil {
		return nil, err
	}
	var got struct{ Messages []message }
	if err := json.Unmarshal(answer, &got); err != nil {
		return nil, err
	}
	missing := map[string]bool{}
	for n := range mailboxLength {
		missing[string(l.envelope(mailbox, n))] = true
	}
	for _, m := range got.Messages {
		if !missing[m.Message] {
			return nil, fmt.Errorf("mailbox %d has a message that nobody sent, or has it twice: %s", mailbox, m.Message)
		}
		delete(missing, m.Message)
		ids = append(ids, m.ID)
	}
	if len(missing) > 0 {
		return nil, fmt.Errorf("mailbox %d lacks %d of its %d messages", mailbox, len(missing), mailboxLength)
	}
	return ids, nil
}

// checkRest checks that removed mail is gone, and that other mail is still there.
func (l *load) checkRest(c *rotation, mailbox int) error {
	if stays(mailbox) {
		_, err := l.fetch(c, mailbox)
		return err
	}
	answer, err := c.fetch(l.wallets[mailbox])
	if err == nil && string(answer) != `{"messages":[]}` {
		err = fmt.Errorf("mailbox %d has mail after its removal: %s", mailbox, answer)
	}
	return err
}

// checkCap sends more mail to a mailbox than it may hold, through all relays at the same time.
func (l *load) checkCap(t testing.TB) {
	t.Helper()
	w := newWallet(t)
	l.wallets = append(l.wallets, w)
	var kept atomic.Int64
	var g sync.WaitGroup
	for i := range 4 * loadClients {
		g.Go(func() {
			_, err := l.relays[i%len(l.relays)].deposit(envelope(loadSize, fmt.Sprint(i), w))
			if refused, ok := errors.AsType[*refusal](err); err == nil {
				kept.Add(1)
			} else if !ok || refused.Status != http.StatusTooManyRequests {
				t.Errorf("a deposit for a full mailbox: %v", err)
			}
		})
	}
	g.Wait()
	if kept.Load() != mailboxLength {
		t.Errorf("a mailbox took %d messages; want %d", kept.Load(), mailboxLength)
	}
}

// checkTotals stops the relays, and compares the totals of the store with the mail that must be left.
func (l *load) checkTotals(t testing.TB) {
	t.Helper()
	for _, r := range l.relays {
		r.stop(t)
	}
	left := int64(mailboxLength) // of checkCap
	for mailbox := range len(l.wallets) - 1 {
		if stays(mailbox) {
			left += mailboxLength
		}
	}
	said := storage.Totals{}
	if l.redis == nil {
		said = checkRecount(t, l.relays[0])
	} else {
		said = checkRedisRecount(t, l.redis)
	}
	if want := (storage.Totals{Bytes: left * loadSize, Messages: left}); said != want {
		t.Errorf("the totals are %+v; want %+v", said, want)
	}
}

// effort is what a part of the load took: the time that passed, and the processor time of the relays, of Redis
// and of the clients, for each message.
type effort struct{ passed, relays, redis, clients time.Duration }

func (l *load) measure(t testing.TB, work func()) effort {
	t.Helper()
	start, before := time.Now(), l.processorTimes(t)
	work()
	after, n := l.processorTimes(t), time.Duration(len(l.wallets)*mailboxLength)
	return effort{time.Since(start) / n, (after.relays - before.relays) / n, (after.redis - before.redis) / n, (after.clients - before.clients) / n}
}

func (l *load) processorTimes(t testing.TB) (e effort) {
	for _, r := range l.relays {
		e.relays += r.processorTime(t)
	}
	if l.redis != nil {
		e.redis = processorTime(t, l.redis.PID())
	}
	e.clients = ownProcessorTime(t)
	return e
}
