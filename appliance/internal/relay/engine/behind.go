package engine

import (
	"context"
	"slices"

	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage/bolt"
)

// All copies of a file have one origin, so only their positions tell them apart. A position grows with each envelope and
// delivery. A restore makes it jump far ahead, and so does the start on a stale copy. From then on, each copy has a range
// of its own.
const (
	minJump  = 1 << 47 // see bolt.Transfer.SkipIDs
	maxRange = 1 << 32 // more than a file grows by between two starts
)

// progress is how far one copy of a file has come. It is zero for Redis, and in the records of release 7 and earlier.
type progress struct {
	// Position is one that the file has reached on its disk.
	Position uint64 `json:"position,omitempty"`
	// Parted is its position when it turned out stale, or 0 for the original. Only its mail after that can be missed.
	Parted uint64 `json:"parted,omitempty"`
}

// isNear reports whether a position is in the range of this copy.
func (p progress) isNear(position uint64) bool {
	return p.Position != 0 && max(p.Position, position)-min(p.Position, position) < maxRange
}

// leadsTo reports whether a file at a position has had all that this copy has.
func (p progress) leadsTo(position uint64) bool { return p.isNear(position) && position >= p.Position }

// readPosition enters the position of the file in the record, and returns it. No write may be running, because a power cut
// could undo it.
func (l *LeftBehind) readPosition() uint64 {
	if file, ok := l.store.Mail.(*bolt.Transfer); ok && l.config.Engine == "bolt" {
		if envelope, delivery, err := file.Newest(); err == nil {
			l.record.Current.Position = envelope + delivery
		}
	}
	return l.record.Current.Position
}

// compareCopies notes what it means if the file in use is another copy than the store before in the same place, which may be
// the zero value.
func (l *LeftBehind) compareCopies(ctx context.Context, file *bolt.Transfer, before usedStore) {
	l.position = l.readPosition()
	current := &l.record.Current
	if l.isTwin(before) && before.leadsTo(l.position) {
		current.Parted = before.Parted
		return
	}
	known := slices.IndexFunc(l.record.Replaced, func(r replacedStore) bool { return r.Origin == current.Origin && r.isNear(l.position) })
	isBack := known >= 0 && l.record.Replaced[known].leadsTo(l.position)
	if isBack {
		current.Parted = l.record.Replaced[known].Parted
		l.record.Replaced = slices.Delete(l.record.Replaced, known, known+1)
	}
	if !l.isTwin(before) || before.Position == 0 {
		return
	}
	left := replacedStore{Engine: before.Engine, Name: before.Name, Origin: before.Origin, Since: l.now(), progress: before.progress}
	switch {
	case known < 0 && l.position >= minJump && !before.isNear(l.position): // a restored file is the original from now on
		left.Parted = left.Position
	case isBack && before.Parted != 0:
		if before.Position > before.Parted {
			left.MailUntil = before.MailUntil
		}
	default: // the report lasts even without mail, because policies and new mail are at stake too
		left.MailUntil = times.Later(left.Since.Add(l.config.MessageTTL), before.MailUntil)
		if !isBack && file.SkipIDs(ctx) == nil { // a file that takes no write is a problem of its own
			l.position = l.readPosition()
			current.Parted = l.position
		}
	}
	l.record.Replaced = slices.Insert(l.record.Replaced[:min(len(l.record.Replaced), maxReplaced-1)], 0, left)
}

// isCopy reports whether another copy of the same file has taken the place of this one.
func (r replacedStore) isCopy() bool { return r.Position != 0 }

// reportOfCopy returns the report about a file that another copy hides.
func (r replacedStore) reportOfCopy() status.LeftBehind {
	return status.LeftBehind{
		Store: r.Name, Since: r.Since, Replaced: true, Problem: "it is another copy of that file",
		Remedy: "copies cannot be merged, so let the owners fetch their mail from each. If a disk is missing, stop the relay and mount the disk. " +
			"If the other file is below a mount point, run the relay without the disk until they have fetched",
	}
}
