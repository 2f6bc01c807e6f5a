package cli

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/pickup"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
)

const (
	ExitFailed  = 1
	ExitLater   = 75 // EX_TEMPFAIL of sysexits.h: the command may succeed later
	ExitRefused = 78 // EX_CONFIG of sysexits.h: a retry cannot help; systemd/holdmail.service names it
)

// ErrRelayOnly is the answer of another system than Linux to a command of the relay.
var ErrRelayOnly = errors.New("the relay runs only on Linux, so run this command there")

// temporary is an error of a call to a relay that may succeed later.
type temporary struct{ error }

// Temporary marks err as temporary, so that the exit code is ExitLater.
func Temporary(err error) error { return temporary{err} }

// IsTemporary reports whether err, or an error that it wraps, is marked as temporary. It returns false for nil.
func IsTemporary(err error) bool {
	_, ok := errors.AsType[temporary](err)
	return ok
}

// Unwrap lets errors.Is and errors.As see the marked error.
func (t temporary) Unwrap() error { return t.error }

// CallError marks err as temporary if the call may succeed later.
func CallError(err error) error {
	if client.Temporary(err) || errors.Is(err, pickup.ErrBusy) || errors.Is(err, pickup.ErrSlow) {
		return temporary{err}
	}
	return err
}

// refusal is an error that only a person can end, such as bolt.Refusal.
type refusal interface {
	error
	Advice() string
}

// ExitCode returns the exit code for err, which must not be nil.
func ExitCode(err error) int {
	if IsTemporary(err) {
		return ExitLater
	}
	if _, refused := errors.AsType[refusal](err); refused || errors.Is(err, config.ErrInvalid) {
		return ExitRefused
	}
	return ExitFailed
}

// Interrupted returns err, or the cause of ctx if ctx has ended.
func Interrupted(ctx context.Context, err error) error {
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// Fail prints err and returns the exit code. It escapes the text, which may come from the network.
func Fail(err error) int {
	fmt.Fprintln(os.Stderr, "holdmail:", displayname.Text(err.Error()+mountAdvice(err.Error(), err)))
	return ExitCode(err)
}
