package boltfile

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"os"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/pages"
)

// findings is what plain reads of a file show.
type findings struct {
	foreign string // the evidence that the file was written for something else
	damage  string // the evidence that it is not whole
	remains bool   // it has pages that may contain records
	isBolt  bool   // it begins like a bbolt file
}

// format is what all versions of one kind of file have at their top.
type format struct {
	head, headKey string   // a bucket, and a key in it
	others        []string // buckets by which a file with a damaged head is still known
	description   string
}

// formats returns the format that a file should have, and holdmail's other one.
func (u Use) formats() (own, other format) {
	store := format{"holdmail", "secret", []string{"addresses", "hooks", "log", "mail"}, "the database of a relay"}
	journal := format{"holdmail-ledger", "schema", []string{"entries", "log", "requests"}, "the journal of holdmail pull"}
	if u == Journal {
		return journal, store
	}
	return store, journal
}

// examination reads a file without bbolt.
type examination struct {
	ctx    context.Context
	file   *os.File
	size   int64
	failed error // the first read that the disk has refused
}

// examine finds out whose file is at path, and what is wrong at its top. With thorough, it also reads all pages that are in use.
// A read that fails is an error, because nothing follows from a page that is unknown.
func examine(ctx context.Context, path string, use Use, thorough bool) (findings, error) {
	file, err := os.Open(path)
	if err != nil {
		return findings{}, err
	}
	defer file.Close()
	st, err := file.Stat()
	if err != nil {
		return findings{}, err
	}
	if st.Size() == 0 {
		return findings{damage: "the file is empty"}, nil
	}
	e := &examination{ctx: ctx, file: file, size: st.Size()}
	found := e.run(use, thorough)
	return found, cmp.Or(context.Cause(ctx), e.failed)
}

// ReadAt implements io.ReaderAt, and records an error of the disk.
func (e *examination) ReadAt(b []byte, at int64) (int, error) {
	n, err := e.file.ReadAt(b, at)
	if err != nil && !errors.Is(err, io.EOF) && e.failed == nil {
		e.failed = fmt.Errorf("%w: %w", err, storage.ErrDamaged)
	}
	return n, err
}

// pages returns the file with no page marked as read.
func (e *examination) pages() *pages.File { return pages.Open(e, e.size) }

func (e *examination) run(use Use, thorough bool) (found findings) {
	own, other := use.formats()
	states, err := e.pages().States()
	if err == nil && e.hasHead(states[0].Root, own) {
		if err = e.pages().Complete(states[0]); err == nil && thorough {
			err = e.verify(states[0])
		}
		if err != nil {
			found.damage = withoutVerdict(err)
		}
		found.remains = true
		return found
	}
	// In a copy that was made between commits, the first pages may lead to any other page. So only a file without any
	// trace of the format can be foreign.
	traces := e.scan(own, other)
	switch {
	case traces.own:
	case traces.other:
		found.foreign = "this file belongs to another program: it is " + other.description + ", not " + own.description
	case err != nil:
		found.foreign = e.otherFormat()
	default:
		found.foreign = e.otherBuckets(states[0], own)
	}
	found.remains, found.isBolt = traces.own || traces.records, len(states) > 0
	found.damage = e.topDamage(states, found.remains)
	return found
}

func (e *examination) verify(s pages.State) error {
	return e.pages().Verify(e.ctx, s, func(err error) error { return err })
}

func (e *examination) hasHead(root pages.Tree, f format) bool {
	head, _, _, _ := e.pages().Find(root, []byte(f.head)) // what cannot be read is missing
	return e.isHead(head, f)
}

func (e *examination) isHead(candidate pages.Element, f format) bool {
	if candidate.Bucket == nil || string(candidate.Key) != f.head {
		return false
	}
	_, ok, _, _ := e.pages().Find(*candidate.Bucket, []byte(f.headKey)) // what cannot be read is missing
	return ok
}

// traces is what the pages of a file contain, whether they are in use or not.
type traces struct {
	own, other bool // the head of that format
	records    bool // any value
}

func (e *examination) scan(own, other format) (t traces) {
	errEnough := errors.New("the rest of the file does not matter")
	_ = e.pages().Scan(e.ctx, func(_ pages.ID, all []pages.Element) error { // examine returns the end of ctx
		for _, element := range all {
			t.own = t.own || e.isHead(element, own)
			t.other = t.other || e.isHead(element, other)
			t.records = t.records || element.Bucket == nil
		}
		if t.own || e.failed != nil {
			return errEnough
		}
		return nil
	})
	return t
}

// topDamage says why the first pages do not lead to the head.
func (e *examination) topDamage(states []pages.State, remains bool) string {
	switch {
	case e.size < 2*pages.Size:
		return fmt.Sprintf("the file is truncated: it has %d bytes", e.size)
	case len(states) == 0 && !remains:
		return "none of its pages can be read, and nothing shows what wrote it"
	case len(states) == 0:
		return "the first two pages, which lead to all others, cannot be read"
	}
	if err := e.pages().Complete(states[0]); err != nil {
		return withoutVerdict(err)
	}
	if !remains {
		return "no page behind the first two has any content"
	}
	return "the first two pages do not fit the others, as in a copy that was made while the file was in use"
}

// otherBuckets returns the evidence that a bbolt file is another program's, or "". The file must be whole, and have
// only buckets at its top, as bbolt demands.
func (e *examination) otherBuckets(last pages.State, own format) string {
	var names []string
	err := e.pages().Walk(e.ctx, last.Root, pages.Visitor{
		Element: func(element pages.Element) error {
			if element.Bucket == nil {
				return storage.ErrDamaged
			}
			names = append(names, string(element.Key))
			return nil
		},
		Damaged: func(_, _ []byte, err error) error { return err },
	})
	lacksOne := slices.ContainsFunc(own.others, func(name string) bool { return !slices.Contains(names, name) })
	if err != nil || !lacksOne || slices.Contains(names, own.head) || e.verify(last) != nil {
		return ""
	}
	if len(names) == 0 {
		return "this bbolt file belongs to another program: it is whole, and has no bucket"
	}
	return fmt.Sprintf("this bbolt file belongs to another program: it is whole, and has the bucket %.40q instead of %q", names[0], own.head)
}

// otherFormat returns the evidence that a file without bbolt's first pages is another program's, or "".
func (e *examination) otherFormat() string {
	start := make([]byte, pages.Size)
	n, _ := e.ReadAt(start, 0) // examine returns an error of the disk
	if size := pageSize(start); size != 0 && size != pages.Size {
		return fmt.Sprintf("this bbolt file belongs to another program: its pages have %d bytes instead of %d", size, pages.Size)
	}
	if name := formatOf(start[:n]); name != "" {
		return "this file belongs to another program: it is " + name + ", not a bbolt file"
	}
	return ""
}

// pageSize returns the size of pages that the first page of a bbolt file names, or 0 if its checksum is wrong.
func pageSize(page []byte) uint32 {
	meta := page[16:80]
	sum := fnv.New64a()
	sum.Write(meta[:56])
	if sum.Sum64() != binary.LittleEndian.Uint64(meta[56:]) {
		return 0
	}
	return binary.LittleEndian.Uint32(meta[8:])
}

// formatOf names the format of a file by its start, or returns "".
func formatOf(start []byte) string {
	for _, known := range []struct {
		at          int
		magic, name string
	}{
		{0, "SQLite format 3\x00", "an SQLite database"},
		{0, "REDIS0", "a dump of Redis"},
		{0, "age-encryption.org/", "encrypted with age, like a whole backup for holdmail restore"},
		{257, "ustar", "a tar archive, like a whole backup for holdmail restore"},
		{0, "\x1f\x8b\x08", "compressed with gzip"},
		{0, "\x28\xb5\x2f\xfd", "compressed with zstd"},
		{0, "\xfd7zXZ\x00", "compressed with xz"},
		{0, "PK\x03\x04", "a zip archive"},
		{0, "\x7fELF", "a program"},
	} {
		if bytes.HasPrefix(start[min(known.at, len(start)):], []byte(known.magic)) {
			return known.name
		}
	}
	if isText(string(start)) {
		return "text"
	}
	return ""
}

// isText reports whether the start of a file is UTF-8 without control characters. Its last character may be cut.
func isText(start string) bool {
	wrong := strings.IndexFunc(start, func(r rune) bool { return r == utf8.RuneError || unicode.IsControl(r) && !unicode.IsSpace(r) })
	return wrong < 0 || wrong > pages.Size-utf8.UTFMax
}
