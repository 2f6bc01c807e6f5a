package journal

import (
	"errors"
	"fmt"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/appliance/webhook/seal"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
)

var errReadOnly = errors.New("the journal is open only for reading")

// OpenReadOnly returns the journal at path for a program that only looks at its log. Unlike Open, it writes nothing, and
// costs the same for a log of any size. The file is open only during each read, which is much shorter than the time that
// Open waits for it. OpenReadOnly and each read return ErrInUse while another process has the journal from Open.
//
// Usage of such a journal is meaningless, its methods that write fail, and it need not be closed.
func OpenReadOnly(path string, key seal.Key) (*Journal, error) {
	facts, err := newFacts(key)
	if err != nil {
		return nil, err
	}
	j := &Journal{path: path, facts: facts, ledger: ledger{shares: newShares()}, log: usage{shares: newShares()}}
	j.recent.file.path = path + resultsSuffix
	j.recent.unsure = true // so that Save does not write to the file of results either
	saved, err := j.recent.file.read()
	if err == nil {
		err = j.addRecent(saved)
	}
	if err != nil {
		return nil, fmt.Errorf("opening the journal %s: %w", path, err)
	}
	return j, nil
}

func (j *Journal) isReadOnly() bool { return j.db == nil }

// viewClosed opens the file for one transaction.
func (j *Journal) viewClosed(fn func(*bbolt.Tx) error) error {
	db, err := boltfile.Open(j.path, bbolt.Options{Timeout: lockTimeout, ReadOnly: true})
	if err != nil {
		return judge(j.path, err)
	}
	err = boltfile.View(db, func(tx *bbolt.Tx) error {
		if err := checkHead(tx); err != nil {
			return err
		}
		if !boltfile.TreeOf(tx, logTree).Exists() {
			return errors.New("it is of an older holdmail, and gets its log when holdmail pull runs")
		}
		return fn(tx)
	})
	return j.judgeDamage(errors.Join(err, db.Close()))
}
