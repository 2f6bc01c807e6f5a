package didcomm_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/holdmail/holdmail/storage"
)

func TestHealthNamesDamageThatKeepsTheStoreFromWriting(t *testing.T) {
	for want, err := range map[error]error{
		storage.ErrDamaged: errors.Join(storage.ErrBroken, storage.ErrDamaged),
		storage.ErrBroken:  errors.Join(storage.ErrBroken, storage.ErrDamaged, storage.ErrUnavailable), // the disk cannot read a page
	} {
		r := newRelay("")
		r.store.err = err
		res, body := r.call(t, "GET", "/health", "")
		check(t, res, body, 503, fmt.Sprintf(`{"ready":false,"reason":%q}`, want))
	}
}
