package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
)

// progress is a line on the terminal that shows a command's progress. Without a terminal it prints nothing.
type progress struct {
	on    bool
	shown time.Time
}

// NewProgress returns a progress line on standard error.
func NewProgress() *progress { return &progress{on: IsTerminal(os.Stderr)} }

// Line replaces the line, a few times a second at most. \r returns to its start, and ESC [K erases the old rest.
func (p *progress) Line(format string, values ...any) {
	if p.on && time.Since(p.shown) > time.Second/5 {
		p.shown = time.Now()
		fmt.Fprintf(os.Stderr, "\r"+format+"\x1b[K", values...)
	}
}

// Clear erases the line, if one was shown.
func (p *progress) Clear() {
	if !p.shown.IsZero() {
		fmt.Fprint(os.Stderr, "\r\x1b[K")
	}
}

// Counter is a writer that discards its input, and calls Tell with the number of bytes so far.
type Counter struct {
	bytes int64
	Tell  func(bytes int64)
}

// Write implements io.Writer.
func (c *Counter) Write(p []byte) (int, error) {
	c.bytes += int64(len(p))
	c.Tell(c.bytes)
	return len(p), nil
}

// Close implements io.Closer.
func (*Counter) Close() error { return nil }

const (
	// longTransfer is the age from which a transfer is shown.
	longTransfer = 2 * time.Second
	drawInterval = time.Second / 4
)

// transfers is a package variable because a process has one terminal, and each warning must clear its line.
var transfers transferLine

// ShowTransfers returns a context in which a long upload or download of mail shows its progress, if standard error is a
// terminal. Whatever prints during such a call must use HideTransfers.
func ShowTransfers(ctx context.Context) context.Context {
	if !IsTerminal(os.Stderr) {
		return ctx
	}
	return client.WithProgress(ctx, func(upload bool, size int64) io.WriteCloser { return transfers.begin(os.Stderr, upload, size) })
}

// Task is work on the files of a message, which has one line however many calls it takes.
type Task struct{ shown *transfer } // nil without a terminal

// ShowTask begins a task for so many bytes. Its line begins with a word such as "sending". The caller must call End.
func ShowTask(doing string, size int64) Task {
	if !IsTerminal(os.Stderr) {
		return Task{}
	}
	t := Task{transfers.begin(os.Stderr, true, size)}
	t.Show(doing, 0)
	return t
}

// Show says what the task does now, and how many bytes it has done.
func (t Task) Show(doing string, done int64) {
	if t.shown != nil {
		t.shown.doing.Store(&doing)
		t.shown.moved.Store(done)
	}
}

// End removes the line.
func (t Task) End() {
	if t.shown != nil {
		t.shown.Close()
	}
}

// FileSize returns the size of files as the form does: with a decimal unit, and rounded down.
func FileSize(bytes int64) string {
	if bytes < 1e6 {
		return fmt.Sprintf("%d kB", bytes/1e3)
	}
	return fmt.Sprintf("%g MB", float64(bytes/1e5)/10)
}

// HideTransfers erases the line of ShowTransfers, and keeps it away until show is called. Calls may be nested.
func HideTransfers() (show func()) { return transfers.hide() }

// transferLine is the line that shows one of the running transfers.
type transferLine struct {
	mu     sync.Mutex // guards all below, and writes to out
	out    io.Writer
	long   []*transfer
	hidden int // calls of hide that have not ended
	width  int // length of the text on the terminal
}

// begin returns a transfer that appears on out once it is long.
func (l *transferLine) begin(out io.Writer, upload bool, size int64) *transfer {
	t := &transfer{upload: upload, size: size, ended: make(chan struct{})}
	t.drawing.Go(func() {
		if !t.lasts(longTransfer) {
			return
		}
		l.change(func() { l.out, l.long = out, append(l.long, t) })
		for t.lasts(drawInterval) {
			l.change(func() {})
		}
		l.change(func() { l.long = slices.DeleteFunc(l.long, func(other *transfer) bool { return other == t }) })
	})
	return t
}

func (l *transferLine) hide() (show func()) {
	l.change(func() { l.hidden++ })
	return func() { l.change(func() { l.hidden-- }) }
}

// change calls edit, and then draws the transfer that has moved most. It erases with spaces, which each terminal knows.
func (l *transferLine) change(edit func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	edit()
	switch {
	case l.hidden == 0 && len(l.long) > 0:
		text := slices.MaxFunc(l.long, func(a, b *transfer) int { return cmp.Compare(a.moved.Load(), b.moved.Load()) }).String()
		l.width = max(l.width, len(text))
		fmt.Fprintf(l.out, "\r%-*s", l.width, text)
	case l.width > 0:
		fmt.Fprintf(l.out, "\r%s\r", strings.Repeat(" ", l.width+len("^C")))
		l.width = 0
	}
}

// transfer counts the bytes of one upload or download.
type transfer struct {
	upload  bool
	size    int64 // the total in bytes; -1 if unknown
	moved   atomic.Int64
	doing   atomic.Pointer[string] // set for a Task
	ended   chan struct{}
	drawing sync.WaitGroup
}

// Write implements io.Writer.
func (t *transfer) Write(p []byte) (int, error) {
	t.moved.Add(int64(len(p)))
	return len(p), nil
}

// Close returns once the transfer has left the line.
func (t *transfer) Close() error {
	close(t.ended)
	t.drawing.Wait()
	return nil
}

// lasts waits for d, and reports whether the transfer still runs then.
func (t *transfer) lasts(d time.Duration) bool {
	select {
	case <-t.ended:
		return false
	case <-time.After(d):
		return true
	}
}

// String says how far the transfer has got.
func (t *transfer) String() string {
	switch moved, doing := t.moved.Load(), t.doing.Load(); {
	case doing != nil:
		return fmt.Sprintf("%s: %s of %s", *doing, FileSize(moved), FileSize(t.size))
	case !t.upload:
		return "receiving: " + spelling.SizeText(moved)
	case moved == 0:
		return "sending: connecting"
	case t.size < 0:
		return "sending: " + spelling.SizeText(moved)
	case moved < t.size:
		return fmt.Sprintf("sending: %s of %s", spelling.SizeText(moved), spelling.SizeText(t.size))
	}
	return fmt.Sprintf("sending: %s, waiting for the relay", spelling.SizeText(t.size))
}
