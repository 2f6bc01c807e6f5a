//go:build slow

package backupcmd

import (
	"bufio"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/operator/recovery"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
	"github.com/holdmail/holdmail/appliance/internal/operator/wholebackup"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// setUp sets up backups to a temporary folder. It needs root, and a fakeService.
func setUp(t *testing.T, f NightlyFlags) error {
	hidden := hiddenPath
	defer func() { hiddenPath = hidden }()
	hiddenPath, f.SameDisk = lazy.Regexp(`^$`), true
	return f.SetUpBackups(t.Context(), relaycli.ServiceSettings{EnvFile: installed.DefaultFile}, t.TempDir())
}

func TestAFailedSetupLeavesTheNightlyBackupsAsTheyWere(t *testing.T) {
	old := recovery.Nightly{Keys: []wholebackup.PublicKey{newKey(t).Public()}, Folder: "/mnt/old/backups", Disk: "/mnt/old", Keep: 3, Onion: onionFolder(t)}
	for want, f := range map[string]NightlyFlags{"still go to " + old.Folder: {}, "contains no onion key": {ServiceDir: t.TempDir()}} {
		fakeService(t, "test $1 != restart")
		fakeProgram(t, "systemd-escape", `echo "disk-${4##*/}.mount"`)
		must(t, enableNightly(t.Context(), old))
		wallettest.WantError(t, setUp(t, f), want)
		if got, err := recovery.ReadNightly(); !reflect.DeepEqual(got, old) {
			t.Errorf("the settings are %+v, %v; want %+v", got, err, old)
		}
		dropIn, err := installed.SystemUnit(backupUnit).ReadDropIn(installed.NightlyDropIn)
		must(t, err)
		wallettest.WantSaid(t, dropIn, "Wants=disk-old.mount")
	}
}

func TestDamagedSettingsGetANewRecoveryKeyOnlyOnRequest(t *testing.T) {
	fakeService(t, "")
	file := installed.Path(recovery.NightlyFile)
	put(t, file, "{")
	wallettest.WantError(t, setUp(t, NightlyFlags{}), "--new-key")
	if text, err := os.ReadFile(file); string(text) != "{" {
		t.Errorf("the file has %q, %v; want it unchanged", text, err)
	}
	wallettest.WantError(t, setUp(t, NightlyFlags{Recipient: []wholebackup.PublicKey{newKey(t).Public()}}), "wrote no whole backup")
	_, err := recovery.ReadNightly()
	must(t, err)
}

// This test needs root.
func TestSudoRestoresNoSecondRelayBesideThatOfItsUser(t *testing.T) {
	service := fakeService(t, "").service
	must(t, os.Remove(service.File))
	must(t, os.Remove(service.Service().File()))
	t.Setenv("SUDO_USER", "nobody")
	home, _ := installed.SudoHome()
	put(t, installed.RelayOfUser(home, relaycli.Stores).File, "")
	var r Restore
	r.EnvFile = installed.DefaultFile
	wallettest.WantError(t, r.restoreWhole(t.Context(), source{content: bufio.NewReader(strings.NewReader(""))}), "installed for one user")
}
