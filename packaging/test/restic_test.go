//go:build box && long

package test

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// The old machine has Debian 12 and install.sh, and the new one Debian 13 and the package.
func TestTheRecipeForResticBringsTheRelayBack(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/backup.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## With restic\n")
	section, _, _ = strings.Cut(section, "\n## ")
	blocks := regexp.MustCompile(`(?m)(^ {7}.*\n)+`).FindAllString(section, -1)
	if len(blocks) != 4 {
		t.Fatalf("the recipe has %d blocks, want the preparation, the script, the job and the restore", len(blocks))
	}
	for i, block := range blocks {
		blocks[i] = regexp.MustCompile(`(?m)^ {7}`).ReplaceAllString(block, "")
	}
	const (
		job      = "env -i /usr/local/sbin/backup-holdmail"
		alertURL = "http://127.0.0.1:8080/secret-topic"
		password = "echo open-sesame >/root/restic-password; "
	)
	asRoot := strings.NewReplacer("sudo apt install restic age", "", "sudo ", "").Replace // the boxes have the packages

	old, fresh := boot(t, "bookworm", "tor", "restic", "age"), boot(t, "trixie", "tor", "restic", "age")
	install(t, old)
	deposit(t, old)
	old.fails(t, "holdmail config set HOLDMAIL_ALERT_URL="+alertURL+"; holdmail tor --write --wait 3", "this machine has no network")
	onion := strings.TrimSpace(old.run(t, "cat /var/lib/tor/holdmail/hostname"))
	old.write(t, "usr/local/sbin/backup-holdmail", blocks[1])
	if out := old.run(t, plug+password+"{ "+asRoot(blocks[0])+"} >/dev/null; "+asRoot(blocks[2])+job); out != "" {
		t.Errorf("a complete backup prints what cron would mail:\n%s", out)
	}
	old.run(t, stopTor+backupsAreWell+"; test ! -e /var/backups/holdmail")

	// Neither failure leaves a snapshot, or counts as a backup.
	last := old.run(t, "cat /var/lib/holdmail/backup.json")
	old.fails(t, "umount /mnt/usb; "+job, "/mnt/usb/restic")
	old.fails(t, plug+"systemctl stop holdmail; mv /var/lib/holdmail/holdmail.db /root; "+job, "there is no mail")
	old.says(t, "ls /mnt/usb/restic/snapshots | wc -l; cat /var/lib/holdmail/backup.json", "1\n"+last)

	if out, err := exec.Command("cp", "-a", old.path("root/usb"), old.path("root/.config"), fresh.path("root")).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	fresh.says(t, plug+password+installPackage+"; "+asRoot(blocks[3]), "PASS", "the onion address is "+onion)
	fresh.says(t, "cat "+settingsFile+" /var/lib/tor/holdmail/hostname", alertURL, onion)
	fetch(t, fresh, "")
}
