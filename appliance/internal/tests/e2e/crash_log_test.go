//go:build slow

package e2e

import (
	"bytes"
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// copyCommand is a way to get the mail of a relay to another, which is not running.
type copyCommand struct {
	name string
	// commands returns what the first relay runs, and what the second runs then, which may be nil.
	commands func(t *testing.T, from, to *relay, file string) (save, load []string)
}

// copyCommands returns those that also work while the first relay runs.
func copyCommands() []copyCommand {
	return []copyCommand{
		{"backup", func(t *testing.T, _, _ *relay, file string) (save, load []string) {
			return []string{"backup", file}, []string{"restore", file}
		}},
		{"whole backup", func(t *testing.T, _, _ *relay, file string) (save, load []string) {
			return []string{"backup", "--unencrypted", "--env-file", newTextFile(t, "holdmail.env", ""), file},
				[]string{"restore", "--env-file", newTextFile(t, "holdmail.env", ""), file}
		}},
		{"migrate", func(_ *testing.T, from, to *relay, _ string) (save, load []string) {
			return []string{"migrate", "--from", from.Dir, "--to", to.Dir}, nil
		}},
	}
}

// prepare returns a new relay, and the commands that copy the mail of r to it.
func (c copyCommand) prepare(t *testing.T, r *relay) (other *relay, save, load []string) {
	other = newRelay(t, "XDG_STATE_HOME="+t.TempDir())
	save, load = c.commands(t, r, other, filepath.Join(t.TempDir(), "copy"))
	return other, save, load
}

// run returns a new relay with the mail of r.
func (c copyCommand) run(t *testing.T, r *relay) *relay {
	t.Helper()
	other, save, load := c.prepare(t, r)
	mustRun(t, r.command(save...))
	if load != nil {
		mustRun(t, other.command(load...))
	}
	return other
}

func TestEachCommandHasTheMailInTheRedoLogOfAKilledRelay(t *testing.T) {
	t.Parallel()
	c := newCrashedFile(t)
	reads := func(name string, read func(t *testing.T, r *relay, path string)) {
		t.Run(name, func(t *testing.T) {
			r, path := c.newRelay(t)
			read(t, r, path)
			if !bytes.Equal(bytesOfFile(t, path), c.content) {
				t.Error("the file was changed")
			}
		})
	}
	reads("check", func(t *testing.T, r *relay, _ string) { wantOutput(t, r, 0, c.count(), "check") })
	reads("doctor", func(t *testing.T, r *relay, _ string) {
		wantOutput(t, r, 1, `^WRONG no relay is running.*\n.*run holdmail serve`, "doctor", "relay")
	})
	reads("salvage", func(t *testing.T, r *relay, path string) {
		other, said := salvageAsPrinted(t, newRelay(t), path)
		if strings.Contains(said, "cannot be read") {
			t.Errorf("salvage reports a loss:\n%s", said)
		}
		c.wantServed(t, other)
	})
	reads("restore", func(t *testing.T, _ *relay, path string) {
		other := newRelay(t)
		wantOutput(t, other, 0, fmt.Sprintf("messages in the backup: %d ", len(c.mail)), "restore", path)
		c.wantServed(t, other)
	})
	for _, command := range copyCommands() {
		reads(command.name, func(t *testing.T, r *relay, _ string) { c.wantServed(t, command.run(t, r)) })
	}
	t.Run("serve", func(t *testing.T) {
		c := c
		r, _ := c.newRelay(t)
		c.wantServed(t, r)
		wantNoDamage(t, r)
		for n := range 3 { // the relay has a new log, and the copies must have its records
			c.mail = append(c.mail, depositText(t, r, fmt.Sprint("after the crash ", n), c.owner))
		}
		for _, command := range copyCommands() {
			c.wantServed(t, command.run(t, r))
		}
		wantOutput(t, r, 0, c.count(), "check")
	})
}

func TestADamagedRecordIsReportedUntilTheStoreIsSalvaged(t *testing.T) {
	t.Parallel()
	const loss = "some of the last changes before a crash"
	whole := newCrashedFile(t)
	for name, n := range map[string]int{"the last record": len(whole.mail) - 1, "a record in the middle": len(whole.mail) / 2} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := whole.withDamage(n)
			r, path := c.newRelay(t)
			wantReports := func() {
				t.Helper()
				wantOutput(t, r, 1, `(?s)`+loss+`.*holdmail salvage`, "check")
				for _, command := range copyCommands() {
					_, save, _ := command.prepare(t, r)
					wantOutput(t, r, 1, `(?s)`+loss+`.*holdmail salvage`, save...)
				}
			}
			wantReports()
			wantOutput(t, newRelay(t), 1, isDamaged+`.*holdmail salvage`, "restore", path)
			other, said := salvageAsPrinted(t, newRelay(t), path)
			if !strings.Contains(said, loss) {
				t.Errorf("salvage does not report the loss:\n%s", said)
			}
			c.wantServed(t, other)

			c.wantServed(t, r)
			r.logs(t, loss)
			c.mail = append(c.mail, depositText(t, r, "after the crash", c.owner))
			r.stop(t) // the log is gone, and the report must stay
			c.wantServed(t, r)
			wantJSON(t, r.send(t, request{Method: http.MethodGet, Path: "/health"}), `{"ready":true,"reason":"some of the mail is damaged"}`)
			wantOutput(t, r, 1, `(?s)some of the mail is damaged.*holdmail salvage`, "doctor", "relay")
			wantReports()

			r.stop(t)
			salvageAsPrinted(t, r, path)
			c.wantServed(t, r)
			wantJSON(t, r.send(t, request{Method: http.MethodGet, Path: "/health"}), `{"ready":true}`)
			for _, command := range copyCommands() { // doctor reports the failed backups until then
				_, save, _ := command.prepare(t, r)
				mustRun(t, r.command(save...))
			}
			wantNoDamage(t, r)
			wantOutput(t, r, 0, c.count(), "check")
		})
	}
}

// wantOutput runs a command for a relay. It must exit with the code, and its output must match the pattern.
func wantOutput(t *testing.T, r *relay, code int, pattern string, args ...string) {
	t.Helper()
	stdout, stderr, got := outcomeOf(t, r.command(args...))
	if said := stdout + stderr; got != code || !regexp.MustCompile(pattern).MatchString(said) {
		t.Errorf("%v exits with %d, want %d and %q:\n%s", args, got, code, pattern, said)
	}
}

// wantNoDamage fails the test if doctor reports damage. Its other checks may fail here.
func wantNoDamage(t *testing.T, r *relay) {
	t.Helper()
	if stdout, stderr, _ := outcomeOf(t, r.command("doctor", "relay")); strings.Contains(stdout+stderr, "damaged") {
		t.Errorf("doctor reports damage:\n%s%s", stdout, stderr)
	}
}

// salvageAsPrinted salvages a file, and runs the command that salvage prints for the relay r. It returns r and the output.
func salvageAsPrinted(t *testing.T, r *relay, path string) (_ *relay, said string) {
	t.Helper()
	said = mustRun(t, r.command("salvage", path, filepath.Join(t.TempDir(), "saved.db")))
	_, rest, _ := strings.Cut(said, "run: holdmail ")
	next, _, _ := strings.Cut(rest, "\n")
	mustRun(t, r.command(strings.Fields(next)...))
	return r, said
}
