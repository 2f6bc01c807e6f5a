package setupcmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed/installedtest"
	"github.com/holdmail/holdmail/appliance/internal/operator/recovery"
	"github.com/holdmail/holdmail/appliance/internal/operator/wholebackup"
	"github.com/holdmail/holdmail/storage/durable"
)

func TestMain(m *testing.M) { installedtest.Main(m) }

func TestAnUpgradeRenewsOnlyTheDropInsThatNobodyHasEdited(t *testing.T) {
	const (
		data = `# By holdmail setup --data
[Service]
ExecStartPre=+mountpoint "/mnt/my-disk $$1%%"
ExecStartPre=+chown --recursive --reference=PRIVATE "/mnt/my-disk $$1%%/mail"
`
		withoutAlert = data + "BindPaths=\"/mnt/my-disk $1%%/mail\"\nProtectHome=tmpfs\n"
		withAlert    = data + "BindPaths=\"-/mnt/my-disk $1%%/mail\"\nExecStopPost=-holdmail serve --after-stop\nProtectHome=tmpfs\n"
		mount        = `mnt-my\x2ddisk\x20\x241\x25.mount` + "\n"
		wants        = "[Unit]\nWants=" + mount + "After=" + mount
		nightly      = "# By holdmail setup --backups; see /etc/holdmail/backup.json\n[Service]\nExecStart=\nExecStart=holdmail backup --nightly\nProtectHome=no\n"
		onRoot       = "# By holdmail setup --data\n[Service]\nExecStartPre=+chown --recursive --reference=PRIVATE /srv/mail\n"
		tor          = "# By holdmail tor --write: Tor, whose group this is, may open the relay's socket.\n[Service]\nExecStartPost=-+chgrp "
		socket       = "debian-tor /run/holdmail/onion.sock\n"
		edit         = "Nice=5\n"
	)
	today := strings.NewReplacer("PRIVATE", "STATE").Replace
	key, err := wholebackup.NewRecoveryKey()
	if err != nil {
		t.Fatal(err)
	}
	if err := (recovery.Nightly{Keys: []wholebackup.PublicKey{key.Public()}, Disk: "/mnt/my-disk $1%"}).Save(); err != nil {
		t.Fatal(err)
	}
	relay, backup := installed.SystemUnit("holdmail"), installed.SystemUnit("holdmail-backup")
	dataFile, torFile := relay.DropInFile(installed.DataDropIn), relay.DropInFile(installed.TorDropIn)
	nightlyFile := backup.DropInFile(installed.NightlyDropIn)
	for _, tt := range []struct {
		name, file, old, want string
		fails                 bool
	}{
		{"without the alert", dataFile, withoutAlert, today(withAlert + wants), false},
		{"without the mount", dataFile, withAlert, today(withAlert + wants), false},
		{"for a dynamic user", dataFile, withAlert + wants, today(withAlert + wants), false},
		{"up to date", dataFile, today(withAlert + wants), today(withAlert + wants), false},
		{"on the system disk", dataFile, onRoot + "BindPaths=/srv/mail\nProtectHome=tmpfs\n",
			today(onRoot) + "BindPaths=-/srv/mail\nExecStopPost=-holdmail serve --after-stop\nProtectHome=tmpfs\n", false},
		{"edited", dataFile, withAlert + edit, withAlert + edit, true},
		{"edited and up to date", dataFile, today(withAlert + edit + wants), today(withAlert + edit + wants), false},
		{"backups", nightlyFile, nightly + "[Unit]\nAfter=" + mount, nightly + wants, false},
		{"edited backups", nightlyFile, nightly + edit, nightly + edit, true},
		{"Tor", torFile, tor + socket, tor + "--no-dereference " + socket, false},
		{"Tor, up to date", torFile, tor + "--no-dereference " + socket, tor + "--no-dereference " + socket, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			here := strings.NewReplacer("PRIVATE", installed.PrivateFolder(), "STATE", installed.StateFolder()).Replace
			if err := (durable.TextFile{Path: tt.file}).Replace(here(tt.old)); err != nil {
				t.Fatal(err)
			}
			defer os.Remove(tt.file)
			failure := updateDropIns(t.Context())
			if got, err := os.ReadFile(tt.file); err != nil || string(got) != here(tt.want) || (failure != nil) != tt.fails {
				t.Errorf("got %v, %v and\n%s\nwant a failure: %t, and\n%s", failure, err, got, tt.fails, here(tt.want))
			}
			if all, _ := filepath.Glob(filepath.Join(tt.file, "../../*/*.conf")); len(all) != 1 {
				t.Errorf("the drop-ins are %q, want no new one", all)
			}
		})
	}
}
