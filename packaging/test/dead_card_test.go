//go:build box && long

package test

import (
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

var (
	recoveryKey    = regexp.MustCompile(`AGE-SECRET-KEY-\w+`)
	recoveryPhrase = regexp.MustCompile(`(?m)^([a-z]{3,8} ){11}[a-z]{3,8}$`)
)

// Ann has one machine for her relay and her wallet. All that is left of it is the disk with the backups, and a sheet of paper.
func TestMailComesBackAfterTheCardHasDied(t *testing.T) {
	t.Parallel()
	var screen strings.Builder
	defer func() { t.Log("the terminal has shown:\n" + screen.String()) }()
	old, fresh := boot(t, "bookworm"), boot(t, "trixie")
	for _, b := range []box{old, fresh} {
		b.run(t, "useradd --create-home --shell /bin/bash ann; echo ann ALL=NOPASSWD:ALL >/etc/sudoers.d/ann")
		prepareHome(t, b)
		b.run(t, "dpkg -i $DIST/holdmail_amd64.deb")
	}

	s := old.login(t, &screen)
	s.press("sudo holdmail setup\n")
	s.answer("Choose 1 to 4", "4")
	s.answer("in your network", "192.168.7.2")
	s.answer("Create an identity", "y")
	s.answer("Close the relay?", "y")
	s.answer("your own identity", "")
	s.answer("Another owner", "")
	s.answer("for 90 days?", "")
	s.answer("Use the offered limits?", "n")
	s.answer("Folder on another disk", "/mnt/usb/backups")
	paper := s.answer("Save the recovery key and the recovery phrase", "")
	s.answer("URL of ntfy", "")
	s.answer("URL of a check", "")
	s.healthy()
	s.run(`holdmail send "$(holdmail identity show)" "Lunch?"`)
	old.run(t, "systemctl start holdmail-backup")
	if out, err := exec.Command("cp", "-a", old.path("srv/disk/backups"), fresh.path("srv/disk")).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}

	s = fresh.login(t, &screen)
	s.run("holdmail identity new --relay http://localhost:4236") // as the README says
	s.run(`holdmail send "$(holdmail identity show)" "Hello, me"; holdmail read`)
	s.press("sudo holdmail restore /mnt/usb/backups\n")
	s.answer("Recovery key", recoveryKey.FindString(paper))
	s.ended("0", "holdmail identity import --relay http://192.168.7.2:4236/didcomm\n")
	s.press("sudo holdmail setup\n")
	s.answer("Enter keeps the address", "")
	s.answer("Create a new identity?", "r")
	s.answer("Recovery phrase", inTwoColumns(strings.Fields(recoveryPhrase.FindString(paper))))
	s.contains(s.until("Another owner"), []string{"identity-old-1.json", "the first to read takes the mail"})
	s.press("\x03")
	s.ended("1")
	s.run("holdmail read", "(proved)", "  | Lunch?\n")
	s.run("holdmail read --all --identity ~/.config/holdmail/identity-old-1.json", "  | Hello, me\n")
}

// inTwoColumns returns twelve words with their numbers, and only four letters of each.
func inTwoColumns(words []string) string {
	var rows []string
	for i := range 6 {
		rows = append(rows, fmt.Sprintf("%d. %-8.4s %d. %.4s", i+1, words[i], i+7, words[i+6]))
	}
	return strings.Join(rows, "\n")
}
