//go:build slow && load

package e2e

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/e2e/internal/faultdisk"
)

// needCard fails the test unless this machine can run the model of a card.
func needCard(t *testing.T) {
	t.Helper()
	if err := faultdisk.Check(); err != nil {
		t.Fatalf("the model of an SD card needs root, FUSE and loop devices, but %v.\nmake compare ROWS='(%s|%s|%s)' runs only the other rows.",
			err, onFile, onRedis, ofCommands)
	}
}

// disk is an empty folder for the files of a program that is measured.
type disk struct {
	dir  string
	card *faultdisk.Card // It is nil on the machine's own disk.
}

func newDisk(t *testing.T, group string) disk {
	t.Helper()
	if group != onCard {
		return disk{dir: t.TempDir()}
	}
	card := faultdisk.NewCard(t)
	dir := filepath.Join(card.Dir, "files")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	return disk{dir, card}
}

// measure runs work. The model of a card is slow meanwhile, and adds its writes to sum.
func (d disk) measure(t *testing.T, sum *faultdisk.Counts, work func()) {
	t.Helper()
	if d.card == nil {
		work()
		return
	}
	counts := d.card.Measure(t, work)
	if counts.Flushes == 0 {
		t.Fatalf("the program has synced nothing in %s", d.dir)
	}
	sum.Add(counts)
}

const (
	usualMail = 1600           // The row of 16 senders on the model of a card stores this many envelopes.
	largeMail = 10 * usualMail // A large store begins with this many.
)

// largeStores has the database that each program has made. All rounds begin with a copy.
type largeStores map[string][]byte

// under returns a measurement that runs m on the result of largeStore.
func (l largeStores) under(m measurement) measurement {
	return func(t *testing.T, sides [2]side) [2]figure {
		l.copyTo(t, sides, largeStore)
		return m(t, sides)
	}
}

// copyTo gives each side its database. It calls create once for each program.
func (l largeStores) copyTo(t *testing.T, sides [2]side, create func(t *testing.T, program string) []byte) {
	for _, s := range sides {
		if l[s.program] == nil {
			l[s.program] = create(t, s.program)
		}
		if err := os.WriteFile(filepath.Join(s.disk.dir, "holdmail.db"), l[s.program], 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// largeStore returns a database with largeMail envelopes and a scattered free list. The program stores twice that mail,
// and half of the owners then remove theirs. These owners come in runs, so that whole pages become free between full ones.
func largeStore(t *testing.T, program string) []byte {
	const run = 4
	r, mail := newSide(t, program, onFile).start(t, wide()...), newMailing(t, 1<<10, usualMail)
	connections := r.connections(t, backlogSenders)
	share(t, connections, 2*largeMail, mail.deposit)
	share(t, connections, len(mail.owners), func(c *connection, i int) (err error) {
		if i/run%2 == 1 {
			_, err = c.drain(mail.owners[i])
		}
		return err
	})
	return stoppedDatabase(t, r)
}

// stoppedDatabase stops a relay, and returns its file.
func stoppedDatabase(t *testing.T, r *relay) []byte {
	r.stop(t)
	database, err := os.ReadFile(filepath.Join(r.Dir, "holdmail.db"))
	if err != nil {
		t.Fatal(err)
	}
	return database
}

// manyMailboxes is the number of mailboxes in a crowdedStore.
const manyMailboxes = 5000

// crowdedStore has two envelopes in each of manyMailboxes. Deposits to random owners change leaves all over its file.
type crowdedStore struct {
	mail   *mailing
	stores largeStores
}

func (s *crowdedStore) create(t *testing.T, program string) []byte {
	r := newSide(t, program, onFile).start(t, wide()...)
	share(t, r.connections(t, backlogSenders), 2*manyMailboxes, s.mail.deposit)
	return stoppedDatabase(t, r)
}

// longestWait measures the slowest of n deposits of 1 KiB to random owners, in milliseconds.
func (s *crowdedStore) longestWait(conns, n int) measurement {
	return func(t *testing.T, sides [2]side) (figures [2]figure) {
		if s.mail == nil {
			s.mail, s.stores = newMailing(t, 1<<10, manyMailboxes), largeStores{}
		}
		s.stores.copyTo(t, sides, s.create)
		owners := rand.New(rand.NewPCG(seed(), 0)).Perm(manyMailboxes)
		for which, side := range sides {
			connections, waits := side.start(t, wide()...).connections(t, conns), make([]time.Duration, n)
			side.disk.measure(t, &figures[which].written, func() {
				share(t, connections, n, func(c *connection, i int) error {
					start := time.Now()
					err := s.mail.deposit(c, 2*manyMailboxes+owners[i])
					waits[i] = time.Since(start)
					return err
				})
			})
			figures[which].value, figures[which].messages = slices.Max(waits).Seconds()*1000, n
		}
		return figures
	}
}
