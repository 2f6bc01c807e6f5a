package storage_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage"
)

func TestACutRowOfExpiredCopiesIsDamaged(t *testing.T) {
	c := storage.ExpiredCopy{Name: storage.NameOf("ann"), At: time.UnixMilli(1 << 41).UTC(), Position: 1<<60 + 1, Shortened: true}
	hashed := storage.AppendExpired(nil, c)
	text := slices.Concat([]byte{hashed[0] | 8}, hashed[1:17], []byte("\x00\x00\x00\x03ann"))
	for _, row := range [][]byte{hashed, text} {
		if got, err := storage.ParseExpired(slices.Concat(row, row)); err != nil || !slices.Equal(got, []storage.ExpiredCopy{c, c}) {
			t.Errorf("ParseExpired = %+v, %v; want twice %+v", got, err, c)
		}
		for n := range row {
			if _, err := storage.ParseExpired(row[:n]); !errors.Is(err, storage.ErrDamaged) {
				t.Errorf("ParseExpired of %d bytes: %v; want %v", n, err, storage.ErrDamaged)
			}
		}
	}
}
