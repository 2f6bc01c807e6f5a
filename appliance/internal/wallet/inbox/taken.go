package inbox

import (
	"os"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/storage/filelock"
)

const (
	// takenFile lists the loose parts that this computer has removed from a relay.
	takenFile = "parts-taken"
	// goneFile lists the loose parts that were left at a relay, and have gone from there.
	goneFile = "parts-gone"
)

// Take returns those of the parts that are loose. They may then be removed from their relay: they are on the disk, and
// no Drop removes them.
func (l Loose) Take(parts []LeftPart) ([]LeftPart, error) {
	defer l.lock()()
	parts = slices.DeleteFunc(slices.Clone(parts), func(p LeftPart) bool { return !l.Has(p.ID) })
	if len(parts) == 0 {
		return nil, nil
	}
	if err := paths.SyncFolder(l.Folder()); err != nil {
		return nil, err
	}
	return parts, l.addTo(takenFile, parts)
}

// NoteGone records that parts have gone from the relay at which they were left.
func (l Loose) NoteGone(parts []LeftPart) error {
	if !slices.ContainsFunc(parts, func(p LeftPart) bool { return l.Has(p.ID) }) {
		return nil
	}
	defer l.lock()()
	return l.addTo(goneFile, parts)
}

// Awaited returns the parts without those that have gone from their relay, unless this computer has taken them. Their
// message has most likely gone with them, to another computer.
func (l Loose) Awaited(parts LooseParts) LooseParts {
	if len(parts) == 0 {
		return nil
	}
	isGone, _ := l.idsIn(goneFile) // after a failure, the owner is only told without need
	isTaken, _ := l.idsIn(takenFile)
	return slices.DeleteFunc(slices.Clone(parts), func(p LoosePart) bool { return isGone[p.ID] && !isTaken[p.ID] })
}

// addTo adds parts to a list of ids, and removes those from it that are not loose.
func (l Loose) addTo(list string, parts []LeftPart) error {
	ids, err := l.idsIn(list)
	if err != nil {
		return err
	}
	for _, p := range parts {
		ids[p.ID] = true
	}
	var lines []byte
	for id := range ids {
		if l.Has(id) {
			lines = append(lines, id+"\n"...)
		}
	}
	return owned.ReplaceFile(l.in.path(list), lines)
}

// Drop is like Remove for parts that a fetch has seen at a relay. It spares those that another command has taken from there.
func (l Loose) Drop(parts LooseParts) (dropped LooseParts, err error) {
	if len(parts) == 0 {
		return nil, nil
	}
	defer l.lock()()
	taken, err := l.idsIn(takenFile)
	if err != nil {
		return nil, err
	}
	return l.Remove(slices.DeleteFunc(slices.Clone(parts), func(p LoosePart) bool { return taken[p.ID] }))
}

func (l Loose) idsIn(list string) (map[string]bool, error) {
	text, err := os.ReadFile(l.in.path(list))
	if err != nil && !os.IsNotExist(err) {
		return nil, err
	}
	ids := map[string]bool{}
	for id := range strings.FieldsSeq(string(text)) {
		ids[id] = true
	}
	return ids, nil
}

// lock keeps Take, NoteGone and Drop apart, if the disk has locks.
func (l Loose) lock() (unlock func()) {
	lock, err := filelock.OpenFolder(l.Folder())
	if err != nil {
		return func() {}
	}
	filelock.Wait(lock, filelock.Exclusive)
	return func() { lock.Close() }
}
