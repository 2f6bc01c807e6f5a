// Package pages reads a bbolt file that may be damaged.
//
// bbolt trusts its file: a damaged page makes it panic, or follow pages in a circle for ever. This package
// checks each page before it uses it, reads none twice, and therefore always ends. It never writes, and does
// not know what the keys and values mean.
//
// This package is a part of the program holdmail. To run a relay, begin with
// [github.com/holdmail/holdmail/appliance].
package pages

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"slices"

	"github.com/holdmail/holdmail/storage"
)

// Size is the size of a page in bytes. Files with another size are not read.
const Size = 4096

// ID is the number of a page. Its place in the file is ID*Size.
type ID uint64

// File is a bbolt file.
type File struct {
	r       io.ReaderAt
	count   ID       // pages in the file
	seen    []uint64 // a bit for each page that Walk has read
	skipped ID       // the page whose overflow is not read, or 0
}

// Open returns the file in r, which has size bytes. Walk needs a 32,768th of that as memory.
func Open(r io.ReaderAt, size int64) *File {
	count := ID(size / Size)
	return &File{r: r, count: count}
}

// SkipValue makes f read only the first page of a bucket that has one large value. The rest of the value reads as zeros.
func (f *File) SkipValue(t Tree) { f.skipped = t.root }

// State is the content of the file after one commit. bbolt keeps two: the last, and the one before.
type State struct {
	Commit uint64 // number of the commit
	Root   Tree   // the tree that contains all buckets
	End    ID     // no page from here on is in use
	free   ID     // page with the list of free pages, or noFreelist
}

// ListsFreePages reports whether the state has a list of free pages. Without one, bbolt reads the whole file.
func (s State) ListsFreePages() bool { return s.free != noFreelist }

const (
	magic      = 0xED0CDAED
	version    = 2
	metaBytes  = 64 // the length includes the checksum
	noFreelist = ^ID(0)
)

var (
	// ErrForeign means that a file is not a bbolt file, or one with pages of another size.
	ErrForeign = errors.New("not a file of this program")
	errNoState = fmt.Errorf("the first two pages, which lead to all others, are damaged: %w", storage.ErrDamaged)
)

// States returns the states that can be found, the last one first. The error is ErrForeign if nothing in the
// first two pages looks like bbolt.
func (f *File) States() (states []State, err error) {
	err = ErrForeign
	for id := range ID(2) {
		b := make([]byte, headBytes+metaBytes)
		if _, errRead := f.r.ReadAt(b, int64(id)*Size); errRead != nil && !errors.Is(errRead, io.EOF) {
			return nil, fmt.Errorf("reading page %d: %w", id, errRead)
		}
		m := b[headBytes:]
		if binary.LittleEndian.Uint32(m) != magic {
			continue
		}
		if s, ok := decodeState(m); ok && binary.LittleEndian.Uint64(b) == uint64(id) && b[8] == metaFlag && b[9] == 0 {
			states = append(states, s)
		} else if binary.LittleEndian.Uint32(m[8:]) != Size {
			err = ErrForeign
		} else {
			err = errNoState
		}
	}
	if len(states) == 0 {
		return nil, err
	}
	slices.SortFunc(states, func(a, b State) int { return int(int64(b.Commit - a.Commit)) })
	return states, nil
}

func decodeState(m []byte) (s State, ok bool) {
	word := func(at int) uint64 { return binary.LittleEndian.Uint64(m[at:]) }
	sum := fnv.New64a()
	sum.Write(m[:metaBytes-8])
	s = State{Commit: word(48), Root: Tree{root: ID(word(16))}, End: ID(word(40)), free: ID(word(32))}
	half := binary.LittleEndian.Uint32
	return s, half(m[4:]) == version && half(m[8:]) == Size && sum.Sum64() == word(metaBytes-8)
}

// see marks the pages of a run as read. It returns an error if one of them was read before.
func (f *File) see(first ID, n int) error {
	if f.seen == nil {
		f.seen = make([]uint64, f.count/64+1)
	}
	for id := first; id < first+ID(n); id++ {
		if f.Seen(id) {
			return fmt.Errorf("page %d is used twice: %w", id, storage.ErrDamaged)
		}
	}
	for id := first; id < first+ID(n); id++ {
		f.seen[id/64] |= 1 << (id % 64)
	}
	return nil
}

// Seen reports whether Walk has read a page.
func (f *File) Seen(id ID) bool { return f.seen != nil && f.seen[id/64]&(1<<(id%64)) != 0 }
