package inbox

import (
	"maps"

	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
)

// Unchecked returns the entries that were shown, and whose parts only an older release has seen. Release 12 keeps raw
// parts, and calls their file damaged. A Claim gives such a letter the mark Retry.
func (in Inbox) Unchecked() ([]Entry, error) {
	ids := withSuffix(in.path(sendersFolder), partsSuffix)
	maps.DeleteFunc(ids, func(id string, _ bool) bool { return in.Has(Entry{ID: id}, checked) })
	if len(ids) == 0 {
		return nil, nil
	}
	return in.SeenIf(func(e Entry) bool { return ids[e.ID] })
}

// checkForRaw gives a letter the mark checked, and before that Retry if it was shown with a whole file in raw parts.
func (in Inbox) checkForRaw(letter Entry, ids [][]string, held partSet) error {
	if len(held) == 0 || in.Has(letter, checked) {
		return nil
	}
	if !letter.IsNew() {
		raw := maps.Clone(held)
		maps.DeleteFunc(raw, func(_ string, part Entry) bool { return !hasHeader(part, didcrypt.IsRawPart) })
		if completesFile(ids, held, raw) {
			if err := in.MarkCompleted(letter); err != nil {
				return err
			}
		}
	}
	in.Mark(letter, checked) // the next Claim tries again
	return nil
}
