// Package redo is a log of fixed size, which may be inside another file. Adding a record takes one write, and the caller's sync.
//
// Each record names the commit that it follows. A commit therefore empties the log without a write: the first record
// after it is written to the start again.
//
// A record begins a block, so that no write touches an earlier record. After a power cut each sector of a write is old or
// new, and whole. That tells a torn record, which nobody was told of, from a damaged one.
//
// The package knows neither bbolt nor what the records contain.
//
// This package is a part of the program holdmail. To choose a relay's store, begin with
// [github.com/holdmail/holdmail/appliance/config].
package redo

import (
	"crypto/rand"
	"io"
)

const (
	// Size is the length of the largest log in bytes.
	Size = 2 << 20
	// BlockBytes is the unit in which a log is written. Its offset and its length are multiples of it.
	BlockBytes = 4096
)

// ID tells a log from all others, whose remains may be in the same file.
type ID [8]byte

// Place is where a log is in its file.
type Place struct {
	ID     ID
	Offset int64
	Bytes  int
}

// Writer adds records to a log.
type Writer struct {
	Place
	sum *summer

	commit uint64 // the commit that the last record follows
	end    int    // the index of the sector behind that record
}

// New returns the content of an empty log with a new ID. The caller puts that into its file, and sets Writer.Offset.
func New(secret []byte, size int) (*Writer, []byte) {
	w := &Writer{Bytes: size, sum: newSummer(secret)}
	rand.Read(w.ID[:]) // never fails
	return w, w.sectors(record{}, size/sectorBytes, nil)
}

// sectors returns the sectors of a record up to the index end.
func (w *Writer) sectors(r record, end int, content []byte) []byte {
	all := make([]byte, (end-r.first)*sectorBytes)
	for i := r.first; i < end; i++ {
		sector := all[(i-r.first)*sectorBytes:][:sectorBytes]
		head{w.ID, w.Bytes / sectorBytes, i, r}.put(sector)
		content = content[copy(sector[headBytes:][:partBytes], content):]
		w.sum.seal(sector)
	}
	return all
}

func (w *Writer) next(commit uint64, content []byte) record {
	r := record{commit: commit, bytes: len(content)}
	if commit == w.commit {
		r.first = w.end
	}
	return r
}

// HasRoom reports whether the log can take another record after a commit.
func (w *Writer) HasRoom(commit uint64, content []byte) bool {
	return w.next(commit, content).end()*sectorBytes <= w.Bytes
}

// Append writes a record, which is not empty and for which there is room. The caller syncs the file before it writes the
// next, or reads the log with ReadUnsynced. After an error of Append or of the sync, the record may be in the log or not, and the log
// must get no other.
func (w *Writer) Append(f io.WriterAt, commit uint64, content []byte) error {
	r := w.next(commit, content)
	w.commit, w.end = commit, r.end()
	all, offset := w.sectors(r, r.end(), content), w.Offset+int64(r.first)*sectorBytes
	// Linux would cache a larger write in one piece, and could write all of that piece for each later record.
	for at := 0; at < len(all); at += BlockBytes {
		if _, err := f.WriteAt(all[at:][:BlockBytes], offset+int64(at)); err != nil {
			return err
		}
	}
	return nil
}
