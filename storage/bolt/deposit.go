package bolt

import (
	"errors"
	"fmt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/ids"
)

// deposit is a set of envelopes that are added together.
type deposit struct {
	additions []addition
	sequences []uint64 // of the additions, once they are added
}

// depositPages estimates how many pages a deposit needs: the pages of its body, and for each
// copy one leaf with its share of branches and of leaves that split. If a commit needs
// more, the writer grows the file and tries again.
func depositPages(body, copies int) int64 {
	return int64(body)/pageBytes + int64(body)/pieceBytes + 8 + int64(copies)*5/4
}

// commitPages is how many pages a commit needs besides the pages of its deposits, including
// the removal of expired records.
const commitPages = 32 + 4*expirePerAdd

// maxBodyBytes is the largest body, with its note, that the file format allows for.
const maxBodyBytes = 1 << 30

func (s *Store) newDeposit(envelopes []storage.Envelope) (*deposit, error) {
	d := &deposit{make([]addition, len(envelopes)), make([]uint64, len(envelopes))}
	for i, e := range envelopes {
		if len(e.Recipients) == 0 {
			return nil, errors.New("an envelope without recipients")
		}
		if size := int64(len(e.Body)) + int64(noteRoom(e.Note)); size > maxBodyBytes {
			return nil, fmt.Errorf("an envelope of %d bytes: %w", size, storage.ErrFull)
		}
		a := addition{ttl: e.TTL, from: s.shareOf(e.Source), body: e.Body, checksum: checksum(e.Body), note: e.Note, room: noteRoom(e.Note)}
		a.owners, a.persons = distinctOwners(e.Recipients)
		a.extras, a.shortened = extrasOf(e.Extras), e.Shortened
		for _, name := range e.Listed {
			a.listed = append(a.listed, ownerOf(name))
		}
		d.additions[i] = a
	}
	return d, nil
}

// distinctOwners returns the owners with these names, and the persons that they belong to.
func distinctOwners(recipients []string) (owners, persons []owner) {
	owners, persons = make([]owner, 0, len(recipients)), make([]owner, 0, len(recipients))
	seen := make(map[owner]bool, len(recipients))
	for _, r := range recipients {
		if o := ownerOf(r); !seen[o] {
			seen[o] = true
			owners, persons = append(owners, o), append(persons, personOf(r, o))
		}
	}
	return owners, persons
}

// task returns a task that does work, and has the size of the deposit.
func (d *deposit) task(work func(*txn) error) *task {
	t := &task{work: work}
	for _, a := range d.additions {
		t.bytes += len(a.body) + len(a.note)
		t.pages += depositPages(len(a.body), len(a.owners)) + notePages(a.note)
	}
	return t
}

// ids returns the ids of each addition.
func (d *deposit) ids(names ids.Namer) [][]string {
	all := make([][]string, len(d.additions))
	for i, a := range d.additions {
		for _, o := range a.owners {
			all[i] = append(all[i], names.ID(o, d.sequences[i]))
		}
	}
	return all
}

// deposit adds all envelopes of d. If one of them would exceed a cap, it adds none.
func (t *txn) deposit(d *deposit) (err error) {
	for i, a := range d.additions {
		a.received = t.now
		if d.sequences[i], err = t.mail.append(a); err == nil {
			continue
		}
		for _, sequence := range d.sequences[:i] {
			if _, err := t.mail.acknowledge(sequenceKey(sequence), nil); err != nil {
				return err
			}
		}
		t.mail.unlist(d.sequences[:i])
		return err
	}
	return nil
}
