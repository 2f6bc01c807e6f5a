package bolt

import (
	"strings"
	"time"

	"github.com/holdmail/holdmail/storage/bolt/internal/format"
)

const (
	// knownAfter is the time from an owner's first removal until the owner is known.
	knownAfter = 24 * time.Hour
	// forgottenAfter is the time from an owner's last removal until the owner is forgotten.
	forgottenAfter = 90 * 24 * time.Hour
	// refreshAfter is how old the recorded time of the last removal may become. It limits the
	// writes for an owner who removes mail all the time.
	refreshAfter = 7 * 24 * time.Hour

	// maxOwners is how many owners are remembered. Anybody can make DIDs and remove mail from
	// their mailboxes, so the first mail of at most an eighth may have come from one source.
	maxOwners          = 10_000
	maxOwnersPerSource = maxOwners / 8
)

// personOf returns the owner that knownOwners has for the owner of a mailbox. It is another one if
// the mailbox is one of several that a person has: see storage.Envelope.
func personOf(recipient string, o format.Owner) format.Owner {
	if i := strings.LastIndexByte(recipient, ' '); i >= 0 {
		return format.OwnerOf(recipient[i+1:])
	}
	return o
}

// knownOwners remembers in one transaction which owners remove mail. They are known after a day,
// and a part of the store is reserved for their mail. A damaged entry counts as missing, so that
// removing always works.
type knownOwners struct {
	owners tree
	age    time.Duration // the store's age
	counts *ownerCounts  // nil in read transactions
}

// decode decodes an owner's record; ok is false if it is missing, damaged or too old.
func (r knownOwners) decode(key, b []byte) (o format.OwnerRecord, ok bool) {
	o, ok = format.DecodeOwner(key, b)
	return o, ok && r.age-o.Last < forgottenAfter
}

// knows reports whether an owner is known.
func (r knownOwners) knows(o format.Owner) bool {
	found, ok := r.decode(o[:], r.owners.Get(o[:]))
	return ok && r.age-found.First >= knownAfter
}

// hasUntil returns the age at which an owner who has removed mail is forgotten, or zero for any other owner.
func (r knownOwners) hasUntil(o format.Owner) time.Duration {
	if found, ok := r.decode(o[:], r.owners.Get(o[:])); ok {
		return found.Last + forgottenAfter
	}
	return 0
}

// removed records that an owner has removed mail of a source. It writes nothing if it has
// recorded that recently, or if the bucket is full.
func (r knownOwners) removed(o format.Owner, from format.Share) error {
	found, ok := r.decode(o[:], r.owners.Get(o[:]))
	if ok && r.age-found.Last < refreshAfter {
		return nil
	}
	found.Last = r.age
	if !ok {
		found.First, found.From = r.age, from
		if err := r.clean(); err != nil || r.counts.full(from) {
			return err
		}
		r.counts.add(found)
	}
	return r.owners.Put(o[:], found.Encode(o[:]))
}

// clean deletes the entries that are too old, and counts the others. It reads them only if one may have become too old
// since they were counted.
func (r knownOwners) clean() error {
	if r.age < r.counts.until {
		return nil
	}
	var old [][]byte
	counts := ownerCounts{from: map[format.Share]int{}, until: r.age + forgottenAfter}
	err := r.owners.ForEach(func(k, v []byte) error {
		if o, ok := r.decode(k, v); ok {
			counts.add(o)
		} else {
			old = append(old, k)
		}
		return nil
	})
	for _, k := range old {
		if err == nil {
			err = r.owners.Delete(k)
		}
	}
	if err == nil {
		*r.counts = counts
	}
	return err
}

// ownerCounts says how many owners are remembered. In the zero value they are not counted yet.
type ownerCounts struct {
	all   int
	from  map[format.Share]int // the number of owners, by the source of their first mail
	until time.Duration        // the store's age before which none of them is forgotten
}

func (c *ownerCounts) add(o format.OwnerRecord) {
	c.all++
	c.from[o.From]++
	c.until = min(c.until, o.Last+forgottenAfter)
}

// full reports whether there is no space for another owner with mail of a source.
func (c *ownerCounts) full(from format.Share) bool {
	return c.all >= maxOwners || from != 0 && c.from[from] >= maxOwnersPerSource
}

// count returns how many owners are known.
func (r knownOwners) count() (known int, err error) {
	err = r.owners.ForEach(func(k, v []byte) error {
		if o, ok := r.decode(k, v); ok && r.age-o.First >= knownAfter {
			known++
		}
		return nil
	})
	return known, err
}
