// Package guide is the dialogue of holdmail setup without flags.
//
// It changes nothing itself: it turns answers into commands of holdmail, shows each, and runs it. It keeps no record
// either. Each question begins with what is set, so the dialogue can be left and run again. Enter accepts only
// what follows from an earlier answer of the same run.
package guide

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
)

var (
	errLeft = errors.New("the set-up is not finished: the completed steps stay; run holdmail setup again to go on")
	// errFailed means that a command or a test has failed, and has printed why.
	errFailed = errors.New("the command has failed")
)

// machine is the computer with the relay.
type machine interface {
	// State returns what is set at this moment.
	State(ctx context.Context) (state, error)
	// Connects reports whether this machine gets a connection to a URL, whatever answers there.
	Connects(ctx context.Context, url string) bool
	// CheckEndpoint returns doctor's finding about the public URL.
	CheckEndpoint(ctx context.Context, s state) doctor.Finding
	// Line returns a command as the user would type it.
	Line(c command) string
	// Run returns once the command has ended, even if ctx ends first. The command prints to the user's terminal.
	Run(ctx context.Context, c command) error
}

// command is a call of holdmail.
type command struct {
	args   []string
	asUser bool // runs as the user who has called sudo
}

// dialogue asks the questions, and runs the commands.
type dialogue struct {
	machine machine
	in      *bufio.Reader
	out     io.Writer

	onTerminal bool // out is a terminal, and so may show secrets

	start    state  // what was set when the dialogue began
	alertURL string // that the user has typed in this dialogue

	savedProxy  bool // this dialogue has saved the URL of a proxy
	newIdentity bool // this dialogue has created or recovered the user's identity
	newPhrase   bool // it has created the identity
	closes      bool // the user has agreed to close the relay
	closesNew   bool // that relay was new
	shownPhrase bool // it has shown the recovery phrase
	lackedKey   bool // it has run setup --backups when there was no recovery key
	changed     bool // it has run a command for the relay
	refused     bool // the last test of the public URL has failed
	pulledHere  bool // the user's holdmail pull has called the relay's port, which may have changed since
}

// Run leads through the set-up on the terminal. It returns an error if the user leaves early, or a last test finds a problem.
func Run(ctx context.Context, settings relaycli.ServiceSettings) error {
	m, err := findHost(settings)
	if err != nil {
		return err
	}
	d := dialogue{machine: m, in: bufio.NewReader(os.Stdin), out: os.Stdout, onTerminal: cli.IsTerminal(os.Stdout)}
	return d.run(ctx)
}

func (d *dialogue) run(ctx context.Context) (err error) {
	if d.start, err = d.machine.State(ctx); err != nil {
		return err
	}
	d.say("You can leave with Ctrl-C, and run this again to go on.")
	// An identity contains the relay's address, and the list of owners needs the identity.
	for _, topic := range []func(context.Context, state) error{
		d.risks, d.reach, d.identity, d.owners, d.lifetime, d.room, d.envelope, d.name, d.backups, d.secrets, d.alerts, d.ring, d.heartbeat, d.prove,
	} {
		if err := d.repeat(ctx, topic); err != nil {
			return err
		}
	}
	return d.finish(ctx)
}

// risks says what a reboot would lose, before the user sets up more of it.
func (d *dialogue) risks(_ context.Context, s state) error {
	for _, r := range s.running.Risks {
		d.say("\nWarning: %s: %s.", r.Text, r.Remedy)
	}
	return nil
}

// repeat asks about a topic until no command fails, or the user skips it.
func (d *dialogue) repeat(ctx context.Context, topic func(context.Context, state) error) error {
	for {
		s, err := d.machine.State(ctx)
		if err != nil {
			return err
		}
		d.pulledHere = d.pulledHere || s.pullsHere
		if err := topic(ctx, s); !errors.Is(err, errFailed) {
			return err
		}
		if again, err := d.confirm(ctx, "That has failed. Try again?", false); !again {
			return err
		}
	}
}

// step shows a command for the relay, and runs it.
func (d *dialogue) step(ctx context.Context, args ...string) error {
	d.changed = true
	return d.call(ctx, command{args: args})
}

// call shows a command and runs it. It returns nil, errFailed or errLeft.
func (d *dialogue) call(ctx context.Context, c command) error {
	d.say("\n    $ %s\n", d.machine.Line(c))
	err := d.machine.Run(ctx, c)
	switch {
	case ctx.Err() != nil:
		return errLeft
	case err == nil:
		return nil
	case !errors.Is(err, errFailed):
		d.say("%v", err)
	}
	return errFailed
}

// say prints a line. It escapes the text, parts of which come from files and answers.
func (d *dialogue) say(format string, args ...any) {
	fmt.Fprintln(d.out, terminal.Text(fmt.Sprintf(format, args...)))
}

func (d *dialogue) heading(text string) { d.say("\n== %s ==", text) }
