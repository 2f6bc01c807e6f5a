package inbox

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
)

// recordFile lists the names that were ever in seen/. A message that the user has deleted thus keeps its number, and a
// late copy does not bring it back. A space and the time of arrival follow each name, unless an older release has
// written it. Such a release ignores the time.
const recordFile = "shown"

// record is the content of recordFile. The files of its entries may be gone.
type record struct {
	lines   map[string]recordLine // by the id of the entry
	highest int                   // number
}

type recordLine struct {
	number  int
	arrived string // may be missing or cut off
}

func (r record) has(id string) bool {
	_, ok := r.lines[id]
	return ok
}

// recorded reads recordFile, which may be missing.
func (in Inbox) recorded() (record, error) {
	saved, err := os.ReadFile(in.path(recordFile))
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	text := string(saved)
	r := record{lines: make(map[string]recordLine, strings.Count(text, "\n"))}
	for line := range strings.Lines(text) {
		name, arrived, _ := strings.Cut(strings.TrimSpace(line), " ")
		if e, ok := parseSeen(name); ok {
			r.lines[e.ID], r.highest = recordLine{e.Number, arrived}, max(r.highest, e.Number)
		}
	}
	return r, err
}

// history is like recorded, and includes the entries of seen/ that a killed read has not recorded. It also returns those.
func (in Inbox) history() (r record, unrecorded []Entry, err error) {
	r, err = in.recorded()
	if err != nil {
		return r, nil, err
	}
	unrecorded, err = in.SeenIf(func(e Entry) bool {
		r.highest = max(r.highest, e.Number)
		return !r.has(e.ID)
	})
	for _, e := range unrecorded {
		r.lines[e.ID] = recordLine{number: e.Number}
	}
	return r, unrecorded, err
}

// IDs returns the id of each entry that was ever shown, by its number.
func (in Inbox) IDs() (map[int]string, error) {
	r, _, err := in.history()
	ids := make(map[int]string, len(r.lines))
	for id, line := range r.lines {
		ids[line.number] = id
	}
	return ids, err
}

// Highest returns the highest number that an entry has ever had, or 0. The entries of the siblings count too, unless one
// has had a number of this inbox: the numbers of the two are then not one sequence.
func (in Inbox) Highest() (int, error) {
	own, _, err := in.history()
	highest := own.highest
	for _, sibling := range in.Siblings() {
		ids, _ := sibling.IDs() // nobody has seen a number in a folder that cannot be read
		for _, line := range own.lines {
			if _, shared := ids[line.number]; shared {
				return own.highest, err
			}
		}
		for number := range ids {
			highest = max(highest, number)
		}
	}
	return highest, err
}

// record adds entries of seen/ to recordFile. It first makes their move durable: one
// that is recorded, and back in new/ after a crash, would be deleted as a copy.
func (in Inbox) record(entries []Entry) error {
	if err := in.syncNames(); err != nil {
		return err
	}
	var lines []byte
	for _, e := range entries { // a full disk may have cut the line before
		lines = fmt.Appendf(lines, "\n%s %s", filepath.Base(e.SeenAt), e.Arrived.UTC().Format(time.RFC3339Nano))
	}
	f, err := owned.OpenFile(in.path(recordFile), os.O_WRONLY|os.O_APPEND)
	if err != nil {
		return err
	}
	_, err = f.Write(lines)
	return cmp.Or(err, f.Close())
}

// syncNames makes the name of each entry durable, in seen/ or in new/.
func (in Inbox) syncNames() error {
	if err := paths.SyncFolder(in.path(seenFolder)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return paths.SyncFolder(in.path(newFolder))
}
