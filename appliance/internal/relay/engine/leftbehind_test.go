package engine

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
	"github.com/holdmail/holdmail/appliance/internal/settings/relayfile"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/migration"
)

// user has a home folder, and starts relays by hand.
type user struct {
	*testing.T
	home  string
	clock storage.Clock
}

func newUser(t *testing.T) user { return user{t, t.TempDir(), clock.System{}} }

func (u user) must(err error) {
	u.Helper()
	if err != nil {
		u.Fatal(err)
	}
}

// settings returns those of a settings file and an environment, in which ~ is the home folder.
func (u user) settings(file string, environ ...string) config.Config {
	u.Helper()
	sources := config.Sources{Environ: append(environ, "HOME="+u.home)}
	if file != "" {
		var err error
		sources.File, err = envfile.Parse(filepath.Join(u.home, "relay.env"), []byte(strings.ReplaceAll(file, "~", u.home)))
		u.must(err)
	}
	loaded, err := sources.Load()
	u.must(err)
	return loaded.Config
}

// relay is a store that is open as for a relay.
type relay struct {
	user
	Stores
	left *LeftBehind
}

func (u user) start(c config.Config) relay {
	u.Helper()
	log := slog.New(slog.DiscardHandler)
	opened, err := OpenWithClock(u.Context(), c, log, u.clock)
	u.must(err)
	return relay{u, opened, Remember(c, opened, log)}
}

// Close stops the relay. With Stores.Close it crashes.
func (r relay) Close() error {
	r.left.Close()
	return r.Stores.Close()
}

func (r relay) deposit(ttl time.Duration) {
	r.Helper()
	body := fmt.Appendf(nil, `{"protected":"e30","ciphertext":"%d","recipients":[{"header":{"kid":"did:cid:ann#k"}}]}`, time.Now().UnixNano())
	_, err := r.Mailbox.AddAll(r.Context(), []storage.Envelope{{Recipients: []string{"did:cid:ann"}, Body: body, TTL: ttl}})
	r.must(err)
}

func (r relay) webhook() {
	r.Helper()
	hooks, _ := r.Webhooks(storage.Computer{})
	id, received, err := hooks.Reserve()
	r.must(err)
	r.must(hooks.Add(r.Context(), storage.Delivery{ID: id, Received: received, Sealed: []byte("sealed")}))
}

// want compares what is left behind, as "folder messages+deliveries", "folder unreadable" or "folder replaced".
func (r relay) want(want string) []status.LeftBehind {
	r.Helper()
	var got []string
	all := r.left.Status(r.Context())
	for _, l := range all {
		count := fmt.Sprintf("%d+%d", l.Messages, l.Deliveries)
		if l.Problem != "" {
			count = "unreadable"
		}
		if l.Replaced {
			count = "replaced"
		}
		got = append(got, strings.Replace(l.Store, r.home, "~", 1)+" "+count)
	}
	if strings.Join(got, ", ") != want {
		r.Fatalf("left behind: %q, want %q; %+v", got, want, all)
	}
	return all
}

// run starts a relay, checks what it finds, stores some messages and as many webhooks, and stops it.
func (u user) run(c config.Config, want string, deposits int) []status.LeftBehind {
	u.Helper()
	r := u.start(c)
	defer func() { u.must(r.Close()) }()
	found := r.want(want)
	for range deposits {
		r.deposit(0)
		r.webhook()
	}
	return found
}

func (u user) migrate(from, to config.Config) {
	u.Helper()
	u.migrateAnd(from, to, func(*migration.Migration) {})
}

// migrateAnd calls then after the migration, while both stores are open.
func (u user) migrateAnd(from, to config.Config, then func(*migration.Migration)) {
	u.Helper()
	var sides []migration.Store
	for _, c := range []config.Config{from, to} {
		if c.Engine != "redis" {
			c.RedisURL = ""
		}
		side, err := OpenSide(c, DataFile(c), c.RedisURL)
		u.must(err)
		defer side.Close()
		sides = append(sides, side.Store)
	}
	run := migration.Migration{From: sides[0], To: sides[1], Recipients: PossibleMailboxes, NeedsNames: to.Engine == "redis"}
	_, err := run.Run(u.Context())
	u.must(err)
	then(&run)
}

const defaultFolder = "~/.local/state/holdmail"

func TestMailIsFoundHoweverTheStoreHasChanged(t *testing.T) {
	for _, tt := range []struct {
		name                string
		file, env           string
		fileAfter, envAfter string
		want                string
	}{
		{"a line is added", "#", "", "HOLDMAIL_DATA=~/b", "", defaultFolder + " 2+2"},
		{"a line is removed", "HOLDMAIL_DATA=~/a", "", "#", "", "~/a 2+2"},
		{"the environment overrides the file", "HOLDMAIL_DATA=~/a", "", "HOLDMAIL_DATA=~/a", "HOLDMAIL_DATA=~/b", "~/a 2+2"},
		{"there is no file", "", "HOLDMAIL_DATA=~/a", "", "HOLDMAIL_DATA=~/b", "~/a 2+2"},
		{"the port changes too", "HOLDMAIL_DATA=~/a", "", "HOLDMAIL_DATA=~/b\nARCHON_DIDCOMM_PORT=5000", "", "~/a 2+2"},
		{"memory", "", "", "", "ARCHON_DIDCOMM_DB=memory", defaultFolder + " 2+2"},
		{"only the port changes", "", "", "", "ARCHON_DIDCOMM_PORT=5000", ""},
		{"another relay", "", "", "", "ARCHON_DIDCOMM_PORT=5000 HOLDMAIL_DATA=~/b", ""},
		{"another relay with the same file", "#", "", "#", "ARCHON_DIDCOMM_PORT=5000 HOLDMAIL_DATA=~/b", ""},
		{"another relay in memory", "", "", "", "ARCHON_DIDCOMM_PORT=5000 ARCHON_DIDCOMM_DB=memory", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			u := newUser(t)
			before, after := u.settings(tt.file, strings.Fields(tt.env)...), u.settings(tt.fileAfter, strings.Fields(tt.envAfter)...)
			u.run(before, "", 2)
			if _, changed := LastStore(after); changed != (tt.want != "") {
				t.Errorf("LastStore reports a change: %t", changed)
			}
			u.run(after, tt.want, 0)
			u.run(after, tt.want, 0)
			u.run(before, "", 0)
		})
	}
}

func TestAStoreFromTheEnvironmentIsNoChangeToACallerWithoutIt(t *testing.T) {
	u := newUser(t)
	u.run(u.settings("#", "HOLDMAIL_DATA=~/a"), "", 1)
	if last, changed := LastStore(u.settings("#")); changed {
		t.Errorf("LastStore = %s, want no change", last.Store())
	}
}

// twoFolders returns the settings of a relay before and after a change of its data folder.
func twoFolders(t *testing.T) (u user, a, b config.Config) {
	u = newUser(t)
	return u, u.settings("HOLDMAIL_DATA=~/a"), u.settings("HOLDMAIL_DATA=~/b")
}

func TestAMigrationEndsTheProblem(t *testing.T) {
	u, a, b := twoFolders(t)
	u.run(a, "", 2)
	u.migrate(a, b)
	u.run(a, "", 1)
	u.run(b, "~/a 1+1", 1)
	u.migrate(a, b)
	u.run(b, "", 0)
	if found := u.run(a, "~/b 1+1", 0); strings.Contains(found[0].Remedy, "holdmail migrate") {
		t.Errorf("the remedy is a migration back, which is refused: %s", found[0].Remedy)
	}
}

func TestOnlyMailSinceACopyIsLeftBehind(t *testing.T) {
	u, a, b := twoFolders(t)
	u.run(a, "", 2)
	u.must(os.CopyFS(b.DataFolder, os.DirFS(a.DataFolder)))
	u.run(b, "", 3)
	u.run(a, "~/b 3+3", 1)
	u.run(b, "~/a 1+1", 0)
}

func TestMailBetweenAMigrationAndACopyIsLeftBehind(t *testing.T) {
	u, a, b := twoFolders(t)
	c := u.settings("HOLDMAIL_DATA=~/c")
	u.run(a, "", 1)
	u.migrate(a, b)
	u.run(b, "", 2)
	u.must(os.CopyFS(c.DataFolder, os.DirFS(b.DataFolder)))
	u.run(c, "", 0)
	u.must(os.RemoveAll(b.DataFolder))
	u.run(a, "~/c 2+2", 0)
}

func TestAFormerStoreThatIsNoProblem(t *testing.T) {
	t.Run("expired", func(t *testing.T) {
		u, a, b := twoFolders(t)
		r := u.start(a)
		r.deposit(time.Millisecond)
		u.must(r.Close())
		time.Sleep(50 * time.Millisecond)
		u.run(b, "", 0)
	})
	t.Run("removed", func(t *testing.T) {
		u, a, b := twoFolders(t)
		u.run(a, "", 1)
		u.run(b, "~/a 1+1", 0)
		u.must(os.RemoveAll(a.DataFolder))
		u.run(b, "", 0)
	})
	t.Run("taken over by another relay", func(t *testing.T) {
		u, a, b := twoFolders(t)
		u.run(a, "", 1)
		u.run(b, "~/a 1+1", 0)
		u.run(u.settings("", "HOLDMAIL_DATA=~/a", "ARCHON_DIDCOMM_PORT=5000"), "", 0)
		u.run(b, "", 0)
	})
	t.Run("in use by another user", func(t *testing.T) {
		u, a, b := twoFolders(t)
		u.run(a, "", 1)
		other := newUser(t)
		defer other.start(other.settings("", "HOLDMAIL_DATA="+a.DataFolder)).Close()
		u.run(b, "", 0)
	})
	t.Run("copied, and unreadable", func(t *testing.T) {
		u, a, b := twoFolders(t)
		u.run(a, "", 1)
		u.must(config.Loaded{Config: a}.Remember())
		u.must(os.CopyFS(b.DataFolder, os.DirFS(a.DataFolder)))
		u.must(os.Truncate(DataFile(a), 0))
		u.run(b, "", 0)
	})
}

func TestAnUnreadableStoreIsNamedWhileItMayHaveMail(t *testing.T) {
	u, a, b := twoFolders(t)
	u.run(a, "", 1)
	u.must(os.WriteFile(DataFile(a), bytes.Repeat([]byte("junk"), 9000), 0o600))
	r := u.start(b)
	defer r.Close()
	r.want("~/a unreadable")
	r.left.record.Former[0].Left = r.left.now().Add(-r.left.record.Former[0].TTL)
	r.want("")
}

func TestLookingWritesNothing(t *testing.T) {
	u, a, b := twoFolders(t)
	u.run(a, "", 1)
	u.run(b, "~/a 1+1", 0)
	for _, path := range []string{DataFile(a), readRecords(b)[0].path} {
		u.must(os.Chtimes(path, time.Time{}, time.Unix(1000, 0)))
		u.run(b, "~/a 1+1", 0)
		if stat, err := os.Stat(path); err != nil || stat.ModTime().Unix() != 1000 {
			t.Errorf("%s was written (%v)", path, err)
		}
	}
}

func TestWithoutADefaultFolderTheRecordIsInTheDataFolder(t *testing.T) {
	u := newUser(t)
	u.must(os.WriteFile(filepath.Join(u.home, ".local"), nil, 0o600))
	u.run(u.settings("", "HOLDMAIL_DATA=~/a"), "", 1)
	if _, changed := LastStore(u.settings("", "HOLDMAIL_DATA=~/a", "ARCHON_DIDCOMM_DB=memory")); !changed {
		t.Error("LastStore reports no change")
	}
}

func TestTheFolderThatAnOlderVersionHasNotedIsFound(t *testing.T) {
	u, a, b := twoFolders(t)
	u.run(a, "", 1)
	u.must(os.RemoveAll(filepath.Join(a.StateFolder, relayfile.StoresName)))
	u.must(os.WriteFile(filepath.Join(a.StateFolder, "store-before.txt"), []byte(a.DataFolder), 0o600))
	u.run(b, "~/a 1+1", 0)
}
