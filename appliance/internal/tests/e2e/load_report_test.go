//go:build slow && load

package e2e

import (
	"cmp"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/redis/redistest"
)

// measured is what a setup took for a message.
type measured struct {
	setup             string
	deposits, pickups effort
}

// The setups that the others are compared with.
const (
	oneRelay  = "one relay on Redis"
	oneFile   = "one relay with a file"
	reference = "no relay: the commands of the reference service, one by one"
)

// TestLoadReport passes mail through relays and prints how fast that was as Markdown tables. The
// environment variable HOLDMAIL_E2E_LOAD is the number of messages for each setup.
func TestLoadReport(t *testing.T) {
	n, err := strconv.Atoi(cmp.Or(os.Getenv("HOLDMAIL_E2E_LOAD"), "200000"))
	if err != nil {
		t.Fatal(err)
	}
	var all []measured
	measure := func(setup string, run func(t *testing.T) (deposits, pickups effort)) {
		t.Run(setup, func(t *testing.T) {
			deposits, pickups := run(t)
			all = append(all, measured{setup, deposits, pickups})
		})
	}
	relays := func(relays int, settings ...string) func(*testing.T) (deposits, pickups effort) {
		return func(t *testing.T) (deposits, pickups effort) {
			return newLoad(t, relays, n, redistest.New(t, settings...)).run(t)
		}
	}
	measure(oneRelay, relays(1))
	measure("two relays on Redis", relays(2))
	measure("three relays on Redis", relays(3))
	measure("one relay on Redis with `appendfsync everysec`", relays(1, "--appendfsync", "everysec"))
	measure(oneFile, func(t *testing.T) (deposits, pickups effort) { return newLoad(t, 1, n, nil).run(t) })
	measure(reference, func(t *testing.T) (deposits, pickups effort) { return referenceAlone(t, n/10) })
	measure("no relay: the storage engine for Redis, one call at a time", func(t *testing.T) (deposits, pickups effort) { return engineAlone(t, n/10) })
	if t.Failed() {
		return
	}
	fmt.Printf("\n%d messages of %d bytes for each setup, %d clients, %d processors. Redis has `appendfsync always`. A sync of the disk takes %d µs, and the check of a signature %d µs.\n",
		n, loadSize, loadClients, runtime.NumCPU(), syncTime(t).Microseconds(), verifyTime(t).Microseconds())
	printTable("deposits", all, func(m measured) effort { return m.deposits })
	printTable("messages picked up", all, func(m measured) effort { return m.pickups })
}

// printTable prints the rates, as ratios to the three setups too, and the processor time for a message.
func printTable(what string, all []measured, of func(measured) effort) {
	base := map[string]time.Duration{}
	for _, m := range all {
		base[m.setup] = of(m).passed
	}
	fmt.Printf("\n| %s | a second | to one relay | to a file | to the reference's commands | µs of relays | of Redis | of clients |\n|---|%s\n", what, strings.Repeat("---:|", 7))
	for _, m := range all {
		e := of(m)
		fmt.Printf("| %s | %d |", m.setup, time.Second/e.passed)
		for _, setup := range []string{oneRelay, oneFile, reference} {
			fmt.Printf(" %.2f |", float64(base[setup])/float64(e.passed))
		}
		fmt.Printf(" %d | %d | %d |\n", e.relays.Microseconds(), e.redis.Microseconds(), e.clients.Microseconds())
	}
}

// referenceAlone writes and reads mail as the reference service does.
func referenceAlone(t *testing.T, messages int) (deposits, pickups effort) {
	l := &load{redis: redistest.New(t), wallets: make([]wallet, messages/mailboxLength)}
	l.redis.Start(t)
	client, body := l.redis.Reference(t), string(envelope(loadSize, "", newWallet(t)))
	return l.alone(t, func(mailbox string) {
		client.Add(t, mailbox, body)
	}, func(mailbox string) {
		var ids []string
		for id := range client.List(t, mailbox) {
			ids = append(ids, id)
		}
		client.Remove(t, mailbox, ids...)
	})
}

// engineAlone does the same with the storage engine.
func engineAlone(t *testing.T, messages int) (deposits, pickups effort) {
	l := &load{redis: redistest.New(t), wallets: make([]wallet, messages/mailboxLength)}
	l.redis.Start(t)
	store, body := openRedis(t, l.redis), envelope(loadSize, "", newWallet(t))
	defer store.Close()
	return l.alone(t, func(mailbox string) {
		if _, err := store.Mailbox().Add(t.Context(), storage.Envelope{Recipients: []string{mailbox}, Body: body}); err != nil {
			t.Fatal(err)
		}
	}, func(mailbox string) {
		var ids []string
		for m, err := range store.Mailbox().List(t.Context(), mailbox, "") {
			if err != nil {
				t.Fatal(err)
			}
			if _, err := m.Body.WriteTo(&strings.Builder{}); err != nil {
				t.Fatal(err)
			}
			ids = append(ids, m.ID)
		}
		if n, err := store.Mailbox().Remove(t.Context(), mailbox, ids); n != mailboxLength || err != nil {
			t.Fatalf("removed %d, %v; want %d", n, err, mailboxLength)
		}
	})
}

// alone makes one call after the other, without relays.
func (l *load) alone(t *testing.T, add, pickUp func(mailbox string)) (deposits, pickups effort) {
	name := func(i int) string { return fmt.Sprint("did:cid:mailbox", i%len(l.wallets)) }
	deposits = l.measure(t, func() {
		for i := range len(l.wallets) * mailboxLength {
			add(name(i))
		}
	})
	pickups = l.measure(t, func() {
		for i := range l.wallets {
			pickUp(name(i))
		}
	})
	return deposits, pickups
}
