package geotag

import (
	"bytes"
	"encoding/binary"
	"slices"
)

const (
	xmpUUID  = "\xbe\x7a\xcf\xcb\x97\xa9\x42\xe8\x9c\x71\x99\x94\x91\xe3\xaf\xac"
	maxDepth = 8
)

// box is the unit of MP4, MOV and HEIF, which QuickTime calls an atom.
type box struct {
	kind  string
	start int64
	body  span
}

// beginsWithBox reports whether a file begins as MP4, MOV or HEIF. An old MOV has no ftyp.
func beginsWithBox(head []byte, size int64) bool {
	isKnown := slices.Contains([]string{movieSignature, "moov", "mdat", "wide", "free", "skip", "pnot"}, string(head[4:8]))
	return isKnown && int64(binary.BigEndian.Uint32(head)) <= size
}

// boxes returns the boxes in a range, up to any damage, and whether they fill it. QuickTime may end a list with four zeros.
func (s *scanner) boxes(in span) (list []box, isWhole bool) {
	for at := in.start; at+8 <= in.end; {
		header := s.read(span{at, min(at+16, in.end)})
		if header == nil {
			return list, false
		}
		length, headerBytes := uint64(binary.BigEndian.Uint32(header)), int64(8)
		if length == 0 {
			length = uint64(in.end - at)
		} else if length == 1 && len(header) == 16 {
			length, headerBytes = binary.BigEndian.Uint64(header[8:]), 16
		}
		if length < uint64(headerBytes) {
			return list, false
		}
		end := at + int64(min(length, uint64(in.end-at)))
		list = append(list, box{string(header[4:8]), at, span{at + headerBytes, end}})
		if length > uint64(in.end-at) {
			return list, false
		}
		at = end
	}
	return list, true
}

// children is like boxes for a range that must be whole.
func (s *scanner) children(in span) []box {
	list, isWhole := s.boxes(in)
	if !isWhole {
		s.IsUnchecked = true
	}
	return list
}

// movie cleans an MP4, MOV or HEIF. If it is embedded, other bytes may follow it, and a search covers its range already.
func (s *scanner) movie(in span, isEmbedded bool) {
	list, isWhole := s.boxes(in)
	hasIndex := slices.ContainsFunc(list, func(b box) bool { return b.kind == "moov" || b.kind == "meta" })
	isCanonRaw := has(s.read(span{in.start, min(in.start+12, in.end)}), 8, "crx ")
	hasTrailer := !isWhole && !isEmbedded
	if !hasIndex || isCanonRaw || hasTrailer {
		s.IsUnchecked = true
	}
	movie{s, in.start, isEmbedded}.cleanBoxes(list, "", 0)
}

// movie is a file of boxes that begins at start.
type movie struct {
	*scanner
	start      int64
	isEmbedded bool
}

func (m movie) cleanBoxes(list []box, parent string, depth int) {
	if depth > maxDepth {
		m.IsUnchecked = true
		return
	}
	for _, b := range list {
		switch b.kind {
		case "moov", "trak", "mdia", "minf", "stbl", "udta", "ilst":
			m.cleanBoxes(m.children(b.body), b.kind, depth+1)
		case "meta":
			m.cleanBoxes(m.cleanMeta(b.body), b.kind, depth+1)
		case "\xa9xyz", "loci":
			m.clean(blankWith(0), b.body)
			m.clean(rename, span{b.start + 4, b.start + 8})
		case "XMP_":
			m.clean(cleanXMP, b.body)
		case "stsd":
			m.clean(hasNoRoute, b.body)
		case "cmov", "gps ", "GPMF", "NCDT": // a compressed index; the data of dashcams, GoPro and Nikon
			m.IsUnchecked = true
		default:
			m.cleanOther(b, parent)
		}
	}
}

// cleanOther looks into the boxes in which makers keep thumbnails, covers and the video of a motion photo.
func (m movie) cleanOther(b box, parent string) {
	mayEmbed := parent == "udta" || parent == "ilst" || slices.Contains([]string{"uuid", "mpvd", "sefd"}, b.kind)
	if b.kind == "uuid" && has(m.read(span{b.body.start, min(b.body.start+16, b.body.end)}), 0, xmpUUID) {
		m.clean(cleanXMP, span{b.body.start + 16, b.body.end})
	} else if mayEmbed && !m.isEmbedded {
		m.search(b.body)
	}
}

func blankWith(value byte) cleaner {
	return func(block []byte) bool {
		fill(block, value)
		return true
	}
}

// rename is the cleaner for the type of a box. Players skip the new one.
func rename(kind []byte) bool {
	copy(kind, "free")
	return true
}

// hasNoRoute is the cleaner for the formats of a track. Those of action cameras and drones may have a position for each frame.
func hasNoRoute(formats []byte) bool {
	routes := []string{"gpmd", "camm", "djmd", "rtmd", "quicktime.location"}
	return !slices.ContainsFunc(routes, func(format string) bool { return bytes.Contains(formats, []byte(format)) })
}

// cleanMeta cleans Apple's keys and the items of HEIF, and returns the children of the box.
func (m movie) cleanMeta(body span) []box {
	if has(m.read(span{body.start, min(body.start+4, body.end)}), 0, "\x00\x00\x00\x00") { // QuickTime has no version here
		body.start += 4
	}
	list := m.children(body)
	bodies := map[string]span{}
	for _, b := range list {
		bodies[b.kind] = b.body
	}
	if keys, ok := bodies["keys"]; ok {
		m.cleanKeys(keys, bodies["ilst"])
	}
	if infos, ok := bodies["iinf"]; ok {
		m.cleanItems(m.cleanersOf(infos), bodies["iloc"], bodies["idat"])
	}
	return list
}

// cleanKeys blanks each key of a location, and its values. Both keep their places, because a value's type is its key's number.
func (m movie) cleanKeys(keys, values span) {
	isLocation := map[uint32]bool{}
	for i, key := range m.children(span{keys.start + 8, keys.end}) {
		name := bytes.ToLower(m.load(key.body))
		if has(name, 0, "location") || bytes.Contains(name, []byte(".location")) {
			isLocation[uint32(i+1)] = true
			m.clean(blankWith('_'), key.body)
		}
	}
	for _, item := range m.children(values) {
		if !isLocation[binary.BigEndian.Uint32([]byte(item.kind))] {
			continue
		}
		for _, value := range m.children(item.body) {
			m.clean(blankWith(0), span{value.body.start + 8, value.body.end}) // after its type and its language
		}
	}
}

// cleanersOf returns the cleaner for each item of HEIF that is metadata, by its id.
func (m movie) cleanersOf(infos span) map[int64]cleaner {
	cleaners, countBytes := map[int64]cleaner{}, int64(4)
	if has(m.read(span{infos.start, infos.start + 1}), 0, "\x00") {
		countBytes = 2
	}
	for _, info := range m.children(span{infos.start + 4 + countBytes, infos.end}) {
		f, idBytes := fields{rest: m.load(info.body)}, int64(2)
		version := f.next(4) >> 24
		if version > 2 {
			idBytes = 4
		}
		id := f.next(idBytes)
		f.next(2) // the protection
		switch {
		case f.isShort, version < 2, has(f.rest, 0, "jpeg"):
			m.IsUnchecked = true
		case has(f.rest, 0, "Exif"):
			cleaners[id] = cleanExifItem
		case has(f.rest, 0, "mime") && bytes.Contains(f.rest, []byte("rdf+xml")):
			cleaners[id] = cleanXMPItem
		}
	}
	return cleaners
}

// cleanExifItem is the cleaner for Exif that follows its own offset.
func cleanExifItem(block []byte) bool {
	f := fields{rest: block}
	offset := f.next(4)
	return offset <= int64(len(f.rest)) && cleanExif(f.rest[offset:])
}

// cleanXMPItem is the cleaner for XMP that may be compressed.
func cleanXMPItem(block []byte) bool {
	return bytes.Contains(block, []byte("xmlns")) && cleanXMP(block)
}

// cleanItems follows the box iloc to the items that have a cleaner (ISO 14496-12, 8.11.3).
func (m movie) cleanItems(cleaners map[int64]cleaner, locations, inline span) {
	f, idBytes := fields{rest: m.load(locations)}, int64(2)
	version, sizes := f.next(4)>>24, f.next(2)
	offsetBytes, lengthBytes, baseBytes, indexBytes, methodBytes := sizes>>12, sizes>>8&15, sizes>>4&15, sizes&15, int64(2)
	if version == 0 {
		indexBytes, methodBytes = 0, 0
	} else if version == 2 {
		idBytes = 4
	}
	for count := f.next(idBytes); count > 0 && lengthBytes > 0 && !f.isShort; count-- {
		id, method, otherFile, base := f.next(idBytes), f.next(methodBytes)&15, f.next(2), f.next(baseBytes)
		origin := m.start
		if method == 1 {
			origin = inline.start
		}
		var ranges []span
		for extents := f.next(2); extents > 0 && !f.isShort; extents-- {
			f.next(indexBytes)
			start := origin + base + f.next(offsetBytes)
			ranges = append(ranges, span{start, start + f.next(lengthBytes)})
		}
		if c := cleaners[id]; c != nil && method <= 1 && otherFile == 0 && !f.isShort {
			m.clean(c, ranges...)
			delete(cleaners, id)
		}
	}
	if len(cleaners) > 0 {
		m.IsUnchecked = true
	}
}

// fields reads big-endian numbers.
type fields struct {
	rest    []byte
	isShort bool
}

// next returns a number of any length. A huge one is cut down to one that is still beyond any file.
func (f *fields) next(length int64) (n int64) {
	if length > int64(len(f.rest)) {
		f.rest, f.isShort = nil, true
		return 0
	}
	for _, b := range f.rest[:length] {
		n = min(n<<8|int64(b), 1<<48)
	}
	f.rest = f.rest[length:]
	return n
}
