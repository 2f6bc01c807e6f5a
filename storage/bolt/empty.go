package bolt

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/table"
)

// IsEmpty reports whether the store at path is missing, or has no mail, no webhook delivery, no policy and no record of
// OpenPayload. It changes nothing, and reads only a few pages of a file of any version that is not empty. The error is
// ErrInUse if a relay has the store open.
func IsEmpty(path string) (bool, error) {
	empty, err := isEmpty(path)
	if err != nil {
		return false, fmt.Errorf("reading the store %s: %w", path, judge(context.Background(), path, boltfile.Store, err))
	}
	return empty, nil
}

func isEmpty(path string) (empty bool, err error) {
	err = viewClosed(path, lockTimeout, func(tx *bbolt.Tx) error {
		version, err := checkSchema(tx)
		if err != nil {
			return err
		}
		records, err := hasRecords(tx)
		empty = !records && !hasPolicies(tx, version) && !hasOpenPayload(tx, version)
		return err
	})
	if errors.Is(err, fs.ErrNotExist) {
		return true, nil
	}
	if err == nil && empty { // callers replace an empty store, so the head alone must not decide that
		err = inspect(context.Background(), path, slog.New(slog.DiscardHandler))
	}
	return empty, err
}

// hasRecords reports whether the store has mail or deliveries.
func hasRecords(tx *bbolt.Tx) (bool, error) {
	mail, errMail := readState(tx, totalsKey)
	deliveries, errDeliveries := readState(tx, hookTotalsKey)
	return mail.totals.Messages > 0 || deliveries.totals.Messages > 0, errors.Join(checkHead(tx), errMail, errDeliveries)
}

// hasPolicies reports whether the store has a policy that is not cleared. A damaged one counts.
func hasPolicies(tx *bbolt.Tx, version int) bool {
	if !kindOf(policyBucket).isIn(version) {
		return false
	}
	c := policiesOf(tx).Cursor()
	for k, v := c.First(); k != nil; k, v = c.Next() {
		if p, err := decodePolicy(k, v); err != nil || len(p.document) > 0 {
			return true
		}
	}
	return false
}

// hasOpenPayload reports whether the store has a row of a kind that people count.
func hasOpenPayload(tx *bbolt.Tx, version int) bool {
	if !kindOf(rowBucket).isIn(version) {
		return false
	}
	rows := treeOf(tx, extrasBucket).Bucket(rowBucket)
	for _, kind := range table.Kinds() {
		if k, _ := rows.Cursor().Seek([]byte(kind.Prefix)); kind.Prefix != "" && kind.Has(string(k)) {
			return true
		}
	}
	return false
}
