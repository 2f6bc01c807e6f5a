package inbox

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli/owned"

	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
)

// recordFile lists the names that were ever in seen/. A message that the user has deleted thus keeps its number, and a
// late copy does not bring it back. A space and the time of arrival follow each name, unless an older release has
// written it. Such a release ignores the time.
const recordFile = "shown"

// record reads and writes recordFile. The files of its entries may be gone.
type record struct{ in Inbox }

func (in Inbox) record() record { return record{in} }

func (r record) log() idLog { return idLog(r.in.path(recordFile)) }

// find returns the time of arrival, which may be missing or cut off, of each of the entries that recordFile has.
func (r record) find(entries ...Entry) (map[string]string, error) {
	return r.log().find(entryIDs(entries)...)
}

// history returns the highest number that an entry has ever had, and the entries of seen/ that a killed read has not recorded.
func (r record) history() (highest int, unrecorded []Entry, err error) {
	var seen []Entry
	_, errSeen := r.in.SeenIf(func(e Entry) bool { seen, highest = append(seen, e), max(highest, e.Number); return false })
	recorded, errFind := r.find(seen...)
	ofRecord, errHighest := r.log().highest()
	err = cmp.Or(errSeen, errFind, errHighest)
	if seen = slices.DeleteFunc(seen, func(e Entry) bool { return has(recorded, e.ID) }); err == nil && len(seen) > 0 {
		unrecorded, err = r.in.SeenIf(OneOf(seen))
	}
	return max(highest, ofRecord), unrecorded, err
}

// has reports whether the result of a search in a log has an id.
func has(found map[string]string, id string) bool {
	_, ok := found[id]
	return ok
}

// IDs returns the id of each entry that was ever shown, by its number. Its cost grows with what was deleted.
func (in Inbox) IDs() (map[int]string, error) {
	ids := map[int]string{}
	_, errSeen := in.SeenIf(func(e Entry) bool { ids[e.Number] = e.ID; return false })
	return ids, cmp.Or(errSeen, in.record().log().read(func(r logReader) error {
		return r.scan(0, r.size, func(name, _ []byte, _ int64) {
			if e, ok := parseSeen(string(name)); ok {
				ids[e.Number] = e.ID
			}
		})
	}))
}

// Highest returns the highest number that an entry has ever had, or 0. Unless that is at least wanted, the entries of the
// siblings count too. They do not if one has had a number of this inbox: the numbers of the two are then not one sequence.
func (in Inbox) Highest(wanted int) (int, error) {
	own, _, err := in.record().history()
	if err != nil || own >= wanted {
		return own, err
	}
	siblings := in.Siblings()
	if own == 0 { // the usual state after a move
		return highestOf(siblings), nil
	}
	ownIDs, err := in.IDs()
	for _, sibling := range siblings {
		ids, _ := sibling.IDs() // nobody has seen a number in a folder that cannot be read
		for number := range ids {
			if ownIDs[number] != "" {
				return own, err
			}
		}
	}
	return max(own, highestOf(siblings)), err
}

// add adds entries of seen/ to recordFile. It first makes their move durable: one
// that is recorded, and back in new/ after a crash, would be deleted as a copy.
func (r record) add(entries []Entry) error {
	if err := r.in.syncNames(); err != nil {
		return err
	}
	var lines []byte
	for _, e := range entries {
		lines = fmt.Appendf(lines, "\n%s %s", filepath.Base(e.SeenAt), e.Arrived.UTC().Format(time.RFC3339Nano))
	}
	return r.log().add(lines, false)
}

// syncNames makes the name of each entry durable, in seen/ or in new/.
func (in Inbox) syncNames() error {
	if err := paths.SyncFolder(in.path(seenFolder)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return paths.SyncFolder(in.path(newFolder))
}

// addDurably returns nil once recordFile is on the disk, with the chosen entries of seen/.
func (r record) addDurably(isChosen func(Entry) bool) error {
	_, unrecorded, err := r.history()
	if err != nil {
		return err
	}
	if err := r.add(slices.DeleteFunc(unrecorded, func(e Entry) bool { return !isChosen(e) })); err != nil {
		return err
	}
	f, err := owned.OpenFile(r.in.path(recordFile), os.O_RDWR)
	if err != nil {
		return err
	}
	return cmp.Or(f.Sync(), f.Close(), paths.SyncFolder(string(r.in)))
}
