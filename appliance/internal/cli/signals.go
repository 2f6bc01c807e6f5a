package cli

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// signalled is the cause of a context that a signal has ended.
type signalled struct{ signal os.Signal }

func (s signalled) Error() string { return s.signal.String() + " signal received" }

func (signalled) Unwrap() error { return context.Canceled }

// UntilSignal returns the context of the program, which ends with Ctrl-C or SIGTERM. A second signal ends the process
// at once, except within a second, because one signal may arrive twice: for the process and for its group.
func UntilSignal() context.Context {
	ctx, cancel := context.WithCancelCause(context.Background())
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM)
	go func() { // it ends with the process at the latest
		cancel(signalled{<-signals})
		time.AfterFunc(time.Second, func() { signal.Stop(signals) })
	}()
	return ctx
}

// IsTerminated reports whether SIGTERM has ended ctx, as at a shutdown, and not a person with Ctrl-C.
func IsTerminated(ctx context.Context) bool {
	return errors.Is(context.Cause(ctx), signalled{syscall.SIGTERM})
}
