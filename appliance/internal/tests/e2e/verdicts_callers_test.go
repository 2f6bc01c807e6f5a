//go:build slow

package e2e

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage/bolt"
)

// needs is what a caller asks of the disk that has the file.
type needs int

const (
	toRead needs = 1 << iota
	toLock
	toMap
	toWrite
	toGrow

	toOpen = toRead | toLock | toMap
)

// fileCaller is something that opens a database or a journal. Its function returns what it has said.
type fileCaller struct {
	name  string
	needs needs
	call  func(*fileTrial) string
}

func storeCallers() []fileCaller {
	return []fileCaller{
		{"serve", toOpen | toWrite, (*fileTrial).serve},
		{"check", toOpen | toWrite, func(f *fileTrial) string { return f.fails("check") }},
		{"backup", toOpen | toWrite | toGrow, func(f *fileTrial) string { return f.fails("backup", f.elsewhere("backup.db")) }},
		{"backup --whole", toOpen, func(f *fileTrial) string {
			return f.fails("backup", "--unencrypted", "--env-file", newTextFile(f.T, "holdmail.env", ""), f.elsewhere("backup.tar"))
		}},
		{"restore of it", toRead, func(f *fileTrial) string {
			f.relay.Dir = f.TempDir()
			return f.fails("restore", f.path)
		}},
		{"restore in its place", toLock | toWrite | toGrow, (*fileTrial).restoreInPlace},
		{"salvage", toRead, (*fileTrial).salvage},
		{"migrate from it", toOpen | toWrite | toGrow, func(f *fileTrial) string {
			return f.fails("migrate", "--from", f.relay.Dir, "--to", f.TempDir())
		}},
		{"migrate to it", toOpen | toWrite, func(f *fileTrial) string {
			source := f.elsewhere("holdmail.db")
			putBytes(f.T, source, f.store.last())
			return f.fails("migrate", "--from", filepath.Dir(source), "--to", f.relay.Dir)
		}},
		{"doctor", toOpen | toWrite, func(f *fileTrial) string { return f.fails("doctor", "relay") }},
		{"mail left behind", toOpen, (*fileTrial).leftBehind},
		{"Inspect, for setup --data", 0, func(f *fileTrial) string { return f.text(bolt.Inspect(f.Context(), f.path)) }},
		{"IsEmpty, for a take-over", 0, func(f *fileTrial) string {
			empty, err := bolt.IsEmpty(f.path)
			if empty {
				f.Error("it counts as empty, and would be replaced")
			}
			return f.text(err)
		}},
	}
}

func journalCallers() []fileCaller {
	atHome := func(args ...string) func(*fileTrial) string {
		return func(f *fileTrial) string {
			all := slices.Concat(f.relay.Run[1:], args)
			cmd := f.home.holdmail(f.relay.Run[0], all...)
			cmd.Env = append(cmd.Env, "HOLDMAIL_PULL_STATE="+filepath.Dir(f.path), "HOLDMAIL_PULL_RELAY="+f.home.relay.URL, "HOLDMAIL_PULL_TO="+f.home.receiver.URL)
			return f.failure(cmd)
		}
	}
	return []fileCaller{
		{"pull", toOpen | toWrite, atHome("pull", "--once")},
		{"hook log", toOpen | toWrite, atHome("hook", "log")},
		{"doctor home", toOpen | toWrite, atHome("doctor", "home")},
	}
}

// fileTrial is one caller with one row of the table.
type fileTrial struct {
	*testing.T
	samples
	row     unusableFile
	content []byte
	path    string
	relay   *relay // has the folder of path
	spoil   func() // makes the disk as the row wants it
}

func tryCallers(t *testing.T, table []unusableFile) {
	s := newSamples(t)
	for _, row := range table {
		t.Run(row.name, func(t *testing.T) {
			t.Parallel()
			try := func(callers []fileCaller, name string, content []byte) {
				for _, c := range callers {
					if row.disk == nil || c.needs&row.lacks != 0 {
						t.Run(c.name, func(t *testing.T) { (&fileTrial{T: t, samples: s, row: row, content: content}).try(c, name) })
					}
				}
			}
			try(storeCallers(), "holdmail.db", row.make(t, s.store))
			if content := row.make(t, s.journal); len(content) > 0 { // a crash may leave a new journal empty
				try(journalCallers(), "pull-ledger.db", content)
			}
		})
	}
}

// try wants the verdict of the row and no other, and the file as it was.
func (f *fileTrial) try(c fileCaller, name string) {
	f.relay = newRelay(f, "XDG_STATE_HOME="+f.TempDir(), "HOLDMAIL_CONTROL="+f.elsewhere("control"))
	spoilDisk := func(string) []string { return nil }
	if f.row.disk != nil {
		f.relay.Dir, spoilDisk = f.row.disk(f.T)
	}
	f.path = filepath.Join(f.relay.Dir, name)
	f.spoil = func() {
		putBytes(f.T, f.path, f.content)
		f.relay.Run = append(spoilDisk(f.path), tested)
	}
	if c.name != "mail left behind" { // a relay uses the folder first
		f.spoil()
	}
	said := c.call(f)
	f.Log(said)
	for _, verdict := range []string{isDamaged, isForeign, isLater, isBadDisk} {
		if got, want := regexp.MustCompile(verdict).MatchString(said), verdict == f.row.verdict; got != want {
			f.Errorf("it says %q: %v, want %v", verdict, got, want)
		}
	}
	if !bytes.Equal(bytesOfFile(f.T, f.path), f.content) {
		f.Error("the file was changed")
	}
}

func (f *fileTrial) elsewhere(name string) string { return filepath.Join(f.TempDir(), name) }

func (f *fileTrial) text(err error) string {
	if err == nil {
		f.Fatal("no error")
	}
	return err.Error()
}

func (f *fileTrial) fails(args ...string) string { return f.failure(f.relay.command(args...)) }

// failure returns the output of a command that must fail. It ends a relay that has started instead.
func (f *fileTrial) failure(cmd *exec.Cmd) string {
	ctx, cancel := context.WithTimeout(f.Context(), time.Minute)
	defer cancel()
	limited := exec.CommandContext(ctx, cmd.Args[0], cmd.Args[1:]...)
	limited.Env, limited.WaitDelay = cmd.Env, time.Second
	stdout, stderr, code := outcomeOf(f, limited)
	if code != 1 && code != 78 {
		f.Errorf("the exit code is %d, want 1 or 78", code)
	}
	return stdout + stderr
}

// serve also wants the remedy, and an alert with the same words if no other start can help.
func (f *fileTrial) serve() string {
	var alerts output
	push := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { io.Copy(&alerts, r.Body) }))
	defer push.Close()
	f.relay.Env = append(f.relay.Env, "HOLDMAIL_ALERT_URL="+push.URL+"/topic")
	said := f.fails("serve")
	if f.row.disk == nil && !regexp.MustCompile(f.row.verdict).MatchString(alerts.String()) {
		f.Errorf("the alert is %q, want the verdict", &alerts)
	}
	if got := strings.Contains(said, `copy what can be read with "holdmail salvage"`); got != f.row.hasMail {
		f.Errorf("it advises salvage: %v, want %v", got, f.row.hasMail)
	}
	return said + alerts.String()
}

// restoreInPlace wants the file kept under another name, unless its disk cannot take the backup.
func (f *fileTrial) restoreInPlace() string {
	backup := f.elsewhere("backup.db")
	putBytes(f.T, backup, f.store.last())
	if f.row.disk != nil {
		return f.fails("restore", backup)
	}
	f.path += ".replaced-1"
	return mustRun(f, f.relay.command("restore", backup))
}

// salvage follows the remedy for a damaged file to its end.
func (f *fileTrial) salvage() string {
	saved := f.elsewhere("saved.db")
	if !f.row.hasMail {
		said := f.fails("salvage", f.path, saved)
		if _, err := os.Stat(saved); err == nil {
			f.Error("it has made a store")
		}
		return said
	}
	said := f.fails("check") + mustRun(f, f.relay.command("salvage", f.path, saved))
	mustRun(f, f.relay.command("restore", saved))
	f.path += ".replaced-1"
	f.relay.start(f)
	mail, err := f.relay.fetch(f.owner)
	if err != nil {
		f.Fatal(err)
	}
	var got []string
	for _, m := range mail {
		got = append(got, m.Message)
	}
	if len(got) < len(f.mail) || !slices.Equal(got[:len(f.mail)], f.mail) {
		f.Errorf("the owner fetches %d messages, want them to begin with the %d of the first state", len(got), len(f.mail))
	}
	return said
}

// leftBehind spoils a store after the relay has moved on to another.
func (f *fileTrial) leftBehind() string {
	putBytes(f.T, f.path, f.store.last())
	f.relay.start(f)
	f.relay.stop(f)
	f.spoil()
	f.relay.Dir = f.TempDir()
	f.relay.start(f)
	f.relay.Run = []string{tested}
	var said string
	eventually(f, time.Minute, func() (bool, string) {
		said, _, _ = outcomeOf(f, f.relay.command("doctor", "relay"))
		return strings.Contains(said, filepath.Dir(f.path)), said
	})
	return said
}
