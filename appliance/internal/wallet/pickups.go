package wallet

import (
	"context"
	"errors"
	"slices"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/pickup"
	"github.com/holdmail/holdmail/appliance/internal/cli"
)

// relayFailure is an error of a pickup whose cause is at the relay or on the way to it, and not on this computer.
type relayFailure struct{ error }

// Unwrap lets errors.Is and errors.As see the marked error.
func (f relayFailure) Unwrap() error { return f.error }

// RunPickups is like pickup.RunAll. For JoinErrors, it marks each error that is from neither a store nor a limit of this
// command.
func RunPickups(ctx context.Context, pickups ...pickup.Pickup) []error {
	pickups = slices.Clone(pickups)
	stores := make([]watchedStore, len(pickups))
	for i := range pickups {
		stores[i].Store = pickups[i].Store
		pickups[i].Store = &stores[i]
	}
	errs := pickup.RunAll(ctx, pickups, relayTimeout)
	for i, err := range errs {
		isLimit := errors.Is(err, client.ErrTooMany) || errors.Is(err, client.ErrTooLong) || errors.Is(err, client.ErrLongAnswer)
		if err != nil && !isLimit && !stores[i].failed {
			errs[i] = relayFailure{err}
		}
	}
	return errs
}

// watchedStore notes whether the store of one pickup has failed.
type watchedStore struct {
	pickup.Store
	failed bool
}

// Save implements pickup.Store.
func (s *watchedStore) Save(m client.Message) error { return s.note(s.Store.Save(m)) }

// Sync implements pickup.Store.
func (s *watchedStore) Sync() error { return s.note(s.Store.Sync()) }

func (s *watchedStore) note(err error) error {
	s.failed = s.failed || err != nil && !errors.Is(err, pickup.ErrLeave)
	return err
}

// onlyOthersFailed reports whether a relay was read, at least in part, or the first is only down for now, and each lasting
// error is another relay's.
func onlyOthersFailed(errs []error) bool {
	rest := slices.DeleteFunc(slices.Clone(errs), func(err error) bool { return errors.As(err, new(relayFailure)) })
	works := len(rest) > 0 || cli.IsTemporary(errs[0])
	return works && !slices.ContainsFunc(rest, func(err error) bool { return err != nil && !cli.IsTemporary(err) })
}
