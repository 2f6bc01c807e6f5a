package appliance

import (
	"context"
	"errors"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/hang"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/systemd"
)

// reportInterval is how often the service manager learns how the relay is, unless its watchdog
// wants to know it more often.
const reportInterval = 10 * time.Second

// report tells the service manager what the relay holds, until ctx ends. It feeds the watchdog while
// a removal can be committed, or the store opens its file again after a failed write. Too little space for
// deposits is no reason to restart, and neither is a disk that does not answer: the next start would hang, and post no alert.
//
// If writing has failed again and again and there is a watchdog, report returns an error: a restart may
// help, and the service manager will start the relay again. Otherwise it returns nil, and the store
// tries again after some minutes.
func (a *Appliance) report(ctx context.Context) error {
	if !systemd.Managed() {
		<-ctx.Done()
		return nil
	}
	interval, timeout := reportInterval, systemd.Watchdog()
	if timeout > 0 {
		interval = min(interval, timeout/3)
	}
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		a.notify(func() error { return systemd.Status(a.summary(ctx)) })
		err := a.stores.Figures.CheckWriting(ctx)
		switch {
		case err == nil, errors.Is(err, storage.ErrReopening), errors.Is(err, storage.ErrNotAnswering):
			a.notify(systemd.Alive)
		case timeout > 0 && errors.Is(err, storage.ErrBroken):
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

// summary returns what the relay holds, and what is wrong with its store, in one line.
func (a *Appliance) summary(ctx context.Context) string {
	line, answered := hang.Unless(a.stores.Stalled(), func() string {
		held, err := a.stores.Figures.Totals(ctx)
		if err == nil {
			err = a.stores.Mailbox.Ready(ctx)
		}
		caps := a.config.Caps
		return status.Store{
			Messages: held.Messages, MaxMessages: caps.TotalMessages,
			Bytes: held.Bytes, MaxBytes: caps.TotalBytes,
			Problem: text(err),
		}.Summary()
	})
	if !answered {
		return storage.ErrNotAnswering.Error()
	}
	return line
}
