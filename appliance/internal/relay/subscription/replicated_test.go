package subscription

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage"
)

// unconfirmed is an empty document that its replicas do not have.
type unconfirmed struct{ *File }

func (unconfirmed) Confirm(context.Context) error { return storage.ErrNotReplicated }

func TestRepeatedRemovalWaitsForTheReplicas(t *testing.T) {
	urls := newTable[entry](unconfirmed{&File{}}, time.Now)
	if err := urls.remove(t.Context(), "gone"); !errors.Is(err, storage.ErrNotReplicated) {
		t.Errorf("removing what is gone: %v; want %v", err, storage.ErrNotReplicated)
	}
}
