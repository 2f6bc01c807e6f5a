package relaycmd

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/holdmail/holdmail/appliance"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/control"
	"github.com/holdmail/holdmail/appliance/status"
)

// checkRestartKeepsMail adds a problem if the next start would leave the mail of the last one behind. It adds only a
// warning if the old store cannot be read, or if the new one has mail, which may be a copy.
func checkRestartKeepsMail(ctx context.Context, loaded *config.Loaded) {
	after := loaded.Config
	before, changed := appliance.LastStore(after)
	if !changed || sameDatabase(ctx, before, after) {
		return
	}
	change := fmt.Sprintf("%s: at its next start, the relay changes from %s to %s", after.File, before.Store(), after.Store())
	kept, err := keepsMail(ctx, before)
	if err != nil {
		loaded.Warnings = append(loaded.Warnings, fmt.Sprintf("%s, and it is not known whether mail stays behind: %v", change, err))
	}
	if !kept {
		return
	}
	if empty, err := appliance.IsEmpty(after); err == nil && !empty {
		loaded.Warnings = append(loaded.Warnings, change+", and mail that was not copied stays behind")
		return
	}
	loaded.Problems = append(loaded.Problems, change+", and its mail stays behind: undo the change, or copy the mail with holdmail migrate first")
}

// keepsMail reports whether a store is known to have something. It asks the relay that has the store open.
func keepsMail(ctx context.Context, c config.Config) (bool, error) {
	empty, err := appliance.IsEmpty(c)
	if !errors.Is(err, appliance.ErrInUse) {
		return err == nil && !empty, err
	}
	s, errAsk := control.Status(ctx, c.ControlSocket)
	if errAsk != nil {
		return false, err
	}
	return s.Store.Messages > 0 || slices.ContainsFunc(s.Webhooks.Each(), func(w status.Webhooks) bool { return w.Deliveries > 0 }), nil
}
