package identity

import (
	"slices"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// The reasons shown for the state Repeat. None claims that the program received the earlier delivery.
const (
	WithheldCopy   = "withheld: it is a copy of an earlier request, with the same id or signature"
	withheldResend = "withheld: it has the same id as an earlier event"
	withheldEqual  = "withheld: it equals an earlier request, and the hook has repeats=withhold"
)

// Target returns the state in which a new delivery begins at a target. hasHad reports whether a request with a digest waits
// for a target, or the target has accepted it.
func (id Identity) Target(to string, hasHad func(digest [32]byte, to string) (bool, error)) (journal.Target, error) {
	t := journal.Target{To: to, State: journal.Waiting, Alike: id.neverResent}
	for i, digest := range slices.Concat(id.digests, id.former) {
		switch had, err := hasHad(digest, to); {
		case err != nil:
			return t, err
		case slices.Contains(id.own, digest):
		case had && digest == id.content:
			return journal.Target{To: to, State: journal.Repeat, Error: withheldEqual}, nil
		case had && id.firstIsAmbiguous && i == 0:
			t.Marked, t.Alike = true, true
		case had && id.provesRepeat && i == 0:
			return journal.Target{To: to, State: journal.Repeat, Error: WithheldCopy}, nil
		case had && (id.provesRepeat || slices.Contains(id.event, digest)):
			return journal.Target{To: to, State: journal.Repeat, Error: withheldResend}, nil
		case had && id.content != [32]byte{}: // Known would withhold all resends, although the target may have accepted none
			t.Marked = true
		case had:
			t.Marked, t.Known = true, true
		}
	}
	return t, nil
}
