// Package notice has what the rules of the wallet hand to a front while a call runs: warnings, news and progress.
//
// The rules word a Notice, and give it to a Func. The front chooses that Func, which is Print for a command.
package notice

import (
	"cmp"
	"fmt"

	"github.com/holdmail/holdmail/appliance/internal/cli"
)

// Kind says what a Notice is about, so that a front can choose whether and where to show it.
type Kind int

// The Text of a Notice is a sentence, unless its Kind says otherwise.
const (
	Warning      Kind = iota // a mistake that does not stop the command
	News                     // something that the user should know, and that is no mistake
	IdentityFile             // a warning about the identity file, which may recur each time that the file is opened
	Waiting                  // a warning that letters wait in the outbox
	Undelivered              // a warning of a letter that the outbox lists as given up, interrupted or damaged
	Outbox                   // news of a letter in the outbox
	NothingNew               // a read has found no mail to show
	Pause                    // a send waits before it retries
	Sent                     // a relay has the letter; Text is the recipient
	Cancelled                // a letter is cancelled; Text is its id
	TaskBegun                // Text is what the Task does, such as "sending"
	TaskMoved                // Text is what the Task does now; this may still follow TaskEnded
	TaskEnded                // Text is empty
)

// Notice is one thing to tell the user.
type Notice struct {
	Kind Kind
	Text string // It may quote the network, so a front must escape it.
	Task *Task  // It is nil except for the kinds of a task.
	Done int64  // how many bytes the Task has done

	// These serve a front that keeps notices in sight.
	Cause string      // It is the same for all notices of one cause, whatever their words. "" means the Text.
	Holds func() bool // It reports whether the cause remains, and is nil for an event. A Func must not call it.
}

// Func gives a Notice to a front, and returns an error if the front cannot show it. A rule records a warning as reported
// only after a nil result. A Func must be safe for concurrent use.
type Func func(Notice) error

// Warn gives a Warning.
func (f Func) Warn(format string, args ...any) {
	f(Notice{Kind: Warning, Text: cli.WarningText(format, args...)})
}

// Tell gives News.
func (f Func) Tell(format string, args ...any) { f.Give(News, format, args...) }

// Give gives a Notice of any kind.
func (f Func) Give(kind Kind, format string, args ...any) {
	f(Notice{Kind: kind, Text: fmt.Sprintf(format, args...)})
}

// While returns a Func that gives its notices a Cause and Holds.
func (f Func) While(cause string, holds func() bool) Func {
	return func(n Notice) error {
		n.Cause, n.Holds = cause, holds
		return f(n)
	}
}

// WarnEach gives each text as a Warning. It returns an error if the front cannot show one.
func (f Func) WarnEach(texts []string) error { return f.GiveEach(Warning, texts) }

// GiveEach is like WarnEach for any kind.
func (f Func) GiveEach(kind Kind, texts []string) (err error) {
	for _, text := range texts {
		err = cmp.Or(err, f(Notice{Kind: kind, Text: text}))
	}
	return err
}
