package torcmd

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/operator/localtor"
)

const (
	ownersTorrc = "SocksPort 0\n"
	relaysName  = "pg6mmjiyjmcrsslvykfwnntlaru7p5svn6y2ymmju6nubxndf4pscryd.onion"
	anotherName = "p4ok4vrjjwqgb5ygu6udij3x6fdpmhwmtdmicvmxd2aqaxff5xzyqoqd.onion"
)

// fakeSite returns an instance of Tor on a machine of its own. Its tor accepts every text, and its services are active.
func fakeSite(t *testing.T) *Site {
	t.Helper()
	root := installed.Root
	installed.Root = t.TempDir()
	t.Cleanup(func() { installed.Root = root })
	t.Setenv("PATH", installed.Path("/usr/bin")+":"+os.Getenv("PATH"))
	fakeProgram(t, "tor", "grep ^HiddenService; exit 0")
	fakeProgram(t, "systemctl", "echo ActiveState=active")
	put(t, installed.Path("/run/systemd/system/any.service"), "")
	put(t, installed.Path("/var/lib/tor-instances/mail/state"), "")
	put(t, installed.Path("/etc/tor/instances/mail/torrc"), ownersTorrc)
	var relay config.Config
	relay.Onion.Listen = "127.0.0.1:1"
	return findAmong(t.Context(), localtor.All()[1:], relay, "")
}

// servedSite is like fakeSite, with the block and a key.
func servedSite(t *testing.T) *Site {
	t.Helper()
	s := fakeSite(t)
	if _, err := s.writeTorrc(t.Context()); err != nil {
		t.Fatal(err)
	}
	put(t, filepath.Join(s.dir, secretKey), "key")
	return s
}

func fakeProgram(t *testing.T, name, script string) {
	t.Helper()
	put(t, installed.Path("/usr/bin/"+name), "#!/bin/sh\necho \"$1\" >>\"$0.told\"\n"+script+"\n")
}

// wasTold reports whether systemctl has got a command.
func wasTold(command string) bool {
	told, _ := os.ReadFile(installed.Path("/usr/bin/systemctl.told"))
	return strings.Contains("\n"+string(told), "\n"+command+"\n")
}

func put(t *testing.T, path, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
		t.Fatal(err)
	}
}

// freeze makes it impossible to replace the torrc, even for root: its name leaves no room for the suffix of a new file.
func freeze(t *testing.T, s *Site) {
	t.Helper()
	long := filepath.Join(t.TempDir(), strings.Repeat("x", 255))
	if err := os.Rename(s.tor.Torrc, long); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(long, s.tor.Torrc); err != nil {
		t.Fatal(err)
	}
}

func TestAFailedSetupLeavesTheTorrcAsItWas(t *testing.T) {
	for _, tt := range []struct {
		name, tor, systemctl, torrc, says string
		interrupted, frozen, restarted    bool
	}{
		{name: "Tor rejects the new text", tor: "! grep -q ^HiddenService", says: "Tor rejects the new version"},
		{name: "the block would continue a line", torrc: "Nickname \\\n", says: "backslash"},
		{name: "Tor's check is interrupted", interrupted: true, says: "canceled"},
		{name: "the file cannot be replaced", frozen: true, says: "too long"},
		{name: "the reload fails", systemctl: "test $1 != reload-or-restart", says: "tor@mail has failed", restarted: true},
		{name: "Tor exits after the reload", systemctl: "echo ActiveState=failed", says: "tor@mail has failed", restarted: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := fakeSite(t)
			put(t, s.tor.Torrc, ownersTorrc+tt.torrc)
			fakeProgram(t, "tor", tt.tor)
			fakeProgram(t, "systemctl", tt.systemctl)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			if tt.interrupted {
				cancel()
			}
			if tt.frozen {
				freeze(t, s)
			}
			err := setupOf(s).write(ctx, s)
			if err == nil || !strings.Contains(err.Error(), tt.says) || s.text() != ownersTorrc+tt.torrc || wasTold("restart") != tt.restarted {
				t.Errorf("the error is %v, and the torrc %q; want %q, the old text, and a restart: %t", err, s.text(), tt.says, tt.restarted)
			}
		})
	}
}

func setupOf(s *Site) Setup {
	return Setup{Torrc: s.tor.Torrc, Wait: 1, Socks: "127.0.0.1:1", EnvFile: installed.Path("/relay.env")}
}

func TestAKeyThatTorCreatesDoesNotReplaceTheRelaysName(t *testing.T) {
	s := fakeSite(t)
	s.relay.OnionName = relaysName
	fakeProgram(t, "systemctl", "mkdir -p "+s.dir+" && cd "+s.dir+" && echo "+anotherName+" | tee hostname >"+secretKey)
	setup := setupOf(s)
	if err := setup.write(t.Context(), s); err == nil || nameIn(s.dir) != anotherName || paths.Exists(setup.EnvFile) {
		t.Errorf("the error is %v; want one, and no new settings", err)
	}
}

func TestAKeyIsReplacedOnlyWhileTorIsStopped(t *testing.T) {
	for failing, want := range map[string]bool{"nothing": true, "start": true, "stop": false} {
		s, replaced := servedSite(t), false
		fakeProgram(t, "systemctl", "echo ActiveState=active; test $1 != "+failing)
		err := s.WhileStopped(t.Context(), func() error {
			replaced = wasTold("stop") && !wasTold("start")
			return nil
		})
		if replaced != want || (err == nil) != want || wasTold("start") != want {
			t.Errorf("if %s fails, the error is %v, and the key is replaced: %t; want %t", failing, err, replaced, want)
		}
	}
}

func TestAPurgeDeletesTheKeyOnlyWithItsService(t *testing.T) {
	for _, tt := range []struct {
		name, tor, systemctl                     string
		dry, interrupted, frozen, kept, reloaded bool
		code                                     int
	}{
		{name: "Tor runs", reloaded: true},
		{name: "Tor is stopped", systemctl: "exit 3"},
		{name: "Tor rejects other lines", tor: "exit 1"},
		{name: "the reload fails", systemctl: "test $1 = is-active", reloaded: true, code: 10},
		{name: "a dry run", dry: true, kept: true},
		{name: "Tor rejects the new text", tor: "grep -e ^HiddenService -e ^DataDirectory", kept: true, code: 10},
		{name: "Tor crashes over the new text", tor: "grep -e ^HiddenService -e ^DataDirectory || kill $$", kept: true, code: 10},
		{name: "Tor's check is interrupted", interrupted: true, kept: true, code: 10},
		{name: "the file cannot be replaced", frozen: true, kept: true, code: 10},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s, flag := servedSite(t), "--dry-run=no"
			put(t, s.dir+".replaced-1/"+secretKey, "old key")
			fakeProgram(t, "systemctl", tt.systemctl)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			switch {
			case tt.tor != "":
				fakeProgram(t, "tor", tt.tor)
			case tt.dry:
				flag = "--dry-run=yes"
			case tt.interrupted:
				cancel()
			case tt.frozen:
				freeze(t, s)
			}
			if code := Purge(ctx, []string{flag}); code != tt.code || wasTold("reload-or-restart") != tt.reloaded {
				t.Errorf("the exit code is %d; want %d, and a reload: %t", code, tt.code, tt.reloaded)
			}
			for what, kept := range map[string]bool{
				"block": s.text() != ownersTorrc, "key": s.hasSecret(), "old key": paths.Exists(s.dir + ".replaced-1"), "copy": glob(s.tor.Torrc+".*") != nil,
			} {
				if kept != tt.kept {
					t.Errorf("the %s is kept: %t, want %t", what, kept, tt.kept)
				}
			}
		})
	}
}

func TestATorrcThatCannotBeReadKeepsItsKey(t *testing.T) {
	s := servedSite(t)
	s.tor.Torrc = t.TempDir()
	if err := s.purge(t.Context(), s.dir, false); err == nil || !s.hasSecret() {
		t.Errorf("the purge ends with %v; want an error, and the key", err)
	}
	fakeProgram(t, "tor", "exit 1")
	if _, err := s.Connect(t.Context()); err == nil || !strings.Contains(err.Error(), "is a directory") {
		t.Errorf("Connect ends with %v; want the error of reading", err)
	}
}

func TestAKeyThatMayBeSoundIsNotCalledLost(t *testing.T) {
	check := func(s *Site, when string, want bool) {
		t.Helper()
		s.relay.OnionName = relaysName
		if got := s.lostKey(); (got != nil) != want {
			t.Errorf("%s, lostKey = %v; want a problem: %t", when, got, want)
		}
	}
	check(fakeSite(t), "with a Tor elsewhere", false)
	s := servedSite(t)
	check(s, "before Tor has written the name", false)
	put(t, s.dir+"/hostname", anotherName)
	check(s, "with another name", true)
	s.inForce.Services = append(s.inForce.Services, localtor.Service{Dir: s.dir + "2"})
	put(t, s.dir+"2/hostname", relaysName)
	check(s, "with the name in another folder", false)
	if err := s.checkKey(); err == nil || !strings.Contains(err.Error(), nameSetting+"="+anotherName) {
		t.Errorf("checkKey = %v, want a refusal that says how to give the address up", err)
	}
}

func TestTorGetsNoServiceWhoseKeyCannotBeGivenToIt(t *testing.T) {
	s := fakeSite(t)
	s.inForce.User = "root"
	s.dir = filepath.Join(s.tor.Torrc, "holdmail") // even root cannot open a file as a folder
	if err := s.WhileStopped(t.Context(), func() error { return nil }); err == nil {
		t.Error("WhileStopped succeeds, want an error")
	}
	if _, err := s.Connect(t.Context()); err == nil || s.text() != ownersTorrc || wasTold("reload-or-restart") {
		t.Errorf("the error is %v, and the torrc %q; want an error, the old text, and no reload", err, s.text())
	}
}

func TestTorIsRevivedOnlyWithItsOldTorrc(t *testing.T) {
	s := servedSite(t)
	freeze(t, s)
	if err := s.revive(t.Context(), ownersTorrc); err == nil || wasTold("restart") {
		t.Errorf("the error is %v, and Tor is restarted: %t; want an error, and no restart", err, wasTold("restart"))
	}
}

func TestATorThatWouldNotStartAgainIsNotStoppedForAKey(t *testing.T) {
	s, replaced := servedSite(t), false
	s.unknown = &localtor.Rejection{Reason: "unknown option"}
	err := s.WhileStopped(t.Context(), func() error { replaced = true; return nil })
	if err != nil || !replaced || wasTold("stop") {
		t.Errorf("the error is %v, the key is replaced: %t, and Tor stopped: %t; want only the new key", err, replaced, wasTold("stop"))
	}
}
