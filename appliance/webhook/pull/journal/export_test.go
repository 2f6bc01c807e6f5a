package journal

import (
	"testing"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/bolt/boltfile"
)

// StoredFacts returns the JSON in the record of a delivery.
func (j *Journal) StoredFacts(t testing.TB, number uint64) string {
	t.Helper()
	var text []byte
	err := j.view(func(tx *bbolt.Tx) (err error) {
		key := numberKey(number)
		text, err = j.facts.Open(nil, nil, boltfile.TreeOf(tx, logTree).Get(key)[headSize:], key)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
