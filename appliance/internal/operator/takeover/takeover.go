// Package takeover makes the relay of the user who has called sudo the service of the machine. It is a part of
// install.sh, which installs the program and the units, and puts its own files back after a failure.
// The package also checks that the service's port is free.
//
// It reads and changes the user's files only with that user's rights, and never changes the user's data folder.
package takeover

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"syscall"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
)

// Flag is the first argument with which install.sh calls Main. The help omits it.
const Flag = "--take-over"

// The exit codes that install.sh knows, besides 0.
const (
	exitDue     = 10 // check: the user's relay is to be taken over
	exitRefused = 11 // check: the installation must not begin
	exitUndone  = 12 // run: the takeover has failed, and the user's relay is as before
)

// errUndone means that a takeover has failed, and has left nothing of its own but settings and drop-ins.
var errUndone = errors.New("your relay is as it was")

// Main runs the step that args name, and returns the exit code. The step check changes nothing, and prints what
// install.sh should say at its end. The step run takes the relay over.
func Main(ctx context.Context, args []string) int {
	switch {
	case slices.Equal(args, []string{"check"}):
		return check(ctx)
	case slices.Equal(args, []string{"run"}):
		return run(ctx)
	}
	return cli.Fail(errors.New(Flag + " is only for install.sh: run sudo sh install.sh"))
}

func check(ctx context.Context) int {
	due, notes, err := decide(ctx)
	if err != nil {
		cli.Fail(err)
		return exitRefused
	}
	printLines(notes)
	if due != nil {
		return exitDue
	}
	return 0
}

func run(ctx context.Context) int {
	// No signal may end the program half way: not a second Ctrl-C, and not a lost connection.
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE)
	defer stop()
	m, _, err := decide(ctx)
	switch {
	case err != nil:
		err = errors.Join(err, errUndone)
	case m == nil:
		err = errors.Join(errors.New("there is no relay to take over, or the machine has one with mail or settings"), errUndone)
	default:
		err = m.run(ctx)
	}
	if err == nil {
		return 0
	}
	code := cli.Fail(err)
	if errors.Is(err, errUndone) {
		return exitUndone
	}
	return code
}

func printLines(lines []string) {
	for _, line := range lines {
		fmt.Println(terminal.Text(line))
	}
}
