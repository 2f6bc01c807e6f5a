package engine

import (
	"context"
	"log/slog"
	"os"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/monitor/problemkind"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/clock"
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

// disk plays a disk that is mounted over a data folder. It begins mounted.
type disk struct {
	user
	folder string
}

// toggle mounts or unmounts the disk.
func (d disk) toggle() {
	d.Helper()
	d.must(os.MkdirAll(d.home+"/other", 0o700))
	d.must(os.Rename(d.folder, d.home+"/aside"))
	d.must(os.Rename(d.home+"/other", d.folder))
	d.must(os.Rename(d.home+"/aside", d.home+"/other"))
}

// withoutDisk returns a relay that has mail on its disk, and has then started without it.
func withoutDisk(t *testing.T, settings string) (relay, disk, config.Config, *clock.Fake) {
	u, now := newUser(t), clock.NewFake(time.Now())
	u.clock = now
	c := u.settings("HOLDMAIL_DATA=~/a\n" + settings)
	u.run(c, "", 1)
	d := disk{u, c.DataFolder}
	d.toggle()
	return u.start(c), d, c, now
}

func TestMailBelowAMountPointIsReported(t *testing.T) {
	// crash waits until the running relay has recorded its mail.
	crash := func(r relay) error {
		ctx, stop := context.WithCancel(r.Context())
		defer stop()
		go r.left.Run(ctx)
		for readRecords(r.left.config)[0].Current.Empty {
			time.Sleep(time.Millisecond)
		}
		return r.Stores.Close()
	}
	for name, tt := range map[string]struct {
		use  func(r relay)
		stop func(r relay) error
		want string
	}{
		"nothing":                {func(relay) {}, relay.Close, ""},
		"nothing, and a crash":   {func(relay) {}, func(r relay) error { return r.Stores.Close() }, ""},
		"a message":              {func(r relay) { r.deposit(0) }, relay.Close, "~/a replaced"},
		"a message, and a crash": {func(r relay) { r.want(""); r.deposit(0) }, crash, "~/a replaced"},
		"a webhook":              {relay.webhook, relay.Close, "~/a replaced"},
		"a webhook, and a crash": {func(r relay) { r.want(""); r.webhook() }, crash, "~/a replaced"},
		"a message that was fetched": {func(r relay) {
			r.deposit(0)
			r.want("")
			for m, err := range r.Mailbox.List(r.Context(), "did:cid:ann", "") {
				r.must(err)
				_, err = r.Mailbox.Remove(r.Context(), "did:cid:ann", []string{m.ID})
				r.must(err)
			}
		}, relay.Close, ""},
	} {
		t.Run(name, func(t *testing.T) {
			r, d, c, _ := withoutDisk(t, "")
			tt.use(r)
			d.must(tt.stop(r))
			d.toggle()
			d.run(c, tt.want, 0)
			d.run(c, tt.want, 0)
			if at := d.lostAt(c); !at.IsZero() {
				t.Errorf("with the disk back, a loss is reported at %v", at)
			}
		})
	}
}

func TestAReportOfAReplacedStoreEndsWhenItsMailExpires(t *testing.T) {
	r, d, c, now := withoutDisk(t, "")
	r.deposit(time.Hour)
	d.must(r.Close())
	d.toggle()
	now.Advance(59 * time.Minute)
	d.run(c, "~/a replaced", 0)
	now.Advance(6 * time.Minute)
	d.run(c, "", 0)
}

func TestAReportOfALossEndsWhenItsMailExpires(t *testing.T) {
	r, _, c, now := withoutDisk(t, "")
	defer r.Close()
	for _, step := range []struct {
		name string
		pass func()
		lost bool
	}{
		{"after the clock was set forward by a year", func() { now.Step(365 * 24 * time.Hour) }, true},
		{"an hour before the mail expires", func() { now.Advance(c.MessageTTL - time.Hour) }, true},
		{"a day later", func() { now.Advance(r.left.record.Current.TTL - c.MessageTTL + 24*time.Hour) }, false},
	} {
		step.pass()
		r.want("")
		if at := r.left.Lost(); at.IsZero() == step.lost {
			t.Errorf("%s the loss is at %v; want one: %v", step.name, at, step.lost)
		}
	}
}

func TestMailBelowAMountPointIsReportedEachTime(t *testing.T) {
	r, d, c, _ := withoutDisk(t, "")
	r.deposit(0)
	d.must(r.Close())
	d.toggle()
	d.run(c, "~/a replaced", 0)
	d.migrate(d.settings("", "HOLDMAIL_DATA="+d.home+"/other"), c)
	d.run(c, "", 0)

	d.toggle()
	d.run(c, "~/a replaced", 1) // the store below is not new any more, and hides the mail on the disk
	d.toggle()
	d.run(c, "~/a replaced", 0)
}

func TestAReplacedStoreIsRememberedAfterAChangeOfTheSettings(t *testing.T) {
	r, d, _, _ := withoutDisk(t, "")
	d.must(r.Close())
	d.run(d.settings("HOLDMAIL_DATA=~/b"), "~/a replaced", 0)
}

func TestAFormerStoreWithMailThatCannotBeFoundIsReported(t *testing.T) {
	t.Run("its disk is missing", func(t *testing.T) {
		u, a, b := twoFolders(t)
		u.run(a, "", 1)
		disk{u, a.DataFolder}.toggle()
		u.run(b, "~/a unreadable", 0)
		disk{u, a.DataFolder}.toggle()
		u.run(b, "~/a 1+1", 0)
	})
	t.Run("another store is in its place", func(t *testing.T) {
		u, a, b := twoFolders(t)
		other := newUser(t)
		other.run(other.settings("", "HOLDMAIL_DATA="+u.home+"/other"), "", 0)
		u.run(a, "", 1)
		disk{u, a.DataFolder}.toggle()
		u.run(b, "~/a replaced", 0)
		u.run(b, "~/a replaced", 0)
	})
	t.Run("the relay comes back to its empty folder", func(t *testing.T) {
		u, a, b := twoFolders(t)
		u.run(a, "", 1)
		disk{u, a.DataFolder}.toggle()
		u.run(b, "~/a unreadable", 0)
		u.run(a, "~/a replaced", 0)
	})
}

func TestARestoreReportsOnlyTheMailThatItReplaces(t *testing.T) {
	for deposits, want := range []string{"", "~/a replaced"} {
		u, other := newUser(t), newUser(t)
		c, backup := u.settings("HOLDMAIL_DATA=~/a"), other.settings("HOLDMAIL_DATA=~/a")
		u.run(c, "", deposits)
		other.run(backup, "", 0)
		restoration, err := bolt.PrepareRestore(u.Context(), DataFile(backup), DataFile(c), Options(c, slog.New(slog.DiscardHandler)))
		u.must(err)
		_, err = restoration.Replace()
		u.must(err)
		u.run(c, want, 0)
		if at := u.lostAt(c); !at.IsZero() {
			t.Errorf("after a restore a loss is reported at %v", at)
		}
	}
}

func TestSteadyMailChangesTheRecordOnce(t *testing.T) {
	r, _, _, now := withoutDisk(t, "")
	defer r.Close()
	texts := map[string]bool{}
	for range 60 {
		r.deposit(0)
		r.want("")
		texts[string(r.left.saved)] = true
		now.Advance(5 * time.Minute)
	}
	if len(texts) != 1 {
		t.Errorf("the record had %d texts in five hours, want one", len(texts))
	}
}

func TestAnOldMigrationHidesNoLaterMail(t *testing.T) {
	r, d, c, now := withoutDisk(t, "")
	below := d.settings("", "HOLDMAIL_DATA="+d.home+"/other")
	r.deposit(0)
	d.must(r.Close())
	for range 2 {
		d.toggle()
		d.run(c, "~/a replaced", 0)
		d.migrate(below, c)
		d.run(c, "", 0)
		now.Advance(100 * 24 * time.Hour)
		d.run(c, "", 0)
		d.toggle()
		d.run(c, "", 1)
	}
}

func TestADismissedLossStaysDismissedInAnotherFolder(t *testing.T) {
	r, d, _, _ := withoutDisk(t, "")
	r.left.Dismissed = func() map[string]time.Time { return map[string]time.Time{problemkind.StoreLost.Key(): r.left.Lost()} }
	d.must(r.Close())
	d.run(d.settings("HOLDMAIL_DATA=~/b"), "", 0)
}

func TestMailThatIsMigratedBackToItsFolderIsNotLeftBehind(t *testing.T) {
	u, a, b := twoFolders(t)
	u.run(a, "", 1)
	u.migrate(a, b)
	u.must(os.Remove(DataFile(a)))
	u.run(b, "", 0)
	u.migrate(b, a)
	u.run(a, "", 0)
}

// Release 6 recorded a loss, but not whether the new store had mail.
func TestAStoreBelowAMountPointMayHaveMailIfItsRecordDoesNotSay(t *testing.T) {
	r, d, c, _ := withoutDisk(t, "")
	r.deposit(0)
	d.must(r.Close())
	old := readRecords(c)[0]
	old.Replaced, old.Current.MailUntil, old.Current.LostUntil = nil, time.Time{}, time.Time{}
	d.must(os.WriteFile(old.path, old.text(), 0o600))
	d.toggle()
	d.run(c, "~/a replaced", 0)
}
