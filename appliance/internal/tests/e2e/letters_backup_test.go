//go:build slow

package e2e

import (
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
)

// nightlyBackup has two computers that follow the recipe for a nightly backup, and its check.
type nightlyBackup struct {
	recipe      recipe
	relay       *relay
	laptop, nas *penPal
	address     did.ID // of the identity for the backups
	pings       atomic.Int32
}

func newNightlyBackup(t *testing.T) *nightlyBackup {
	t.Helper()
	b := &nightlyBackup{relay: startRelay(t, roomOfTheGuide()...)}
	check := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { b.pings.Add(1) }))
	t.Cleanup(check.Close)
	local := strings.NewReplacer("https://mail.example.org", b.relay.URL, "https://hc-ping.com", check.URL, "--retry 3600", "--retry 0")
	b.recipe = recipe(local.Replace(string(readRecipe(t, "A nightly backup"))))
	b.laptop, b.nas = newPenPal(t).at(t, b.relay.URL), newPenPal(t).at(t, b.relay.URL)
	for _, p := range []*penPal{b.laptop, b.nas} {
		putInHome(t, p, ".local/bin/holdmail", "#!/bin/sh\nexec '"+tested+"' \"$@\"\n")
		putInHome(t, p, ".local/bin/sync", "#!/bin/sh\n") // it would wait for the files of all other tests
	}
	putInHome(t, b.laptop, "bin/send-backup", b.recipe.block(t, "tar -czf"))
	putInHome(t, b.nas, "bin/keep-backup", b.recipe.block(t, "holdmail read"))
	b.address = did.ID(strings.TrimSpace(runAsCron(t, b.nas, "~/.local/bin/"+b.recipe.block(t, "identity new"))))
	b.laptop.must(t, "contact", "add", "nas", string(b.address))
	b.nas.must(t, "contact", "add", "laptop", string(b.laptop.DID))
	return b
}

// putInHome writes an executable file below a person's home.
func putInHome(t *testing.T, p *penPal, name, content string) {
	t.Helper()
	path := filepath.Join(p.home, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := writeProgram(path, []byte(content)); err != nil {
		t.Fatal(err)
	}
}

// runAsCron runs a command with cron's shell and environment, and returns its standard output. The person's variables
// only keep holdmail away from the services of this machine.
func runAsCron(t *testing.T, p *penPal, command string) string {
	t.Helper()
	cmd := exec.Command("/bin/sh", "-c", command)
	cmd.Dir, cmd.Env = p.home, append([]string{"SHELL=/bin/sh", "PATH=/usr/bin:/bin", "LOGNAME=ann"}, p.env...)
	stdout, stderr, code := outcomeOf(t, cmd)
	if code != 0 {
		t.Fatalf("%s exits with %d: %s", command, code, stderr)
	}
	return stdout
}

// job runs the line of the crontab for a script on a day of March, and checks what cron would mail.
func (b *nightlyBackup) job(t *testing.T, p *penPal, script, day, wantMail string) {
	t.Helper()
	putInHome(t, p, ".local/bin/date", "#!/bin/sh\nexec /bin/date -d 2027-03-"+day+" \"$@\"\n")
	command := strings.SplitN(b.recipe.block(t, "* ~/bin/"+script), " ", 6)[5]
	command, _, _ = strings.Cut(command, "%") // cron ends a command there
	mail := runAsCron(t, p, command)
	if !strings.Contains(mail, wantMail) || (mail == "") != (wantMail == "") {
		t.Fatalf("on day %s, %s mails %q, want %q", day, script, mail, wantMail)
	}
}

// send runs the laptop's job, and checks that it leaves no copy.
func (b *nightlyBackup) send(t *testing.T, day, wantMail string) {
	t.Helper()
	b.job(t, b.laptop, "send-backup", day, wantMail)
	wantNoCopy(t, b.laptop, "Documents")
}

// keep runs the other job, and checks that only a good night calls the check.
func (b *nightlyBackup) keep(t *testing.T, day, wantMail string) {
	t.Helper()
	b.job(t, b.nas, "keep-backup", day, wantMail)
	if pings := b.pings.Swap(0); (pings > 0) != (wantMail == "") {
		t.Errorf("on day %s, the check gets %d calls, want one only without the failure %q", day, pings, wantMail)
	}
	wantNoCopy(t, b.nas, "backups")
}

// wantNoCopy checks that a person's home has no large file outside one folder.
func wantNoCopy(t *testing.T, p *penPal, folder string) {
	t.Helper()
	err := filepath.Walk(p.home, func(path string, file fs.FileInfo, err error) error {
		switch {
		case err != nil:
			return err
		case path == filepath.Join(p.home, folder):
			return fs.SkipDir
		case file.Size() > 200_000:
			t.Errorf("%s is left, with %d bytes", path, file.Size())
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// wantBackups checks the name of each backup, and the note in it.
func (b *nightlyBackup) wantBackups(t *testing.T, want ...string) {
	t.Helper()
	listed := runAsCron(t, b.nas, `cd backups && for f in $(ls -A); do note=$(tar -xzOf "$f" Documents/note) && echo "$f $note" || exit; done`)
	if got := strings.Split(strings.TrimSpace(listed), "\n"); !slices.Equal(got, want) {
		t.Fatalf("got the backups %q, want %q", got, want)
	}
}

func TestRecipeForANightlyBackup(t *testing.T) {
	t.Parallel()
	const missing = "today's backup has not arrived"
	b := newNightlyBackup(t)
	putInHome(t, b.laptop, "Documents/video", string(noiseOf(3_500_000))) // travels in parts
	note := func(text string) { putInHome(t, b.laptop, "Documents/note", text) }

	// The first night is good, and other mail stays at the relay.
	b.laptop.must(t, "send", string(b.nas.DID), "Lunch?")
	note("one")
	b.send(t, "01", "")
	b.keep(t, "01", "")
	b.keep(t, "01", "")
	kept := []string{"backup-2027-03-01.tar.gz one"}
	b.wantBackups(t, kept...)
	b.nas.reads(t, "", "--offline")
	b.nas.reads(t, "Lunch?")

	// tar fails halfway. A stranger, and a sender who only claims to be the laptop, send a file with the night's name.
	putInHome(t, b.laptop, ".local/bin/tar", "#!/bin/sh\nPATH=/usr/bin:/bin exec tar \"$@\" absent\n")
	b.send(t, "02", "absent")
	runAsCron(t, b.laptop, "rm .local/bin/tar")
	newPenPal(t).at(t, b.relay.URL).must(t, "send", string(b.address), "", "--attach", savedAs(t, "backup-2027-03-02.tar.gz", []byte("junk")))
	forged := didcrypt.Basic(b.laptop.DID, b.address, "", time.Now())
	forged.Attachments = []didcrypt.Attachment{{Filename: "backup-2027-03-02.tar.gz", Content: []byte("forged")}}
	(&penPal{DID: b.address}).gets(t, b.relay, forged, didcrypt.Secret{})
	b.keep(t, "02", missing)
	b.wantBackups(t, kept...)

	// The relay is off.
	b.relay.stop(t)
	b.send(t, "03", "holdmail: ")
	b.keep(t, "03", "holdmail: ")
	b.relay.start(t)

	// Two nights wait at the relay, and the second is sent twice.
	for _, night := range [][2]string{{"04", "four"}, {"05", "five"}, {"05", "later"}} {
		note(night[1])
		b.send(t, night[0], "")
	}
	b.keep(t, "05", "")
	kept = append(kept, "backup-2027-03-04.tar.gz four", "backup-2027-03-05-2.tar.gz later", "backup-2027-03-05.tar.gz five")
	b.wantBackups(t, kept...)

	// A job was killed between read and delete.
	note("six")
	b.send(t, "06", "")
	b.nas.must(t, "read", "laptop", "--attachments", "backups", "--identity", b.nas.path("backup.json"))
	b.keep(t, "06", "")
	kept = append(kept, "backup-2027-03-06.tar.gz six")

	// The laptop is off.
	b.keep(t, "07", missing)
	b.wantBackups(t, kept...)
}
