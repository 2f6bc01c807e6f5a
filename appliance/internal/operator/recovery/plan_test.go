package recovery

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/operator/wholebackup"
)

// plan plans a restore for a fresh service of the machine.
func plan(t *testing.T, m wholebackup.Manifest, files map[string]string) Plan {
	t.Helper()
	backup := Content{Manifest: m, Files: wholebackup.Files{}}
	for name, text := range files {
		backup.Files[name] = []byte(text)
	}
	p, err := Relay{System: true, SettingsFile: installed.SystemFile(), Config: config.Config{DataFolder: installed.StateFolder()}}.Plan(backup)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestPlainSettingsComeBackWithTheirComments(t *testing.T) {
	shipped, err := os.ReadFile("../../../../systemd/holdmail.env")
	if err != nil {
		t.Fatal(err)
	}
	text := string(shipped) + "# für Anna\nARCHON_DIDCOMM_PORT=4300\nHOLDMAIL_PUBLIC_URL=\"https://relay.example\"\nTZ=Europe/Berlin\n"
	if p := plan(t, wholebackup.Manifest{}, map[string]string{settingsEntry: text}); p.Settings != text || p.NotBack != nil || p.Moved != nil || p.DropIn != "" {
		t.Errorf("the plan is %+v, want the same settings and no remarks", p)
	}
}

func TestOnlyRootReadsSettingsWithAPassword(t *testing.T) {
	for line, want := range map[string]bool{
		"ARCHON_REDIS_URL=redis://:word@nas": true, "https_proxy=ann:word@proxy:3128": true,
		"ARCHON_REDIS_URL=redis://nas": false, "HOLDMAIL_ACME_EMAIL=ann@example.org": false,
	} {
		if p := plan(t, wholebackup.Manifest{}, map[string]string{settingsEntry: line + "\n"}); p.Private != want {
			t.Errorf("%s: Private = %v, want %v", line, p.Private, want)
		}
	}
}

func TestSettingsCannotRunCodeOrReachOtherFiles(t *testing.T) {
	for _, line := range []string{
		"LD_PRELOAD=/var/lib/holdmail/acme/x", "export PATH=/var/lib/holdmail/acme", "BASH_ENV=x", "STATE_DIRECTORY=/etc/x",
		"HOLDMAIL_ENV_FILE=/etc/x", "HOLDMAIL_ONION_LISTEN=/etc/x", "HOLDMAIL_ONION_LISTEN=" + installed.RuntimeFolder() + "/../../etc/x",
		"HOLDMAIL_CONTROL_GROUP=disk", "HOLDMAIL_DATA=/etc/x", "HOLDMAIL_ACME_CA=/etc/x",
		"# a comment \\\nLD_PRELOAD=x", "TZ=\"a\"\rLD_PRELOAD=x",
	} {
		p := plan(t, wholebackup.Manifest{}, map[string]string{settingsEntry: line + "\n"})
		if got := strings.TrimPrefix(p.Settings, "TZ=a\n"); got != "" {
			t.Errorf("%q becomes %q, want nothing", line, p.Settings)
		}
	}
}

func TestABackupCannotGiveTheRelayAFolderOfTheSystem(t *testing.T) {
	for _, folder := range []string{"/", "/etc", "/etc/holdmail-new.d", "/mnt/../etc/new", "/root/.new", "/usr/local/new", "/var/spool/new", "/srv/a\nb", "relative", t.TempDir()} {
		p := plan(t, wholebackup.Manifest{DataFolder: folder, DataDisk: paths.MountPoint(folder)}, map[string]string{settingsEntry: ""})
		if p.Config.DataFolder != installed.StateFolder() || len(p.NotBack) != 1 {
			t.Errorf("%q becomes %q with the remarks %q, want the default and one remark", folder, p.Config.DataFolder, p.NotBack)
		}
	}
}

func TestMailIsNotRestoredBelowTheMountPointOfItsDisk(t *testing.T) {
	point := t.TempDir()
	relay := Relay{System: true, SettingsFile: installed.SystemFile(), Config: config.Config{DataFolder: point}}
	for disk, want := range map[string]string{point: installed.StateFolder(), paths.MountPoint(point): point} {
		p, err := relay.Plan(Content{Manifest: wholebackup.Manifest{DataFolder: point, DataDisk: disk}, Files: wholebackup.Files{settingsEntry: nil}})
		if err != nil || p.Config.DataFolder != want {
			t.Errorf("with the disk at %s, the data folder is %q, %v; want %q", disk, p.Config.DataFolder, err, want)
		}
	}
}

func TestFilesGoOnlyIntoTheDataFolder(t *testing.T) {
	for was, want := range map[string]string{
		"/etc/cron.d/owners": "owners", "/mnt/absent/mail/family.txt": "family.txt", installed.StateFolder() + "/family": "family",
		installed.StateFolder() + "/holdmail.db": "owners", installed.StateFolder() + "/../../../etc/passwd": "owners", installed.StateFolder() + "/backup.id": "owners",
	} {
		m := wholebackup.Manifest{DataFolder: "/mnt/absent/mail", DataDisk: "/mnt/absent", Paths: map[string]string{ownersVariable: was}}
		p := plan(t, m, map[string]string{settingsEntry: ownersVariable + "=" + was + "\n", "files/owners": "", "data/holdmail.db": "", "data/backup.id": ""})
		if names := slices.Collect(maps.Keys(p.Data)); p.Config.Mailboxes.File != filepath.Join(installed.StateFolder(), want) || !slices.Equal(names, []string{want}) {
			t.Errorf("%s becomes %s, with the files %q; want only %s", was, p.Config.Mailboxes.File, names, want)
		}
	}
}

func TestARelayWhoseListIsLostStaysClosed(t *testing.T) {
	for settings, omitted := range map[string][]string{ownersVariable + "=/etc/lost\n": nil, "": {ownersVariable}} {
		p := plan(t, wholebackup.Manifest{Omitted: omitted}, map[string]string{settingsEntry: settings})
		if list, ok := p.Data["owners"]; !ok || len(list) > 0 || p.Config.Mailboxes.File != installed.StateFolder()+"/owners" {
			t.Errorf("%q: the owners are %+v with the files %q, want an empty list", settings, p.Config.Mailboxes, p.Data)
		}
	}
}

func TestDropInsAreMadeAnew(t *testing.T) {
	p := plan(t, wholebackup.Manifest{}, map[string]string{
		settingsEntry:            "",
		"drop-ins/override.conf": "[Service]\nMemoryMax=1G\nExecStartPre=+/bin/true\nMemoryHigh=1G \\\n",
	})
	const want = "# By holdmail restore\n[Service]\nMemoryMax=1G\n"
	if p.DropIn != want || len(p.NotBack) != 1 || p.ForReading["override.conf"] == nil {
		t.Errorf("the drop-in is %q with the remarks %q, want %q and one remark", p.DropIn, p.NotBack, want)
	}
}

func TestOnlyTheKeyThatOpenedABackupGetsLaterOnes(t *testing.T) {
	own, errOwn := wholebackup.NewRecoveryKey()
	other, errOther := wholebackup.NewRecoveryKey()
	if errOwn != nil || errOther != nil {
		t.Fatal(errOwn, errOther)
	}
	c := Content{Files: wholebackup.Files{nightlyEntry: []byte(`{"recipients":["` + other.Public() + `","` + own.Public() + `"],"folder":"/etc/cron.d","disk":"/"}`)}}
	n, dropped, _ := c.Nightly("/root/backup.age", []wholebackup.RecoveryKey{own})
	if !slices.Equal(n.Keys, []wholebackup.PublicKey{own.Public()}) || len(dropped) != 1 || n.Folder != "" {
		t.Errorf("Nightly = %+v, %v; want only the user's key, and no folder", n, dropped)
	}
}

func TestPutWritesThroughNoLink(t *testing.T) {
	folder, outside := t.TempDir(), t.TempDir()
	for name, target := range map[string]string{"owners": filepath.Join(outside, "file"), ".owners.incomplete": filepath.Join(outside, "file"), "acme": outside} {
		if err := os.Symlink(target, filepath.Join(folder, name)); err != nil {
			t.Fatal(err)
		}
	}
	if kept, err := Put(folder, "owners", []byte("new"), 0o600); err != nil || kept != filepath.Join(folder, "owners.replaced-1") {
		t.Errorf("Put = %q, %v; want the link kept", kept, err)
	}
	if _, err := Put(folder, "acme/key", []byte("new"), 0o600); err == nil {
		t.Error("Put follows a link to a folder outside")
	}
	if written, _ := os.ReadDir(outside); len(written) > 0 {
		t.Errorf("outside the folder are %v", written)
	}
}

func TestTheCAFileOfARedisURLLeadsIntoTheDataFolder(t *testing.T) {
	const url = "rediss://nas?db=2&caFile="
	for name, saved := range map[string]bool{"in the backup": true, "missing from the backup": false} {
		files := map[string]string{settingsEntry: "ARCHON_DIDCOMM_DB=redis\nARCHON_REDIS_URL=\"" + url + "/etc/ca.pem\"\n"}
		if saved {
			files["files/redis-ca.pem"] = "authority"
		}
		p := plan(t, wholebackup.Manifest{}, files)
		if want := url + installed.StateFolder() + "/redis-ca.pem"; p.Config.RedisURL != want {
			t.Errorf("%s: the URL is %s, want %s", name, p.Config.RedisURL, want)
		}
		if (p.Data["redis-ca.pem"] != nil) != saved || (p.NotBack == nil) != saved {
			t.Errorf("%s: the files are %q and the remarks %q; want either the file or a remark", name, p.Data, p.NotBack)
		}
	}
}

func TestARestoreEndsNoDomainInSilence(t *testing.T) {
	const terms = "HOLDMAIL_ACME_ACCEPT_TERMS=yes\nHOLDMAIL_ACME_DOMAIN="
	for _, tt := range []struct{ present, saved, want, said string }{
		{"a.example", terms + "a.example\n", "a.example", ""},
		{"new.example,old.example", terms + "old.example\n", "new.example,old.example", "goes on serving new.example"},
		{"spare.example", terms + "old.example\n", "old.example,spare.example", "goes on serving spare.example"},
		{"new.example", "", "", "setup --https new.example"},
	} {
		c := config.Config{DataFolder: installed.StateFolder(), HTTPS: config.HTTPS{Domains: strings.Split(tt.present, ",")}}
		p, err := Relay{System: true, SettingsFile: installed.SystemFile(), Config: c}.Plan(Content{Files: wholebackup.Files{settingsEntry: []byte(tt.saved)}})
		got, said := strings.Join(p.Config.HTTPS.Domains, ","), strings.Join(append(p.Moved, p.NotBack...), "\n")
		if err != nil || got != tt.want || !strings.Contains(said, tt.said) || tt.said == "" && said != "" {
			t.Errorf("%+v: got %q and the remarks %q, %v", tt, got, said, err)
		}
	}
}

const givenOut = "pg6mmjiyjmcrsslvykfwnntlaru7p5svn6y2ymmju6nubxndf4pscryd.onion"

func TestARestoreAddsNoOnionNameWithoutAProxy(t *testing.T) {
	for settings, want := range map[string]string{
		"":                                       "127.0.0.1:9050",
		"ARCHON_DIDCOMM_TOR_PROXY=127.0.0.1:1\n": "127.0.0.1:1",
	} {
		p := plan(t, wholebackup.Manifest{}, map[string]string{settingsEntry: settings, onionEntries + onionName: givenOut, onionEntries + onionKey: "key"})
		if p.Config.OnionName != givenOut || p.Config.TorProxy != want {
			t.Errorf("%q becomes %q, want the name and the proxy %s", settings, p.Settings, want)
		}
	}
}

func TestABackupWithoutAnOnionKeyLeavesThePresentAddress(t *testing.T) {
	r := Relay{System: true, SettingsFile: installed.SystemFile(), Config: config.Config{DataFolder: installed.StateFolder()}}
	r.Settings = "HOLDMAIL_ONION_NAME=" + givenOut + "\nARCHON_DIDCOMM_TOR_PROXY=127.0.0.1:1\n"
	const givenUp = "64fuihdmzd7bfou7vq5gc3hpowruge6565wapqt4z6oom5zwrukuh7qd.onion"
	for _, saved := range []string{"", "HOLDMAIL_ONION_NAME=" + givenUp + "\nARCHON_DIDCOMM_TOR_PROXY=127.0.0.1:1\n"} {
		p, err := r.Plan(Content{Files: wholebackup.Files{settingsEntry: []byte(saved)}})
		if err != nil || p.Config.OnionName != givenOut || p.Config.TorProxy != "127.0.0.1:1" {
			t.Errorf("with %q in the backup, the settings become %q, %v; want %q", saved, p.Settings, err, r.Settings)
		}
	}
}

func allocated(work func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	work()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func TestLongSettingsAreRefusedBeforeTheyAreParsed(t *testing.T) {
	long := []byte(strings.Repeat("A=1\n", 1<<20))
	for _, entry := range []string{settingsEntry, nightlyEntry, credentialEntry, dropInEntries + "limits.conf"} {
		backup := Content{Files: wholebackup.Files{settingsEntry: nil}}
		backup.Files[entry] = long
		var err error
		used := allocated(func() { _, err = Relay{}.Plan(backup) })
		if err == nil || !strings.Contains(err.Error(), "is too long") || used > uint64(len(long)) {
			t.Errorf("%s: %v, after %d bytes were allocated; want a refusal that takes less than the file's %d", entry, err, used, len(long))
		}
	}
}

func TestAPlanGrowsLikeTheNumberOfVariables(t *testing.T) {
	for _, format := range []string{"OTHER_%d=1\n", "export HOLDMAIL_OTHER_%d=1\n"} {
		cost := func(n int) uint64 {
			var text strings.Builder
			for i := range n {
				fmt.Fprintf(&text, format, i)
			}
			return allocated(func() { plan(t, wholebackup.Manifest{}, map[string]string{settingsEntry: text.String()}) })
		}
		if few, many := cost(200), cost(2000); many > 25*few {
			t.Errorf("%q: 200 variables allocate %d bytes, and 2000 allocate %d; want about ten times as much", format, few, many)
		}
	}
}

func TestARestoreKnowsTheSocketsAmongThePaths(t *testing.T) {
	for _, tt := range []struct {
		name, value string
		want        bool
	}{
		{"HOLDMAIL_CONTROL", "/run/a.sock", true},
		{"HOLDMAIL_ONION_LISTEN", "/run/a.sock", true},
		{"HOLDMAIL_PAGE", "~/a.sock", true},
		{"HOLDMAIL_LISTEN_UNIX", "a.sock", true},
		{"HOLDMAIL_PAGE", "127.0.0.1:4238", false},
		{"HOLDMAIL_DATA", "/srv/mail", false},
		{"HOLDMAIL_TLS_KEY", "/etc/key.pem", false},
		{"HOLDMAIL_MAILBOXES", "/etc/owners", false},
		{"HOLDMAIL_BASE_PATH", "/mail", false},
		{"ARCHON_REDIS_URL", "/run/redis.sock", false},
	} {
		if got := isSocket(tt.name, tt.value); got != tt.want {
			t.Errorf("isSocket(%s=%s) = %t, want %t", tt.name, tt.value, got, tt.want)
		}
	}
}

// allowAnyFolder lets temporary folders count as places for data.
func allowAnyFolder(t testing.TB) {
	disk, shared := diskPath, sharedPath
	t.Cleanup(func() { diskPath, sharedPath = disk, shared })
	diskPath, sharedPath = lazy.Regexp(`^/`), lazy.Regexp(`^$`)
}

func TestABackupCannotGiveTheRelayAFolderWithOtherFiles(t *testing.T) {
	allowAnyFolder(t)
	for files, usable := range map[string]bool{"": true, "lost+found": true, idFile + " photo": true, "photo": false, "lost+found photo": false} {
		folder := paths.Resolve(t.TempDir())
		for name := range strings.FieldsSeq(files) {
			writeFile(t, folder, name, "")
		}
		p := plan(t, wholebackup.Manifest{DataFolder: folder, DataDisk: paths.MountPoint(folder)}, map[string]string{settingsEntry: ""})
		if (p.Config.DataFolder == folder) != usable || strings.Contains(fmt.Sprint(p.NotBack), "other files") == usable {
			t.Errorf("with %q, the data folder is %s, with the remarks %q; want the backup's: %t", files, p.Config.DataFolder, p.NotBack, usable)
		}
	}
}

func TestASecretThatTheBackupOmitsKeepsItsPresentValue(t *testing.T) {
	const url = "redis://:word@nas"
	r := Relay{System: true, Settings: "ARCHON_REDIS_URL=" + url + "\n", Config: config.Config{DataFolder: installed.StateFolder()}}
	files := wholebackup.Files{settingsEntry: []byte("ARCHON_DIDCOMM_DB=redis\n")}
	p, err := r.Plan(Content{Manifest: wholebackup.Manifest{Omitted: []string{"ARCHON_REDIS_URL"}}, Files: files})
	if err != nil || p.Config.RedisURL != url {
		t.Errorf("the URL is %q, %v; want %s", p.Config.RedisURL, err, url)
	}
}

func TestASettingWhoseFileTheBackupLacksIsLeftOut(t *testing.T) {
	m := wholebackup.Manifest{Paths: map[string]string{"HOLDMAIL_TLS_CERT": "/absent/cert", "HOLDMAIL_TLS_KEY": "/absent/key"}}
	p := plan(t, m, map[string]string{settingsEntry: "HOLDMAIL_TLS_CERT=/absent/cert\nHOLDMAIL_TLS_KEY=/absent/key\n"})
	if p.Config.HTTPS.KeyFile != "" || !strings.Contains(fmt.Sprint(p.NotBack), "/absent/key") {
		t.Errorf("the key is %q, with the remarks %q; want only a remark", p.Config.HTTPS.KeyFile, p.NotBack)
	}
}

func TestSettingsWithWhichNoRelayStartsAreNotRestored(t *testing.T) {
	r := Relay{Config: config.Config{DataFolder: t.TempDir()}}
	_, err := r.Plan(Content{Files: wholebackup.Files{settingsEntry: []byte("ARCHON_DIDCOMM_DB=other\n")}})
	if err == nil || !strings.Contains(err.Error(), "cannot be used here") {
		t.Errorf("Plan = %v, want a refusal", err)
	}
}
