package bolt

import (
	"errors"
	"fmt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
)

// upgrade gives a file of an older version the present schema, in one commit. It rewrites no
// record, so the commit is as small for a large file as for an empty one, and needs no free
// disk space. If there is one home computer now, what is stored for webhooks belongs to it.
func (s *Store) upgrade() error {
	o := s.opts.Options
	var version int
	var claimed bool
	err := s.viewNow(func(tx *layered.Tx) (err error) {
		if version, err = checkSchema(tx); err != nil {
			return err
		}
		if err := checkHead(tx); err != nil || version < schemaVersion {
			return err
		}
		c, err := readComputers(tx)
		claimed = c.first != storage.Computer{} || len(o.Computers) != 1
		return err
	})
	if err != nil || claimed {
		return err
	}
	err = s.update(func(tx *layered.Tx) error {
		if err := putSchema(tx); err != nil {
			return err
		}
		if err := upgradeComputers(tx, version, o.Computers); err != nil || version >= 3 {
			return err
		}
		return errors.Join(upgradeState(tx, totalsKey, o.MessageTTL), upgradeState(tx, hookTotalsKey, o.HookTTL))
	})
	if err != nil {
		return fmt.Errorf("upgrading it from version %d to %d: %w", version, schemaVersion, err)
	}
	return nil
}

// upgradeComputers counts the deliveries of a version before 5 as the deliveries of one home computer. If there is only
// one now, it is that one.
func upgradeComputers(tx *layered.Tx, version int, now []storage.Computer) error {
	c, err := readComputers(tx)
	if err != nil {
		return err
	}
	if version < 5 {
		s, err := readState(tx, hookTotalsKey)
		if err != nil {
			return err
		}
		if s.totals.Messages > 0 {
			c.count(storage.Computer{}, s.totals.Bytes, s.totals.Messages)
		}
	}
	if len(now) == 1 {
		c.claim(now[0])
	}
	return c.write(tx)
}
