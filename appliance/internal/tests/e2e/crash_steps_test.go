//go:build slow

package e2e

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// TestCrashAtEachStepOfACommit kills the relay when it is about to write, sync, grow or map its file. The
// first commit takes in the records of earlier deposits.
func TestCrashAtEachStepOfACommit(t *testing.T) {
	t.Parallel()
	for _, step := range []struct {
		name, call string
		n, size    int
	}{
		{"the first page", "pwrite64", 1, committedSize},
		{"the second page", "pwrite64", 2, committedSize},
		{"the sync of the pages", "fdatasync", 1, committedSize},
		{"the sync of the meta page", "fdatasync", 2, committedSize},
		{"growing", "fallocate", 1, committedSize},
		{"mapping", "mmap", 1, 512 << 10},
		{"the second block of a record", "pwrite64", 2, loggedSize},
		{"the sync of a record", "fdatasync", 1, loggedSize},
	} {
		t.Run(step.name, func(t *testing.T) {
			t.Parallel()
			c := newDiskRelay(t, t.TempDir())
			if step.call == "mmap" {
				c.relay.restartWithASmallMap(t)
			}
			for range 20 {
				c.mustDeposit(t, 800)
			}
			c.relay.inject(t, fmt.Sprintf("%s:signal=KILL:when=%d", step.call, step.n))
			if err := c.depositUntilError(t, step.size); !isUnanswered(err) {
				t.Fatalf("the relay was not killed: %v\n%s", err, c.relay.log)
			}
			<-c.relay.exited
			c.relay.start(t)
			c.audit(t)
			c.mustDeposit(t, 800)
			c.audit(t)
			c.relay.stop(t)
			checkFile(t, c.relay, c.ledger)
		})
	}
}

// TestFileCannotBeMapped makes the system refuse to map a larger part of the database, as when a process may use no
// more memory. The relay says so, opens its file again, and goes on.
func TestFileCannotBeMapped(t *testing.T) {
	t.Parallel()
	c := newDiskRelay(t, t.TempDir())
	c.relay.restartWithASmallMap(t)
	repair := c.relay.inject(t, "mmap:error=ENOMEM")
	err := c.depositUntilError(t, 512<<10)
	repair()
	c.mustBeUnavailable(t, err)
	c.relay.await(t, http.StatusOK) // it may try to open its file again only after 20 seconds
	c.mustDeposit(t, 64<<10)
	c.audit(t)
	c.mustHaveNoPanic(t)
	c.relay.stop(t)
	checkFile(t, c.relay, c.ledger)
}

// restartWithASmallMap limits the address space. With any limit, the relay maps only 64 MiB at first.
func (r *relay) restartWithASmallMap(t *testing.T) {
	t.Helper()
	r.stop(t)
	r.Run = append([]string{"prlimit", "--as=1099511627776"}, r.Run...)
	r.start(t)
}

// inject makes a system call on the database fail, or kills the relay there, as strace describes it. That ends with
// the test, or when the result is called.
func (r *relay) inject(t testing.TB, fault string) (repair func()) {
	t.Helper()
	call, _, _ := strings.Cut(fault, ":")
	log := &output{}
	tracer := exec.Command(program(t, "strace"), "-f", "-p", strconv.Itoa(r.cmd.Process.Pid), "-o", "/dev/null",
		"-P", filepath.Join(r.Dir, "holdmail.db"), "-e", "trace="+call, "-e", "inject="+fault)
	tracer.Stderr = log
	if err := tracer.Start(); err != nil {
		t.Fatal(err)
	}
	repair = sync.OnceFunc(func() {
		tracer.Process.Signal(os.Interrupt)
		tracer.Wait()
	})
	t.Cleanup(repair)
	eventually(t, time.Minute, func() (bool, string) {
		return strings.Contains(log.String(), "attached"), fmt.Sprintf("strace is not ready: %s", log)
	})
	return repair
}

// depositUntilError deposits envelopes until one is not accepted. The relay may have kept it.
func (c *diskRelay) depositUntilError(t testing.TB, size int) error {
	t.Helper()
	for range 1_000 {
		c.posted++
		w := c.wallets[c.posted%len(c.wallets)]
		body := envelope(size, fmt.Sprint("envelope ", c.posted), w)
		c.ledger.posting(body, 0, c.posted, w)
		ids, err := c.relay.deposit(body)
		if err != nil {
			return err
		}
		if err := c.ledger.posted(body, ids, w); err != nil {
			t.Fatal(err)
		}
	}
	t.Fatalf("1,000 deposits were accepted\n%s", c.relay.log)
	return nil
}

func isUnanswered(err error) bool {
	_, answered := errors.AsType[*refusal](err)
	return err != nil && !answered
}
