package datacmd

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
)

// makeFiles makes files that have their own name as their text. A database like that cannot be read, so it counts as mail.
func makeFiles(t *testing.T, root, names string) {
	t.Helper()
	for name := range strings.FieldsSeq(names) {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(root, name)), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(root, name), []byte(name), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// textsIn returns the texts of all files below a folder, in the order of their paths.
func textsIn(folder string) string {
	var texts []string
	_ = filepath.WalkDir(folder, func(path string, _ fs.DirEntry, _ error) error {
		if text, err := os.ReadFile(path); err == nil {
			texts = append(texts, string(text))
		}
		return nil
	})
	return strings.Join(texts, " ")
}

func TestAMoveReplacesNothingThatSomebodyWouldMiss(t *testing.T) {
	for _, tt := range []struct{ name, from, files, want, refusal string }{
		{"new folder", "old", "old/holdmail.db old/acme/key", "old/acme/key old/holdmail.db", ""},
		{"root of a disk", "old", "old/holdmail.db new/lost+found/1", "old/holdmail.db new/lost+found/1", ""},
		{"interrupted", "old", "old/holdmail.db old/owners new/owners new/.incomplete/holdmail.db", "old/holdmail.db old/owners", ""},
		{"adopted", "old", "old/owners old/key.pem new/holdmail.db new/owners", "new/holdmail.db old/key.pem new/owners", ""},
		{"old disk is gone", "old", "new/holdmail.db", "new/holdmail.db", ""},
		{"up one folder", "new/old", "new/old/holdmail.db", "new/old/holdmail.db new/old/holdmail.db", ""},
		{"up onto itself", "new/old", "new/old/holdmail.db new/old/old", "new/old/holdmail.db new/old/old", "would take the place"},
		{"mail in both", "old", "old/holdmail.db new/holdmail.db", "new/holdmail.db", "cannot be merged"},
		{"other owners", "old", "old/holdmail.db old/owners new/owners", "new/owners", "is not empty"},
		{"traces of backups", "old", "old/holdmail.db new/backup.result", "new/backup.result old/holdmail.db", ""},
		{"files of others", "old", "new/photo", "new/photo", "is not empty"},
		{"files of others, by hand", "new", "new/photo", "new/photo", "is not empty"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			root := t.TempDir()
			makeFiles(t, root, tt.files)
			m := move{from: filepath.Join(root, tt.from), to: filepath.Join(root, "new"), dropIn: "drop-in"}
			old, there := textsIn(m.from), textsIn(m.to)
			copied, err := m.fill(t.Context())
			if (err == nil) != (tt.refusal == "") || err != nil && !strings.Contains(err.Error(), tt.refusal) {
				t.Errorf("fill = %v, want the refusal %q", err, tt.refusal)
			}
			if got := textsIn(m.to); got != tt.want || textsIn(m.from) != old {
				t.Errorf("the new folder has %q, want %q; the old one has %q, want %q", got, tt.want, textsIn(m.from), old)
			}
			if err := copied.remove(); err != nil || tt.name != "interrupted" && textsIn(m.to) != there {
				t.Errorf("after the undoing (%v) the new folder has %q, want %q", err, textsIn(m.to), there)
			}
		})
	}
}

func TestAMoveDoesNotBeginWithTheFileOfAnotherProgram(t *testing.T) {
	for file, refused := range map[string]bool{"old/holdmail.db": true, "new/holdmail.db": true, "old/owners": false} {
		root := t.TempDir()
		makeFiles(t, root, file)
		m := move{from: filepath.Join(root, "old"), to: filepath.Join(root, "new")}
		m.settings.Config.Engine = "bolt"
		err := m.checkDatabases(t.Context())
		if (err != nil) != refused || refused && !strings.Contains(err.Error(), file+": this file belongs to another program") {
			t.Errorf("with %s: %v, want a refusal: %v", file, err, refused)
		}
	}
}

func TestSettingsFollowTheDataFolder(t *testing.T) {
	root := paths.Resolve(t.TempDir())
	makeFiles(t, root, "old/key.pem old/cert.pem older/ca.pem adopted/owners")
	for link, target := range map[string]string{"link": "old", "cert.pem": "old/cert.pem"} {
		if err := os.Symlink(target, filepath.Join(root, link)); err != nil {
			t.Fatal(err)
		}
	}
	for _, tt := range []struct {
		name, settings, to string
		takenOver          bool
		want               map[string]string
		note               string
	}{
		{"paths", "HOLDMAIL_TLS_KEY=@/link/key.pem\nHOLDMAIL_TLS_CERT=@/cert.pem\nexport SSL_CERT_FILE='@//old/ca'\nHOLDMAIL_ACME_CA=@/older/ca.pem\n", "new", false,
			map[string]string{"HOLDMAIL_TLS_KEY": "/new/key.pem", "HOLDMAIL_TLS_CERT": "/new/cert.pem", "SSL_CERT_FILE": "/new/ca"}, "HOLDMAIL_TLS_KEY is now"},
		{"socket of Tor", "HOLDMAIL_ONION_LISTEN=@/old/s\n", "new", false, map[string]string{"HOLDMAIL_ONION_LISTEN": "/new/s"}, "tor --write"},
		{"owners of a disk", "", "adopted", true, map[string]string{ownersSetting: "/adopted/owners"}, "the relay is closed"},
		{"open on purpose", "HOLDMAIL_MAILBOXES=open\n", "adopted", true, map[string]string{}, "OPEN"},
		{"owners that were not in force", "", "adopted", false, map[string]string{}, "OPEN"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "holdmail.env")
			if err := os.WriteFile(file, []byte(strings.ReplaceAll(tt.settings, "@", root)), 0o600); err != nil {
				t.Fatal(err)
			}
			m := move{relay: installed.Find(file, relaycli.Stores).Installation(), from: root + "/old", to: root + "/" + tt.to}
			m.settings, _ = m.relay.Load() // conflicts between the values do not matter
			got, notes := m.changes(tt.takenOver)
			for name, path := range got {
				got[name] = strings.TrimPrefix(path, root)
			}
			tt.want[dataSetting] = "/" + tt.to
			if !maps.Equal(got, tt.want) || !slices.ContainsFunc(notes, func(n string) bool { return strings.Contains(n, tt.note) }) {
				t.Errorf("changes = %v, %q; want %v, %q", got, notes, tt.want, tt.note)
			}
		})
	}
}

func TestTheListOfOwnersInForceOutlastsAMove(t *testing.T) {
	root := paths.Resolve(t.TempDir())
	makeFiles(t, root, "old/owners new/owners")
	file := filepath.Join(root, "holdmail.env")
	if err := os.WriteFile(file, []byte(ownersSetting+"="+root+"/old/owners\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	m := move{relay: installed.Find(file, relaycli.Stores).Installation(), from: root + "/old", to: root + "/new"}
	m.settings, _ = m.relay.Load()
	notes, err := m.bringLiveFiles()
	if got := textsIn(m.to); err != nil || got != "old/owners new/owners" || len(notes) != 1 || !strings.Contains(notes[0], "owners.replaced-1") {
		t.Errorf("the new folder has %q; notes %q, %v", got, notes, err)
	}

	if err := os.WriteFile(m.to+"/owners", []byte("*\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	m.settings.Config.Mailboxes.File, m.settings.Environ = "", nil
	if _, notes := m.changes(true); len(notes) != 1 || !strings.Contains(notes[0], "OPEN") {
		t.Errorf("with * on the list, the notes are %q", notes)
	}
}

func TestTheCAFileOfARedisURLFollowsTheDataFolder(t *testing.T) {
	root := paths.Resolve(t.TempDir())
	makeFiles(t, root, "old/redis-ca.pem")
	const url = "rediss://:swordfish@nas?caFile="
	file := filepath.Join(root, "holdmail.env")
	if err := os.WriteFile(file, []byte("ARCHON_DIDCOMM_DB=redis\nARCHON_REDIS_URL="+url+root+"/old/redis-ca.pem\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	m := move{relay: installed.Find(file, relaycli.Stores).Installation(), from: root + "/old", to: root + "/new"}
	m.settings, _ = m.relay.Load()
	set, notes := m.changes(false)
	if want := url + root + "/new/redis-ca.pem"; set["ARCHON_REDIS_URL"] != want || len(notes) != 1 || strings.Contains(notes[0], "swordfish") {
		t.Errorf("changes = %v, %q; want %s, and one note without the password", set, notes, want)
	}
}

// Otherwise setup --data would tell everybody to keep the old copy for good.
func TestTheShippedUnitsNeedNoOldFolder(t *testing.T) {
	for _, unit := range []string{"holdmail.service", "holdmail-backup.service"} {
		text, err := os.ReadFile("../../../../systemd/" + unit)
		if err != nil {
			t.Fatal(err)
		}
		for _, folder := range []string{"/var/lib/holdmail", "/var/lib/private/holdmail"} {
			if namesFolder(string(text), folder) {
				t.Errorf("%s names %s", unit, folder)
			}
		}
	}
}
