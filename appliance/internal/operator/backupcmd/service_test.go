package backupcmd

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/operator/recovery"
	"github.com/holdmail/holdmail/appliance/internal/operator/wholebackup"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// fakeService returns the service of a new machine, whose only program is a script in the place of systemctl.
func fakeService(t *testing.T, systemctl string) wholeRelay {
	t.Helper()
	root := installed.Root
	installed.Root = t.TempDir()
	t.Cleanup(func() { installed.Root = root })
	t.Setenv("PATH", installed.Path("/usr/bin"))
	fakeProgram(t, "systemctl", systemctl)
	service := installed.Relay{Kind: installed.OfSystem, File: installed.SystemFile()}
	for _, file := range []string{service.File, service.Service().File(), installed.Path("/run/systemd/system/any.service")} {
		put(t, file, "")
	}
	return wholeRelay{System: true, SettingsFile: service.File, service: service, managed: true}
}

func fakeProgram(t testing.TB, name, script string) {
	t.Helper()
	put(t, installed.Path("/usr/bin/"+name), "#!/bin/sh\necho \"$1\" >>\"$0.told\"\n"+script+"\n")
}

// wasTold reports whether systemctl has got a command.
func wasTold(command string) bool {
	told, _ := os.ReadFile(installed.Path("/usr/bin/systemctl.told"))
	return strings.Contains("\n"+string(told), "\n"+command+"\n")
}

func put(t testing.TB, path, text string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(path), 0o700))
	must(t, os.WriteFile(path, []byte(text), 0o700))
}

func newKey(t testing.TB) wholebackup.RecoveryKey {
	t.Helper()
	key, err := wholebackup.NewRecoveryKey()
	must(t, err)
	return key
}

func TestNoBackupIsMadeDuringAnUnfinishedRestore(t *testing.T) {
	r, s := withNewerMail(t)
	s.relay = fakeService(t, "")
	s.relay.Config = s.Config
	s.Data[strings.Repeat("long", 100)] = nil
	wallettest.WantError(t, s.apply(t.Context()), "the relay stays stopped")
	_, err := Backup{}.gather(s.relay, "")
	wallettest.WantError(t, err, "a restore is not finished")
	r.wantMessages(2)
}

func TestARefusedRestoreLeavesTheServiceAsItWas(t *testing.T) {
	for name, tt := range map[string]struct {
		systemctl             string
		unfinished, restarted bool
	}{
		"running":         {restarted: true},
		"stopped":         {systemctl: "test $1 != is-active"},
		"partly restored": {systemctl: "test $1 != is-active", unfinished: true},
	} {
		t.Run(name, func(t *testing.T) {
			r, s := withNewerMail(t)
			defer r.open().Close()
			s.relay = fakeService(t, tt.systemctl)
			dropIn := s.relay.service.Service().DropInFile(installed.UnfinishedDropIn)
			if tt.unfinished {
				put(t, dropIn, unfinishedText)
			}
			wallettest.WantError(t, s.apply(t.Context()), "nothing was changed")
			if paths.Exists(dropIn) != tt.unfinished || wasTold("restart") != tt.restarted {
				t.Errorf("unfinished: %t, restarted: %t; want %t, %t", paths.Exists(dropIn), wasTold("restart"), tt.unfinished, tt.restarted)
			}
		})
	}
}

func TestARestoreKeepsTheDropInThatNamesTheFormerDataFolder(t *testing.T) {
	const old = "[Service]\nBindPaths=/mnt/usb/mail\n"
	s := restoration{relay: fakeService(t, "")}
	path := s.relay.service.Service().DropInFile(installed.DataDropIn)
	put(t, path, old)
	must(t, s.replaceDropIn(installed.DataDropIn, ""))
	if kept, err := os.ReadFile(path + ".replaced"); string(kept) != old || paths.Exists(path) {
		t.Errorf("the copy has %q, %v; want %q, and no drop-in", kept, err, old)
	}
}

func TestARestoreResumesTheNightlyBackupsOrSaysWhatIsMissing(t *testing.T) {
	key := newKey(t)
	own, other := []wholebackup.PublicKey{key.Public()}, []wholebackup.PublicKey{newKey(t).Public()}
	onDisk := recovery.Nightly{Keys: own, Folder: "/mnt/absent/backups", Disk: "/mnt/absent", Keep: 7}
	forOther, noFolder := onDisk, recovery.Nightly{Keys: own, Keep: 7}
	forOther.Keys = other
	for name, tt := range map[string]struct {
		saved, present, want recovery.Nightly
		ofUser               bool
		said                 string
	}{
		"the disk is missing":     {saved: onDisk, want: onDisk, said: "fail for now"},
		"the machine has its own": {saved: onDisk, present: forOther, want: forOther},
		"no folder":               {saved: noFolder, want: noFolder, said: "setup --backups FOLDER"},
		"another key":             {saved: forOther, said: string(other[0])},
		"the relay of a user":     {saved: onDisk, ofUser: true, said: "only the system service"},
	} {
		t.Run(name, func(t *testing.T) {
			s := restoration{relay: fakeService(t, ""), source: source{keys: []wholebackup.RecoveryKey{key}}}
			s.relay.Config.DataFolder = t.TempDir()
			must(t, tt.saved.Save())
			var err error
			s.backup, err = s.relay.Gather(true)
			must(t, err)
			must(t, os.Remove(installed.Path(recovery.NightlyFile)))
			if tt.present.Keys != nil {
				must(t, tt.present.Save())
			}
			s.relay.System = !tt.ofUser
			must(t, s.resumeBackups(t.Context()))
			got, err := recovery.ReadNightly()
			if err != nil && !os.IsNotExist(err) || !reflect.DeepEqual(got, tt.want) || wasTold("start") != (tt.want.Folder != "") {
				t.Errorf("got %+v, %v, and a timer: %t; want %+v", got, err, wasTold("start"), tt.want)
			}
			wallettest.WantSaid(t, strings.Join(s.NotBack, "\n"), tt.said)
		})
	}
}

func TestTheFirstBackupMustBeNewAndEncrypted(t *testing.T) {
	for unit, want := range map[string]string{
		": >holdmail-0002-0123abcd.tar.age":         "",
		": >holdmail-0002-0123abcd.tar.age; exit 1": "the first backup failed",
		": >holdmail-0002.db":                       "wrote no whole backup",
		":":                                         "wrote no whole backup",
	} {
		folder := t.TempDir()
		put(t, filepath.Join(folder, "holdmail-0001-0123abcd.tar.age"), "")
		fakeService(t, "cd '"+folder+"' || exit; "+unit)
		wallettest.WantError(t, firstBackup(t.Context(), recovery.Nightly{Folder: folder}, nil), want)
	}
}

func TestTheFirstBackupNamesWhatItLacks(t *testing.T) {
	folder := t.TempDir()
	fakeService(t, ": >'"+folder+"/holdmail-0001-0123abcd.tar.age'")
	fakeProgram(t, "journalctl", "echo 'Not in the backup:\n  the onion key'")
	said, _ := wallettest.Printed(t, func() error { return firstBackup(t.Context(), recovery.Nightly{Folder: folder}, nil) })
	wallettest.WantSaid(t, said, "the onion key")
}

func TestABackupOfTheServiceLooksForTheOnionKeyWhereTheSetupHasFoundIt(t *testing.T) {
	relay, onion := fakeService(t, ""), onionFolder(t)
	relay.Config.DataFolder = t.TempDir()
	must(t, recovery.Nightly{Keys: []wholebackup.PublicKey{newKey(t).Public()}, Onion: onion}.Save())
	w, err := Backup{}.gather(relay, "")
	must(t, err)
	if w.Manifest.Onion != onionName {
		t.Errorf("the backup has the key of %q, want %s", w.Manifest.Onion, onionName)
	}
}

func TestABackupFollowsASecondSettingsFileOfTheService(t *testing.T) {
	const text = "HOLDMAIL_DATA=/mnt/usb/mail\n"
	r := fakeService(t, "echo 'EnvironmentFiles="+wallettest.WriteFile(t, "second.env", text)+" (ignore_errors=no)'")
	r.Settings = "HOLDMAIL_DATA=/srv/former\n"
	if err := r.addUnit(t.Context()); err != nil || r.Settings != text {
		t.Errorf("the settings are %q, %v; want %q", r.Settings, err, text)
	}
}

func TestOnlyAUsersBackupDoesWithoutSystemd(t *testing.T) {
	r := fakeService(t, "exit 1")
	put(t, r.service.Service().DropInFile("mine.conf"), "")
	wallettest.WantError(t, r.addUnit(t.Context()), "systemctl show")
	r.System = false
	if err := r.addUnit(t.Context()); err != nil || len(r.DropIns) != 1 {
		t.Errorf("the drop-ins are %q, %v; want mine.conf", r.DropIns, err)
	}
}

func TestARestoreLeavesTheSameOnionKeyInItsPlace(t *testing.T) {
	s := restoration{relay: fakeService(t, ""),
		Onion: wholebackup.Files{"hostname": []byte(onionName), "hs_ed25519_secret_key": []byte("key")}}
	must(t, s.writeOnion(t.Context()))
	must(t, s.writeOnion(t.Context()))
	if all, _ := filepath.Glob(installed.OnionFolder() + "*"); len(all) != 1 || !recovery.HasOnion(all[0], s.Onion) {
		t.Errorf("Tor has the folders %q, want one with the key", all)
	}
}

func TestARestoreFailsUnlessTheRelayTakesMail(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	c, _, err := config.Load(config.Flags{}, []string{"HOME=" + t.TempDir(), fmt.Sprint("ARCHON_DIDCOMM_PORT=", server.Listener.Addr().(*net.TCPAddr).Port)})
	must(t, err)
	for systemctl, want := range map[string]string{"test $1 != restart": "does not start", "": "its selftest fails"} {
		s := restoration{Config: c, relay: fakeService(t, systemctl)}
		wallettest.WantError(t, s.start(t.Context()), want)
	}
}
