package format

import (
	"errors"
	"testing"

	"github.com/holdmail/holdmail/storage"
)

func TestARecordThatEndsAnywhereInItsHeadIsDamaged(t *testing.T) {
	head := make([]byte, RecordHeadBytes+len(storage.Computer{})+4+4+SumBytes+len(Owner{}))
	head[0] = FlagComputer | FlagChecksum | FlagNoted | FlagSummed
	for n := range len(head) + 1 {
		if _, err := DecodeRecord(head[:n], 0); errors.Is(err, storage.ErrDamaged) != (n < len(head)) {
			t.Errorf("%d of %d bytes: got %v", n, len(head), err)
		}
	}
}
