// Package geotag finds the position in a picture or video, and says which bytes to overwrite to remove it. The length,
// the pixels and all other metadata stay.
//
// It changes no file, and knows nothing of messages. The pages have the same rules in localpage/geotag, and this
// package's tests check both.
package geotag

import (
	"bytes"
	"io"
	"slices"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
)

// Limits of the work for one file. A file that reaches one is unchecked.
const (
	maxReads       = 50_000
	maxLoadedBytes = 32 << 20 // of metadata
	maxPatches     = 256
)

// Patch is bytes that replace as many of a file.
type Patch struct {
	Offset int64
	Bytes  []byte
}

// Report is what Scan has found.
type Report struct {
	// Patches remove the positions, if they are applied in their order.
	Patches []Patch
	// IsUnchecked means that the file is a picture or video in which a position may be left. It is damaged, has another
	// format, or has a track that records a route.
	IsUnchecked bool
}

// Scan looks for positions in JPEG, HEIF, AVIF, PNG, WebP, MP4 and MOV. The content decides the format. The name only
// makes a file of no known format unchecked. Each error is from r.
func Scan(r io.ReaderAt, size int64, name string) (Report, error) {
	s := &scanner{file: r, size: size}
	head := make([]byte, 12)
	copy(head, s.read(span{0, min(size, 12)}))
	switch whole := (span{0, size}); {
	case has(head, 0, "\xff\xd8\xff"):
		s.jpeg()
	case has(head, 0, "\x89PNG\r\n\x1a\n"):
		s.png()
	case has(head, 0, "RIFF") && has(head, 8, "WEBP"):
		s.webp()
	case beginsWithBox(head, size):
		s.movie(whole, false)
	case isOtherFormat(head) || mediaName().MatchString(name):
		s.IsUnchecked = true
	}
	return s.Report, s.err
}

var mediaName = lazy.Regexp(`(?i)\.(jpe?g|hei[cf]|avif|png|webp|gif|bmp|tiff?|dng|mp4|m4v|mov|3gp|mkv|webm|avi|mpe?g|m2ts|mts|ogv)$`)

// isOtherFormat reports whether a file begins as a picture or video that Scan cannot check.
func isOtherFormat(head []byte) bool {
	signatures := []string{
		"GIF87a", "GIF89a", "8BPS\x00", "\xff\x0a", "\x00\x00\x00\x0cJXL ", "\x00\x00\x00\x0cjP  ",
		"II*\x00", "MM\x00*", "II+\x00", "MM\x00+", "IIRO\x08", "IIU\x00", "FUJIFILMCCD", // TIFF and the raw formats of cameras
		"\x1aE\xdf\xa3", "FLV\x01", "\x30\x26\xb2\x75", "\x00\x00\x01\xba", // Matroska, Flash, Windows Media and MPEG
	}
	isAVI := has(head, 0, "RIFF") && has(head, 8, "AVI ")
	return isAVI || slices.ContainsFunc(signatures, func(signature string) bool { return has(head, 0, signature) })
}

// Apply overwrites the positions in a piece of the file that begins at offset.
func (r Report) Apply(piece []byte, offset int64) {
	for _, p := range r.Patches {
		start, end := max(p.Offset, offset), min(p.Offset+int64(len(p.Bytes)), offset+int64(len(piece)))
		if start < end {
			copy(piece[start-offset:end-offset], p.Bytes[start-p.Offset:])
		}
	}
}

// Reader returns the content of a file without its positions. file must be at its start.
func (r Report) Reader(file io.Reader) io.Reader { return &reader{report: r, file: file} }

type reader struct {
	report Report
	file   io.Reader
	offset int64
}

func (r *reader) Read(piece []byte) (int, error) {
	n, err := r.file.Read(piece)
	r.report.Apply(piece[:n], r.offset)
	r.offset += int64(n)
	return n, err
}

// span is a range of the file.
type span struct{ start, end int64 }

// scanner reads a file within the limits, and collects the Report. It goes on after damage, to remove what it can.
type scanner struct {
	Report
	file io.ReaderAt
	size int64

	reads       int
	loadedBytes int64
	err         error
}

// read returns a range of the file. If it cannot, the file is unchecked, and the result is nil.
func (s *scanner) read(at span) []byte {
	s.reads++
	if !s.contains(at) || s.reads > maxReads || s.err != nil {
		s.IsUnchecked = true
		return nil
	}
	b := make([]byte, at.end-at.start)
	if n, err := s.file.ReadAt(b, at.start); n < len(b) {
		s.err = err
		return nil
	}
	return b
}

func (s *scanner) contains(at span) bool {
	return 0 <= at.start && at.start <= at.end && at.end <= s.size
}

// load is like read for metadata, which may lie in several ranges. It applies the patches so far.
func (s *scanner) load(ranges ...span) []byte {
	block := []byte{}
	for _, at := range ranges {
		if !s.contains(at) || s.loadedBytes+at.end-at.start > maxLoadedBytes {
			s.IsUnchecked = true
			return nil
		}
		s.loadedBytes += at.end - at.start
		piece := s.read(at)
		if piece == nil {
			return nil
		}
		s.Apply(piece, at.start)
		block = append(block, piece...)
	}
	return block
}

// A cleaner overwrites the positions in a block of metadata, and reports whether it could check all of the block.
type cleaner func(block []byte) bool

// clean loads a block, and adds a patch for each of its ranges that the cleaner changes.
func (s *scanner) clean(c cleaner, ranges ...span) {
	before := s.load(ranges...)
	if before == nil {
		return
	}
	after := bytes.Clone(before)
	if !c(after) {
		s.IsUnchecked = true
	}
	for _, at := range ranges {
		n := at.end - at.start
		s.patch(at.start, before[:n], after[:n])
		before, after = before[n:], after[n:]
	}
}

// patch adds the bytes from the first difference to the last.
func (s *scanner) patch(offset int64, before, after []byte) {
	start, end := 0, len(after)
	for start < end && before[start] == after[start] {
		start++
	}
	for start < end && before[end-1] == after[end-1] {
		end--
	}
	switch {
	case start == end:
	case len(s.Patches) == maxPatches:
		s.IsUnchecked = true
	default:
		s.Patches = append(s.Patches, Patch{offset + int64(start), after[start:end]})
	}
}

// has reports whether b has a text at an offset.
func has(b []byte, offset int, text string) bool {
	return offset <= len(b) && bytes.HasPrefix(b[offset:], []byte(text))
}

func fill(b []byte, value byte) {
	for i := range b {
		b[i] = value
	}
}
