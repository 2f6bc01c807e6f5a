//go:build slow && load

package e2e

import (
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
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

// usualMail is how many envelopes the row of 16 senders on the model of a card stores.
const usualMail = 1600

// usedStore is a database with mail. Each program makes it once, and all rounds begin with a copy.
type usedStore struct {
	mailboxes int
	// fill makes the mail of a new relay. It may deposit the first usedNumbers envelopes of mail.
	fill func(t *testing.T, connections []*connection, mail *mailing)

	mail      *mailing
	databases map[string][]byte // by program
}

const usedNumbers = 100_000

// largeStore has 16,000 envelopes and a scattered free list. The program stores twice that mail, and half of the owners
// then remove theirs. These owners come in runs, so that whole pages become free between full ones.
func largeStore() *usedStore {
	return &usedStore{mailboxes: usualMail, fill: func(t *testing.T, connections []*connection, mail *mailing) {
		share(t, connections, 20*usualMail, mail.deposit)
		drainInRuns(t, connections, mail.owners, 4)
	}}
}

// crowdedStore has two envelopes in each of 5,000 mailboxes. Deposits to random owners change leaves all over its file.
func crowdedStore() *usedStore {
	return &usedStore{mailboxes: 5000, fill: func(t *testing.T, connections []*connection, mail *mailing) {
		share(t, connections, 2*len(mail.owners), mail.deposit)
	}}
}

// familyStore has about 137 MiB, with 2,000 envelopes in five mailboxes. One in 17 is a photo. As much mail for five
// other owners has come in between, and is removed.
func familyStore() *usedStore {
	return &usedStore{mailboxes: 5, fill: func(t *testing.T, connections []*connection, mail *mailing) {
		owners := slices.Concat(mail.owners, newMailing(t, 1<<10, 5).owners)
		share(t, connections, 4000, func(c *connection, i int) error {
			size := 1 << 10
			if i%17 == 0 {
				size = 512 << 10
			}
			return c.deposit(envelope(size, strconv.Itoa(i), owners[i%len(owners)]))
		})
		drainInRuns(t, connections, owners, 5)
	}}
}

// drainInRuns empties the mailboxes of every second run of owners.
func drainInRuns(t *testing.T, connections []*connection, owners []wallet, run int) {
	share(t, connections, len(owners), func(c *connection, i int) (err error) {
		if i/run%2 == 1 {
			_, err = c.drain(owners[i])
		}
		return err
	})
}

// copyTo gives each side its database.
func (s *usedStore) copyTo(t *testing.T, sides [2]side) {
	if s.mail == nil {
		s.mail, s.databases = newMailing(t, 1<<10, s.mailboxes), map[string][]byte{}
	}
	for _, side := range sides {
		if s.databases[side.program] == nil {
			s.databases[side.program] = s.create(t, side.program)
		}
		if err := os.WriteFile(filepath.Join(side.disk.dir, "holdmail.db"), s.databases[side.program], 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func (s *usedStore) create(t *testing.T, program string) []byte {
	r := newSide(t, program, onFile).start(t, wide()...)
	s.fill(t, r.connections(t, backlogSenders), s.mail)
	r.stop(t)
	database, err := os.ReadFile(filepath.Join(r.Dir, "holdmail.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("the file has %d MiB", len(database)>>20)
	return database
}

// under returns a measurement that runs m on the store.
func (s *usedStore) under(m measurement) measurement {
	return func(t *testing.T, sides [2]side) [2]figure {
		s.copyTo(t, sides)
		return m(t, sides)
	}
}

// deposits measures n deposits of 1 KiB to random owners of the store. result makes the figure of the time that each
// has taken, and all.
func (s *usedStore) deposits(conns, n int, result func(each []time.Duration, all time.Duration) float64) measurement {
	return s.under(func(t *testing.T, sides [2]side) (figures [2]figure) {
		random, numbers := rand.New(rand.NewPCG(seed(), 0)), make([]int, n)
		for i := range numbers {
			numbers[i] = (usedNumbers/s.mailboxes+1+i)*s.mailboxes + random.IntN(s.mailboxes)
		}
		for which, side := range sides {
			r := side.start(t, wide("HOLDMAIL_DISK_FLOOR=0")...)
			connections, waits, f := r.connections(t, conns), make([]time.Duration, n), &figures[which]
			side.disk.measure(t, &f.written, func() {
				before, began := r.processorTime(t), time.Now()
				share(t, connections, n, func(c *connection, i int) error {
					start := time.Now()
					err := s.mail.deposit(c, numbers[i])
					waits[i] = time.Since(start)
					return err
				})
				f.value, f.messages, f.processor = result(waits, time.Since(began)), n, r.processorTime(t)-before
			})
		}
		return figures
	})
}

func perSecond(each []time.Duration, all time.Duration) float64 {
	return float64(len(each)) / all.Seconds()
}

func longestMillis(each []time.Duration, _ time.Duration) float64 {
	return slices.Max(each).Seconds() * 1000
}

// coldReads measures how many requests the card gets for each MB of mail that read takes from a relay after a reboot.
func coldReads(megabytes int, read func(*testing.T, *relay, *mailing, int)) measurement {
	return func(t *testing.T, sides [2]side) (figures [2]figure) {
		mail, n := newMailing(t, 500_000, 4), 2*megabytes
		for i, side := range sides {
			r := side.start(t, wide("HOLDMAIL_DISK_FLOOR=0", "HOLDMAIL_CONTROL="+filepath.Join(t.TempDir(), "control"))...)
			share(t, r.connections(t, 4), n, mail.deposit)
			r.stop(t)
			r.start(t) // it verifies a small file, and maps hardly any page
			mustRun(t, exec.Command("dd", "if="+filepath.Join(r.Dir, "holdmail.db"), "iflag=nocache", "count=0"))
			counts := side.disk.card.Measure(t, func() { read(t, r, mail, n) })
			figures[i].value = float64(counts.Reads) / float64(megabytes)
		}
		return figures
	}
}

func fetchAll(t *testing.T, r *relay, mail *mailing, n int) {
	if err := mail.checkStored(t, r, n); err != nil {
		t.Fatal(err)
	}
}

func backUp(t *testing.T, r *relay, _ *mailing, _ int) {
	mustRun(t, r.command("backup", filepath.Join(t.TempDir(), "backup.db")))
}
