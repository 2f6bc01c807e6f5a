// Package geotag says which bytes of a picture or video to overwrite, so that only its picture, sound, orientation and
// colour stay. It lists what may stay, because a position or a name can be anywhere else. The length stays too.
//
// It changes no file, decodes no frame, and knows nothing of messages. The pages have the same rules in localpage/geotag,
// except that they keep the time of capture. This package's tests check both.
package geotag

import (
	"bytes"
	"io"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
)

// Limits of the work for one file. A file that reaches one is unclean.
const (
	maxReadBytes   = 1 << 30
	minReadBytes   = 16 << 10 // a shorter read counts as this much
	maxLoadedBytes = 64 << 20 // of metadata
	maxPatches     = 1000
)

const searchBytes = 256 << 10

// Patch is bytes that replace as many of a file.
type Patch struct {
	Offset int64
	Bytes  []byte
}

// Report is what Scan has found.
type Report struct {
	// Patches remove the metadata, if they are applied in their order.
	Patches []Patch
	// IsUnclean means that metadata may be left after the patches. The file is an XMP sidecar, or a picture or video that
	// is damaged, has another format, or has a track of other data.
	IsUnclean bool
}

// Scan looks for the metadata of JPEG, HEIF, AVIF, PNG, WebP, MP4 and MOV. The content decides the format. The name only
// makes a file of no known format unclean. Each error is from r.
func Scan(r io.ReaderAt, size int64, name string) (Report, error) {
	s := &scanner{file: r, size: size}
	switch head := s.peek(0, 1024); {
	case has(head, 0, jpegSignature):
		s.jpeg()
	case has(head, 0, "\x89PNG\r\n\x1a\n"):
		s.png()
	case has(head, 0, "RIFF") && has(head, 8, "WEBP"):
		s.webp(head)
	case isOtherFormat(head):
		s.IsUnclean = true
	case beginsWithBox(head, size):
		s.movie()
	case size > 0 && mediaName().MatchString(name):
		s.IsUnclean = true
	}
	return s.Report, s.err
}

var mediaName = lazy.Regexp(`(?i)\.(jpe?g|jxl|hei[cf]|avif|png|webp|gif|bmp|svgz?|tiff?|dng|crw|x3f|mp4|m4v|mov|3gp|mkv|webm|avi|mpe?g|mxf|ogv|xmp)$`)

// isOtherFormat reports whether a file begins as a picture, video or sidecar that Scan cannot clean.
func isOtherFormat(head []byte) bool {
	signatures := []string{
		"GIF87a", "GIF89a", "8BPS\x00", "\x00\x00\x00\x0cJXL ", "\x00\x00\x00\x0cjP  ", "<?xpacket", "<x:xmpmeta",
		"II*\x00", "MM\x00*", "II+\x00", "MM\x00+", "IIRO\x08", "IIU\x00", "FUJIFILMCCD", // TIFF and the raw formats of cameras
		"\x1aE\xdf\xa3", "FLV\x01", "\x30\x26\xb2\x75", "\x00\x00\x01\xba", // Matroska, Flash, Windows Media and MPEG
	}
	hasPackets := func(start, length int) bool { // of an MPEG transport stream, whose names TypeScript has too
		return has(head, start, "G@") && has(head, start+length, "G") && has(head, start+2*length, "G")
	}
	isAVI, isCanonRaw := has(head, 0, "RIFF") && has(head, 8, "AVI "), has(head, 4, "ftypcrx ")
	return isAVI || isCanonRaw || hasPackets(0, 188) || hasPackets(4, 192) ||
		slices.ContainsFunc(signatures, func(signature string) bool { return has(head, 0, signature) })
}

// Apply overwrites the metadata in a piece of the file that begins at offset.
func (r Report) Apply(piece []byte, offset int64) {
	for _, p := range r.Patches {
		start, end := max(p.Offset, offset), min(p.Offset+int64(len(p.Bytes)), offset+int64(len(piece)))
		if start < end {
			copy(piece[start-offset:end-offset], p.Bytes[start-p.Offset:])
		}
	}
}

// Reader returns the content of a file without its metadata. file must be at its start.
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

// from returns the range without its first n bytes. It may be empty.
func (at span) from(n int64) span { return span{min(at.start+n, at.end), at.end} }

// first returns at most the first n bytes of the range.
func (at span) first(n int64) span { return span{at.start, min(at.start+n, at.end)} }

// scanner reads a file within the limits, and collects the Report. It goes on after damage, to remove what it can.
type scanner struct {
	Report
	file io.ReaderAt
	size int64

	readBytes, loadedBytes int64
	err                    error
}

// need makes the file unclean unless a condition holds, and returns the condition.
func (s *scanner) need(holds bool) bool {
	s.IsUnclean = s.IsUnclean || !holds
	return holds
}

func (s *scanner) contains(at span) bool {
	return 0 <= at.start && at.start <= at.end && at.end <= s.size
}

// mayLoad counts a range of metadata, and reports whether it is within the file and the limit.
func (s *scanner) mayLoad(at span) bool {
	s.loadedBytes += max(at.end-at.start, 0)
	return s.need(s.contains(at) && s.loadedBytes <= maxLoadedBytes)
}

// read returns a range of the file. If it cannot, the file is unclean, and the result is nil.
func (s *scanner) read(at span) []byte {
	s.readBytes += max(at.end-at.start, minReadBytes)
	if !s.need(s.contains(at) && s.readBytes <= maxReadBytes && s.err == nil) {
		return nil
	}
	b := make([]byte, at.end-at.start)
	if n, err := s.file.ReadAt(b, at.start); n < len(b) {
		s.err = err
		return nil
	}
	return b
}

// peek is like read, but stops at the end of the file.
func (s *scanner) peek(start, length int64) []byte {
	return s.read(span{0, s.size}.from(start).first(length))
}

// find returns the offset of the first match in a range, or the end of the range. A match has at most three bytes.
func (s *scanner) find(in span, index func(piece []byte) int) int64 {
	for ; in.start < in.end; in = in.from(searchBytes) {
		piece := s.read(in.first(searchBytes + 2))
		if piece == nil {
			break
		}
		if i := index(piece); i >= 0 {
			return in.start + int64(i)
		}
	}
	return in.end
}

// load is like read for metadata, which may lie in several ranges.
func (s *scanner) load(ranges ...span) []byte {
	var pieces [][]byte
	for _, at := range ranges {
		if !s.mayLoad(at) {
			return nil
		}
		piece := s.read(at)
		if piece == nil {
			return nil
		}
		pieces = append(pieces, piece)
	}
	return slices.Concat(pieces...)
}

// A cleaner returns what may stay of a block of metadata, with the same length.
type cleaner func(block []byte) []byte

// clean loads a block, and adds a patch for each of its ranges if the cleaner changes it.
func (s *scanner) clean(c cleaner, ranges ...span) {
	before := s.load(ranges...)
	if len(before) == 0 {
		return
	}
	after := c(before)
	if bytes.Equal(before, after) {
		return
	}
	for _, at := range ranges {
		s.patch(at.start, after[:at.end-at.start])
		after = after[at.end-at.start:]
	}
}

// blank overwrites a range with zeros.
func (s *scanner) blank(at span) {
	if at.start < at.end && s.mayLoad(at) {
		s.patch(at.start, make([]byte, at.end-at.start))
	}
}

func (s *scanner) patch(offset int64, b []byte) {
	if len(b) > 0 && s.need(len(s.Patches) < maxPatches) {
		s.Patches = append(s.Patches, Patch{offset, b})
	}
}

// has reports whether b has a text at an offset.
func has(b []byte, offset int, text string) bool {
	return offset <= len(b) && bytes.HasPrefix(b[offset:], []byte(text))
}

// isOneOf reports whether a list with commas has a type of box or chunk.
func isOneOf(kind, list string) bool { return slices.Contains(strings.Split(list, ","), kind) }
