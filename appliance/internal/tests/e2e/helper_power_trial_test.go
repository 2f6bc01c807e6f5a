//go:build slow

package e2e

import (
	"fmt"
	"os"
	"runtime"
	"sync"
	"testing"
)

// trial is a part of a test that may fail without failing the test. It cleans up when it ends.
type trial struct {
	testing.TB

	mu       sync.Mutex // guards the rest
	failures []string
	cleanups []func()
}

// try runs a trial and returns its failures.
func try(t testing.TB, run func(testing.TB)) []string {
	t.Helper()
	tr, ended := &trial{TB: t}, make(chan struct{})
	go func() { // Fatal ends the goroutine
		defer close(ended)
		defer tr.cleanUp()
		run(tr)
	}()
	<-ended
	return tr.failures
}

func (t *trial) cleanUp() {
	for _, f := range t.cleanups {
		defer f() // the last one runs first, and all run even if one calls Fatal
	}
}

func (t *trial) Cleanup(f func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.cleanups = append(t.cleanups, f)
}

func (t *trial) TempDir() string {
	dir, err := os.MkdirTemp(t.TB.TempDir(), "")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

func (t *trial) Failed() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.failures) > 0
}

func (t *trial) fail(text string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.failures = append(t.failures, text)
}

func (t *trial) Error(args ...any)                 { t.fail(fmt.Sprint(args...)) }
func (t *trial) Errorf(format string, args ...any) { t.fail(fmt.Sprintf(format, args...)) }
func (t *trial) Fatal(args ...any)                 { t.Error(args...); runtime.Goexit() }
func (t *trial) Fatalf(format string, args ...any) { t.Errorf(format, args...); runtime.Goexit() }
func (t *trial) FailNow()                          { t.Fatal("failed") }
