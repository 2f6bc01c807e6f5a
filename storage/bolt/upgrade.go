package bolt

import (
	"errors"
	"fmt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
)

// upgrade gives a file of an older version the present schema, in one commit. It rewrites no
// record, so the commit is as small for a large file as for an empty one, and needs no free
// disk space. If there is one home computer now, what is stored for webhooks belongs to it.
func (s *Store) upgrade() error {
	o := s.opts.Options
	var version int
	var claimed bool
	err := s.file.View(func(tx *layered.Tx) (err error) {
		if version, err = format.CheckSchema(tx); err != nil || version < format.Version {
			return err
		}
		c, err := format.ReadComputers(tx)
		claimed = c.First != storage.Computer{} || len(o.Computers) != 1
		return err
	})
	if err != nil || claimed {
		return err
	}
	err = s.file.Update(func(tx *layered.Tx) error {
		if err := format.PutSchema(tx); err != nil {
			return err
		}
		if err := upgradeComputers(tx, version, o.Computers); err != nil || version >= 3 {
			return err
		}
		return errors.Join(format.UpgradeState(tx, format.TotalsKey, o.MessageTTL), format.UpgradeState(tx, format.HookTotalsKey, o.HookTTL))
	})
	if err != nil {
		return fmt.Errorf("upgrading it from version %d to %d: %w", version, format.Version, err)
	}
	return nil
}

// upgradeComputers counts the deliveries of a version before 5 as the deliveries of one home computer. If there is only
// one now, it is that one.
func upgradeComputers(tx *layered.Tx, version int, now []storage.Computer) error {
	c, err := format.ReadComputers(tx)
	if err != nil {
		return err
	}
	if version < 5 {
		s, err := format.ReadState(tx, format.HookTotalsKey)
		if err != nil {
			return err
		}
		if s.Totals.Messages > 0 {
			c.Count(storage.Computer{}, s.Totals.Bytes, s.Totals.Messages)
		}
	}
	if len(now) == 1 {
		c.Claim(now[0])
	}
	return c.Write(tx)
}
