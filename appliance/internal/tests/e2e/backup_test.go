package e2e

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// drill makes a backup of a relay under load, and restores it on another machine.
type drill struct {
	relay *relay
	keeps wallet // removes nothing
	busy  wallet // removes its mail at once

	mu   sync.Mutex // guards kept
	kept []string   // envelopes for keeps that the relay has acknowledged
}

func newDrill(t *testing.T) *drill {
	t.Helper()
	return &drill{relay: startRelay(t), keeps: newWallet(t), busy: newWallet(t)}
}

// load deposits and removes mail until ctx ends.
func (d *drill) load(ctx context.Context, t *testing.T, clients *sync.WaitGroup) {
	var n atomic.Int64
	for range 4 {
		clients.Go(func() {
			for ctx.Err() == nil {
				i := int(n.Add(1))
				body := envelope(500+i%40*300, fmt.Sprint("envelope ", i), d.keeps, d.busy)
				if _, err := d.relay.deposit(body); err != nil {
					t.Errorf("depositing: %v", err)
					return
				}
				d.mu.Lock()
				d.kept = append(d.kept, string(body))
				d.mu.Unlock()
			}
		})
	}
	clients.Go(func() {
		for ctx.Err() == nil {
			mail, err := d.relay.fetch(d.busy)
			var ids []string
			for _, m := range mail {
				ids = append(ids, m.ID)
			}
			if err == nil && len(ids) > 0 {
				_, err = d.relay.remove(d.busy, ids...)
			}
			if err != nil {
				t.Errorf("removing: %v", err)
				return
			}
		}
	})
}

func (d *drill) acknowledged() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.kept)
}

// run makes the backup, and restores it with the command of another machine.
func (d *drill) run(t *testing.T, machine ...string) {
	t.Helper()
	live := challenge(t, d.relay)
	ctx, stop := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	d.load(ctx, t, &clients)
	var want []string
	countDown(t, time.Minute, func() (int, string) {
		want = d.acknowledged()
		return 500 - len(want), fmt.Sprintf("%d deposits", len(want))
	})
	file := filepath.Join(t.TempDir(), "backup")
	mustRun(t, d.relay.command("backup", file))
	stop()
	clients.Wait()

	other := newRelay(t)
	other.Run = machine
	out := mustRun(t, other.command("restore", file))
	if !strings.Contains(out, "All messages that were removed after the backup come back") {
		t.Errorf("restore said\n%s", out)
	}
	other.start(t)
	mustRefuseChallenge(t, other, d.keeps, live)
	mail, err := other.fetch(d.keeps)
	if err != nil {
		t.Fatal(err)
	}
	there := map[string]bool{}
	for _, m := range mail {
		there[m.Message] = true
	}
	missing := slices.DeleteFunc(slices.Clone(want), func(body string) bool { return there[body] })
	if len(missing) > 0 {
		t.Errorf("the backup lacks %d of %d messages that were acknowledged before it began", len(missing), len(want))
	}
	t.Logf("%d messages were acknowledged before the backup, and %d are in it", len(want), len(mail))
	other.stop(t)
	checkRecount(t, other)
}

func TestABackupUnderLoadHasAllAcknowledgedMail(t *testing.T) {
	t.Parallel()
	d := newDrill(t)
	d.run(t, tested)
	d.relay.stop(t)
	checkRecount(t, d.relay)
}

// A killed backup leaves nothing at the relay, and no file that looks like a backup.
func TestAKilledBackupLeavesNothing(t *testing.T) {
	t.Parallel()
	r, w := startRelay(t), newWallet(t)
	for range 8 {
		if _, err := r.deposit(envelope(3<<20, "large", w)); err != nil {
			t.Fatal(err)
		}
	}
	folder := t.TempDir()
	socket := stallingSocket(t, filepath.Join(r.Dir, "control.sock"), 1<<20)
	for range 5 {
		if err := os.Truncate(filepath.Join(folder, "holdmail-0001.db.incomplete"), 0); err != nil && !os.IsNotExist(err) {
			t.Fatal(err)
		}
		cmd := r.command("backup", "--socket", socket, folder)
		cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		var said output
		cmd.Stderr = &said
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		eventually(t, time.Minute, func() (bool, string) {
			info, err := os.Stat(filepath.Join(folder, "holdmail-0001.db.incomplete"))
			return err == nil && info.Size() > 0, fmt.Sprintf("the backup has not begun: %v\n%s", err, &said)
		})
		if err := cmd.Process.Kill(); err != nil {
			t.Fatal(err)
		}
		_ = cmd.Wait()
	}
	before, err := os.ReadDir(r.Dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range before {
		if !slices.Contains([]string{"holdmail.db", "stores", "control.sock", "backup.json", "backup-results.json", "traffic.json"}, e.Name()) {
			t.Errorf("a killed backup has left %s in the data folder", e.Name())
		}
	}
	mustRun(t, r.command("backup", folder))
}

// stallingSocket returns a socket that leads to another one, and passes on only the first bytes of what that sends.
func stallingSocket(t *testing.T, to string, bytes int64) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "s")
	listener, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go func() {
				defer client.Close()
				server, err := net.Dial("unix", to)
				if err != nil {
					return
				}
				defer server.Close()
				go func() {
					if _, err := io.CopyN(client, server, bytes); err != nil {
						client.Close()
					}
				}()
				_, _ = io.Copy(server, client)
			}()
		}
	}()
	return path
}
