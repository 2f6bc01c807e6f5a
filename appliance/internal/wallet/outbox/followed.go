package outbox

import (
	"os"

	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/storage/durable"
)

// followedSuffix makes the name of the mark of a followed letter. The mark is a file of its own, because an upload may
// hold the letter's lock for hours.
const followedSuffix = ".followed"

// MarkFollowed records that a newer letter to the same recipient has followed this one. It takes no lock.
func (o Outbox) MarkFollowed(id string) error {
	if o.IsFollowed(id) {
		return nil
	}
	f, err := owned.OpenFile(o.path(id+followedSuffix), os.O_WRONLY)
	if err != nil {
		return err
	}
	return f.Close()
}

// IsFollowed reports whether a letter has the mark of MarkFollowed.
func (o Outbox) IsFollowed(id string) bool { return paths.Exists(o.path(id + followedSuffix)) }

// UnmarkFollowed removes any mark of MarkFollowed. One that stays only makes a repeat count as a new letter.
func (o Outbox) UnmarkFollowed(id string) { durable.Remove(o.path(id + followedSuffix)) }
