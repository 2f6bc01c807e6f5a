package notice

import (
	"context"
	"io"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/cli"
)

// Task is work on the files of a message, however many calls it takes.
type Task struct {
	Bytes  int64 // the size of the files
	notify Func
}

// Begin begins a task. doing is a word such as "sending". The caller must call End.
func (f Func) Begin(doing string, bytes int64) *Task {
	t := &Task{Bytes: bytes, notify: f}
	f(Notice{Kind: TaskBegun, Text: doing, Task: t})
	return t
}

// Move says what the task does now, and how many bytes it has done.
func (t *Task) Move(doing string, done int64) {
	t.notify(Notice{Kind: TaskMoved, Text: doing, Task: t, Done: done})
}

// Upload returns a context in which the upload of an envelope moves the task from one number of bytes to another.
func (t *Task) Upload(ctx context.Context, from, to int64) context.Context {
	t.Move("sending", from)
	return client.WithProgress(ctx, func(_ bool, size int64) io.WriteCloser {
		return &cli.Counter{Tell: func(bytes int64) { t.Move("sending", from+(to-from)*bytes/max(size, 1)) }}
	})
}

// End ends the task.
func (t *Task) End() { t.notify(Notice{Kind: TaskEnded, Task: t}) }
