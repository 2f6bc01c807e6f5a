package parcel

import (
	"context"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"strconv"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/table"
)

const (
	// changeLogs is how many records have the changes to the outbox. Parcels that follow each other are in different ones,
	// so that their transactions do not compete.
	changeLogs = together
	// changesPerLog is how many changes each of them keeps.
	changesPerLog = 32
)

// changeLog has the last changes to some of the notes in the outbox.
type changeLog struct {
	Number int64   `json:"number"`
	Count  int64   `json:"count"`
	Last   []int64 `json:"last"` // numbers of notes, negative for a removal
}

// changeKind is what has happened to a note.
type changeKind int64

const (
	replaced changeKind = 1
	removed  changeKind = -1
	// doubled is for a parcel with a second note, which only Notes yields.
	doubled changeKind = 0
)

// logChange records a change to the note with an id.
func logChange(tx *table.Tx, id string, kind changeKind) {
	number, _ := strconv.ParseInt(id, 16, 64) // sortable has made it
	log := changeLog{Number: number % changeLogs}
	key := changeRows + sortable(log.Number)
	if tx.GetUnlessDamaged(key, &log) { // such a count makes all earlier versions unknown
		log = changeLog{Number: number % changeLogs, Count: rand.Int64N(1 << 62)}
	}
	log.Count++
	log.Last = append(log.Last[max(len(log.Last)+1-changesPerLog, 0):], number*int64(kind))
	if kind == doubled {
		log.Last = nil
	}
	tx.Put(key, log)
}

// NoteChanges returns what has happened to the notes in the outbox since a version that it has returned, at all relays.
// It knows about 500 changes. Relays of older versions do not record theirs.
func (s *Store) NoteChanges(ctx context.Context, version string) (c storage.NoteChanges, err error) {
	if c.Age, err = s.Table.Now(ctx); err != nil {
		return c, err
	}
	var before, counts [changeLogs]int64
	var last [changeLogs][]int64
	for log, err := range table.Records[changeLog](ctx, s.Table, changeRows, "") {
		if errors.Is(err, storage.ErrDamaged) { // the notes themselves may be whole
			return c, nil
		} else if err != nil {
			return c, err
		}
		i := uint64(log.Number) % changeLogs
		counts[i], last[i] = log.Count, log.Last
	}
	text, _ := json.Marshal(counts) // numbers always work
	c.Version = string(text)
	if json.Unmarshal([]byte(version), &before) != nil {
		return c, nil
	}
	var changes []int64
	for i, kept := range last {
		n := counts[i] - before[i]
		if n < 0 || n > int64(len(kept)) {
			return c, nil
		}
		changes = append(changes, kept[len(kept)-int(n):]...)
	}
	for _, number := range changes {
		if number < 0 {
			c.Removed = append(c.Removed, sortable(-number))
		} else {
			c.Replaced = append(c.Replaced, sortable(number))
		}
	}
	c.Complete = true
	return c, nil
}
