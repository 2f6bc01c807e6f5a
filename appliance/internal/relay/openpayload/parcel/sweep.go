package parcel

import (
	"context"
	"errors"
	"math"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/holdmail/holdmail/storage/table"
)

// sweepInterval is how often Run looks for what has expired. Looking writes nothing.
const sweepInterval = 10 * time.Second

// Run calls Sweep now and then, until ctx ends.
func (s *Store) Run(ctx context.Context) {
	tick := time.NewTicker(sweepInterval)
	defer tick.Stop()
	for {
		if err := s.Sweep(ctx); err != nil { // the store logs its own troubles
			s.Log.Debug("expired OpenPayload messages could not be removed yet", "cause", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		case <-s.unswept:
		}
	}
}

func (s *Store) wakeSweeper() {
	select {
	case s.unswept <- struct{}{}:
	default: // Run has yet to look at the last signal
	}
}

// Sweep removes expired parcels, sets that were not completed in time, and what is left of broken uploads. A parcel
// that fails does not stop it.
func (s *Store) Sweep(ctx context.Context) error {
	now, err := s.Table.Now(ctx)
	if err != nil {
		return err
	}
	var g errgroup.Group
	g.SetLimit(together)
	g.Go(func() error { return s.removeUploads(ctx, now) })
	for d, err := range table.Records[due](ctx, s.Table, dueRows, "") {
		if err != nil || d.At > now {
			return errors.Join(err, g.Wait())
		}
		g.Go(func() error { return s.sweepParcel(ctx, d.Parcel) })
	}
	return g.Wait()
}

// sweepParcel removes all that a parcel no longer needs.
func (s *Store) sweepParcel(ctx context.Context, name string) (err error) {
	for more := true; more && err == nil; {
		more, err = s.shrink(ctx, name, func(*table.Tx, *parcel, time.Duration) error { return nil })
	}
	return ignoreGone(err)
}

// RemoveUploads removes all unfinished uploads. It is for the start of a relay that has its store to itself.
func (s *Store) RemoveUploads(ctx context.Context) error { return s.removeUploads(ctx, math.MaxInt64) }

func (s *Store) removeUploads(ctx context.Context, now time.Duration) error {
	for u, err := range table.Records[unfinished](ctx, s.Table, uploadRows, "") {
		if err == nil && u.Until <= now {
			err = s.removeUpload(ctx, u.Body.ID)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Drop removes all parcels of a recipient.
func (s *Store) Drop(ctx context.Context, box string) error {
	end := func(_ *table.Tx, p *parcel, _ time.Duration) error {
		p.StageUntil, p.Expires, p.Forget = 0, 0, 0
		return nil
	}
	var g errgroup.Group
	g.SetLimit(together)
	for p, err := range table.Records[parcel](ctx, s.Table, parcelRows+box+"/", "") {
		if err != nil {
			return errors.Join(err, g.Wait())
		}
		g.Go(func() error {
			_, err := s.shrink(ctx, p.Name, end)
			return ignoreGone(err)
		})
	}
	return g.Wait()
}
