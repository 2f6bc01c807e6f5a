package format

import (
	"bytes"
	"errors"

	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
)

var (
	ExpiresKey  = []byte("expires")           // a key in CopiedBucket
	RemovingKey = []byte("removal has begun") // a key in the bucket of an origin; it is longer than a position, and sorts after all positions
)

// CopiedValue returns the sequence or the time in b.
func CopiedValue(key, b []byte) ([]byte, error) { return sizedValue(key, b, 8) }

func checkCopied(key, b []byte) (err error) {
	if !bytes.Equal(key, RemovingKey) { // only its presence counts
		_, err = CopiedValue(key, b)
	}
	return err
}

// ErrCopying means that the file has marks on copied mail, which a copy of the file would lack.
var ErrCopying = errors.New("mail is being copied here from another store")

// IsCopying reports whether mail is being copied from another store.
func IsCopying(tx *layered.Tx) bool {
	all := tx.Bucket(CopiedBucket)
	return all.Exists() && all.ForEach(func(_, value []byte) error {
		if value == nil {
			return ErrCopying
		}
		return nil
	}) != nil
}
