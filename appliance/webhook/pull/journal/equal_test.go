package journal_test

import (
	"errors"
	"reflect"
	"slices"
	"testing"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

func TestTheSearchForAnEqualRequest(t *testing.T) {
	at := func(t journal.Target) journal.Entry { return journal.Entry{Targets: []journal.Target{t}} }
	accepted, refused := at(journal.Target{State: journal.Accepted}), at(journal.Target{State: journal.Refused})
	rerun, known := at(journal.Target{State: journal.Refused, Known: true, Chosen: true}), at(journal.Target{State: journal.Refused, Known: true})
	withDigest := func(e journal.Entry) journal.Entry { e.Digests = [][32]byte{{1}}; return e }
	many := slices.Repeat([]journal.Entry{accepted}, 500)
	for _, tt := range []struct {
		name     string
		log      []journal.Entry // the first is replayed
		same     []uint64        // have its content
		want     *journal.Equal
		compared int
	}{
		{"no target has missed it", []journal.Entry{accepted, accepted}, []uint64{2}, nil, 0},
		{"the nearest", []journal.Entry{refused, accepted, accepted, accepted}, []uint64{3, 4}, &journal.Equal{Number: 3, Accepted: true}, 2},
		{"an accepted one before a rerun", []journal.Entry{refused, rerun, accepted}, []uint64{2, 3}, &journal.Equal{Number: 3, Accepted: true}, 2},
		{"only reruns", []journal.Entry{known, rerun, rerun}, []uint64{2, 3}, &journal.Equal{Number: 2}, 2},
		{"one that has left the log", []journal.Entry{known}, nil, &journal.Equal{}, 0},
		{"a body beyond the limit", slices.Concat([]journal.Entry{refused}, many, many), []uint64{502}, nil, 500},
		{"a digest beyond the limit", slices.Concat([]journal.Entry{withDigest(refused)}, many, []journal.Entry{withDigest(accepted)}), nil, &journal.Equal{Number: 502, Accepted: true}, 500},
	} {
		log := func(yield func(journal.Entry, error) bool) {
			for i, e := range slices.Backward(tt.log) {
				e.Number = uint64(i + 1)
				if !yield(e, nil) {
					return
				}
			}
		}
		e, compared := tt.log[0], 0
		e.Number = 1
		got, err := e.FindEqual(nil, log, func(number uint64) (bool, error) {
			compared++
			return slices.Contains(tt.same, number), nil
		})
		if err != nil || !reflect.DeepEqual(got, tt.want) || compared != tt.compared {
			t.Errorf("%s: got %+v, %v after %d comparisons; want %+v after %d", tt.name, got, err, compared, tt.want, tt.compared)
		}
	}
	broken := errors.New("broken")
	if _, err := refused.FindEqual(nil, func(yield func(journal.Entry, error) bool) { yield(journal.Entry{}, broken) }, nil); !errors.Is(err, broken) {
		t.Errorf("with a log that fails: got %v, want %v", err, broken)
	}
}
