package engine

import (
	"log/slog"
	"os"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/storage/bolt"
)

// lostAt starts and stops a relay, and returns the time of the loss that it reports.
func (u user) lostAt(c config.Config) time.Time {
	u.Helper()
	r := u.start(c)
	defer func() { u.must(r.Close()) }()
	r.left.Status(u.Context())
	return r.left.Lost()
}

func TestOnlyANewStoreInThePlaceOfAnotherIsALoss(t *testing.T) {
	const first, second = "HOLDMAIL_DATA=~/a", "HOLDMAIL_DATA=~/b"
	// Another relay has the second folder, and mail in it.
	other := func(u user) config.Config {
		c := u.settings("", "ARCHON_DIDCOMM_PORT=4300", "HOLDMAIL_DATA="+u.home+"/b")
		u.run(c, "", 1)
		return c
	}
	for _, tt := range []struct {
		name string
		// change comes after the first start, and returns the settings of the next.
		change func(u user, c config.Config) config.Config
		lost   bool
	}{
		{"a restart", func(_ user, c config.Config) config.Config { return c }, false},
		{"the file is deleted", func(u user, c config.Config) config.Config { u.must(os.Remove(DataFile(c))); return c }, true},
		{"the folder is deleted", func(u user, c config.Config) config.Config { u.must(os.RemoveAll(c.DataFolder)); return c }, true},
		{"a failed start has made the new file", func(u user, c config.Config) config.Config {
			u.must(os.Remove(DataFile(c)))
			opened, err := Open(u.Context(), c, slog.New(slog.DiscardHandler))
			u.must(err)
			u.must(opened.Close())
			return c
		}, true},
		{"another folder", func(u user, _ config.Config) config.Config { return u.settings(second) }, false},
		{"the folder is moved", func(u user, c config.Config) config.Config {
			u.must(os.Rename(c.DataFolder, u.home+"/b"))
			return u.settings(second)
		}, false},
		{"the backup of another store is restored", func(u user, c config.Config) config.Config {
			restoration, err := bolt.PrepareRestore(u.Context(), DataFile(other(u)), DataFile(c), Options(c, slog.New(slog.DiscardHandler)))
			u.must(err)
			_, err = restoration.Replace()
			u.must(err)
			return c
		}, false},
		{"a migration has made the file", func(u user, c config.Config) config.Config {
			u.must(os.Remove(DataFile(c)))
			u.migrate(other(u), c)
			return c
		}, false},
		{"the file comes back after its loss", func(u user, c config.Config) config.Config {
			u.must(os.Rename(DataFile(c), u.home+"/away"))
			u.lostAt(c)
			u.must(os.Rename(u.home+"/away", DataFile(c)))
			return c
		}, false},
		{"restarts in memory, beside a former store", func(u user, c config.Config) config.Config {
			u.run(c, "", 1)
			c = u.settings(first + "\nARCHON_DIDCOMM_DB=memory")
			u.lostAt(c)
			return c
		}, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			u := newUser(t)
			c := u.settings(first)
			if at := u.lostAt(c); !at.IsZero() {
				t.Fatalf("the first start reports a loss at %v", at)
			}
			c = tt.change(u, c)
			at := u.lostAt(c)
			if at.IsZero() == tt.lost {
				t.Errorf("the loss is at %v; want one: %v", at, tt.lost)
			}
			if again := u.lostAt(c); !again.Equal(at) {
				t.Errorf("after a restart the loss is at %v; want %v", again, at)
			}
		})
	}
}
