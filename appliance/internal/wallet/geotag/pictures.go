package geotag

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"hash/crc32"
	"slices"
)

// The texts with which the metadata of a JPEG begins, and the type of a video's first box.
const (
	exifSignature     = "Exif\x00"
	xmpSignature      = "http://ns.adobe.com/xap/1.0/\x00"
	extendedSignature = "http://ns.adobe.com/xmp/extension/\x00"
	movieSignature    = "ftyp"
)

const searchBytes = 256 << 10

func (s *scanner) jpeg() {
	s.search(span{0, s.size})
	if !s.reachesPixels() {
		s.IsUnchecked = true
	}
}

// reachesPixels reports whether the segments of a JPEG lead to its first scan.
func (s *scanner) reachesPixels() bool {
	for at := int64(2); ; {
		switch header := s.read(span{at, at + 4}); {
		case !has(header, 0, "\xff"):
			return false
		case header[1] == 0xda:
			return true
		case header[1] == 0xff: // padding
			at++
		default:
			at += 2 + int64(binary.BigEndian.Uint16(header[2:]))
		}
	}
}

// extension is a segment of extended XMP.
type extension struct {
	id     string
	offset int64 // in the whole text
	text   span
}

// search cleans all JPEG segments and videos in a range. It goes by their signatures, because each maker has its own way
// to append further images and the video of a motion photo.
func (s *scanner) search(in span) {
	var extensions []extension
	for start := in.start; start < in.end; start += searchBytes {
		piece := s.read(span{start, min(start+searchBytes+int64(len(extendedSignature)), in.end)})
		if piece == nil {
			break
		}
		for _, i := range indexesOf(piece, exifSignature) {
			if body, ok := s.segmentAt(start + i); ok {
				s.clean(cleanExif, span{body.start + int64(len(exifSignature)) + 1, body.end})
			}
		}
		for _, i := range indexesOf(piece, xmpSignature) {
			if body, ok := s.segmentAt(start + i); ok {
				s.clean(cleanXMP, body)
			}
		}
		for _, i := range indexesOf(piece, extendedSignature) {
			if e, ok := s.extensionAt(start + i); ok {
				extensions = append(extensions, e)
			}
		}
		for _, i := range indexesOf(piece, movieSignature) {
			if at := start + i - 4; at >= in.start && has(s.read(span{at, at + 3}), 0, "\x00\x00\x00") { // that box is short
				s.movie(span{at, in.end}, true)
			}
		}
	}
	s.cleanExtensions(extensions)
}

// indexesOf returns where a text begins within the first searchBytes.
func indexesOf(piece []byte, text string) (indexes []int64) {
	for from := 0; ; from++ {
		i := bytes.Index(piece[from:], []byte(text))
		from += i
		if i < 0 || from >= searchBytes {
			return indexes
		}
		indexes = append(indexes, int64(from))
	}
}

// segmentAt returns the body of an APP1 segment, if one begins at start. Of a file that is cut off, it returns what is left.
func (s *scanner) segmentAt(start int64) (body span, ok bool) {
	header := s.read(span{start - 4, start})
	if !has(header, 0, "\xff\xe1") {
		return span{}, false
	}
	return span{start, min(start-2+int64(binary.BigEndian.Uint16(header[2:])), s.size)}, true
}

func (s *scanner) extensionAt(start int64) (e extension, ok bool) {
	body, ok := s.segmentAt(start)
	if !ok {
		return e, false
	}
	start += int64(len(extendedSignature))
	header := s.read(span{start, start + 40})
	if header == nil {
		return e, false
	}
	return extension{string(header[:32]), int64(binary.BigEndian.Uint32(header[36:])), span{start + 40, body.end}}, true
}

// cleanExtensions joins the segments of each text, because a property may lie in two.
func (s *scanner) cleanExtensions(extensions []extension) {
	slices.SortStableFunc(extensions, func(a, b extension) int { return cmp.Compare(a.offset, b.offset) })
	var ids []string
	texts, lengths := map[string][]span{}, map[string]int64{}
	for _, e := range extensions {
		if texts[e.id] == nil {
			ids = append(ids, e.id)
		}
		if e.offset != lengths[e.id] {
			s.IsUnchecked = true
		}
		texts[e.id] = append(texts[e.id], e.text)
		lengths[e.id] += e.text.end - e.text.start
	}
	for _, id := range ids {
		s.clean(cleanXMP, texts[id]...)
	}
}

func (s *scanner) png() {
	for at := int64(8); ; {
		header := s.read(span{at, at + 8})
		if header == nil || has(header, 4, "IEND") {
			return
		}
		chunk := span{at + 4, at + 12 + int64(binary.BigEndian.Uint32(header))}
		if slices.Contains([]string{"eXIf", "iTXt", "tEXt", "zTXt"}, string(header[4:])) {
			s.clean(cleanChunk, chunk)
		}
		at = chunk.end
	}
}

// cleanChunk is the cleaner for a chunk of PNG, from its type to its checksum.
func cleanChunk(block []byte) (isChecked bool) {
	const xmpKeyword = "XML:com.adobe.xmp\x00"
	chunk, checksum := block[:len(block)-4], block[len(block)-4:]
	before := crc32.ChecksumIEEE(chunk)
	switch {
	case has(chunk, 0, "eXIf"):
		isChecked = cleanExif(chunk[4:])
	case has(chunk, 0, "iTXt"+xmpKeyword+"\x00"), has(chunk, 0, "tEXt"+xmpKeyword):
		isChecked = cleanXMP(chunk[4:])
	default: // compressed XMP, and what ImageMagick makes of Exif
		unreadable := []string{xmpKeyword, "Raw profile type exif", "Raw profile type APP1", "Raw profile type xmp", "exif:GPS"}
		isChecked = !slices.ContainsFunc(unreadable, func(keyword string) bool { return has(chunk, 4, keyword) })
	}
	if after := crc32.ChecksumIEEE(chunk); after != before {
		binary.BigEndian.PutUint32(checksum, after)
	}
	return isChecked
}

func (s *scanner) webp() {
	for at := int64(12); at != s.size; {
		header := s.read(span{at, at + 8})
		if header == nil {
			return
		}
		body := span{at + 8, at + 8 + int64(binary.LittleEndian.Uint32(header[4:]))}
		switch string(header[:4]) {
		case "EXIF":
			s.clean(cleanExif, body)
		case "XMP ":
			s.clean(cleanXMP, body)
		}
		at = body.end + body.end%2
	}
}
