package geotag

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
)

// The tags of Exif that lead to a position.
const (
	xmpTag  = 0x02bc
	exifTag = 0x8769
	gpsTag  = 0x8825
)

const (
	entryBytes     = 12
	maxDirectories = 8
)

// tiff is a block of Exif.
type tiff struct {
	block     []byte
	order     binary.ByteOrder
	room      int64 // for all that is read, because entries that share one value could cause any amount of work
	isDamaged bool
}

// cleanExif is the cleaner for Exif. It empties each GPS directory that has a position.
func cleanExif(block []byte) bool {
	t := tiff{block: bytes.TrimPrefix(block, []byte(exifSignature+"\x00")), order: binary.BigEndian, room: 4 * int64(len(block))}
	if has(t.block, 0, "II") {
		t.order = binary.LittleEndian
	}
	hasHeader := has(t.block, 0, "II*\x00") || has(t.block, 0, "MM\x00*")
	if !hasHeader || len(t.block) < 8 {
		return false
	}
	queue := []uint32{t.order.Uint32(t.block[4:])}
	for i := 0; i < min(len(queue), maxDirectories); i++ {
		for _, offset := range t.cleanDirectory(queue[i]) {
			if offset != 0 && len(queue) <= maxDirectories && !slices.Contains(queue, offset) {
				queue = append(queue, offset)
			}
		}
	}
	return !t.isDamaged && len(queue) <= maxDirectories
}

// cleanDirectory returns the offsets of the directories to which this one leads.
func (t *tiff) cleanDirectory(offset uint32) (next []uint32) {
	entries := t.entriesAt(offset)
	for entry := range slices.Chunk(entries, entryBytes) {
		switch t.order.Uint16(entry) {
		case exifTag:
			next = append(next, t.order.Uint32(entry[8:]))
		case gpsTag:
			t.cleanGPS(t.order.Uint32(entry[8:]))
		case xmpTag:
			if !cleanXMP(t.valueOf(entry)) {
				t.isDamaged = true
			}
		}
	}
	if end := int64(offset) + 2 + int64(len(entries)); entries != nil && end+4 <= int64(len(t.block)) {
		next = append(next, t.order.Uint32(t.block[end:]))
	}
	return next
}

// cleanGPS spares a directory without a position, which many cameras write into each photo.
func (t *tiff) cleanGPS(offset uint32) {
	if offset == 0 {
		return
	}
	positionTags := []uint16{2, 4, 6, 20, 22, 28} // latitude, longitude and altitude; the destination; the area's name
	entries := slices.Collect(slices.Chunk(t.entriesAt(offset), entryBytes))
	if !slices.ContainsFunc(entries, func(entry []byte) bool { return slices.Contains(positionTags, t.order.Uint16(entry)) }) {
		return
	}
	for _, entry := range entries {
		clear(t.valueOf(entry))
		clear(entry)
	}
	clear(t.block[offset:][:2])
}

func (t *tiff) entriesAt(offset uint32) []byte {
	count := t.slice(int64(offset), 2)
	if count == nil {
		return nil
	}
	return t.slice(int64(offset)+2, entryBytes*int64(t.order.Uint16(count)))
}

func (t *tiff) valueOf(entry []byte) []byte {
	unitBytes := int64(1)
	switch t.order.Uint16(entry[2:]) {
	case 3, 8:
		unitBytes = 2
	case 4, 9, 11:
		unitBytes = 4
	case 5, 10, 12:
		unitBytes = 8
	}
	length := unitBytes * int64(t.order.Uint32(entry[4:]))
	if length <= 4 {
		return entry[8:][:length]
	}
	return t.slice(int64(t.order.Uint32(entry[8:])), length)
}

// slice returns a range after the header, or nil.
func (t *tiff) slice(offset, length int64) []byte {
	if offset < 8 || offset+length > int64(len(t.block)) || length > t.room {
		t.isDamaged = true
		return nil
	}
	t.room -= length
	return t.block[offset:][:length]
}

// xmpProperty matches an attribute with its value, or the start of an element. Group 1 or 2 has the name.
var xmpProperty = lazy.Regexp(`(?i)[ \t\r\n](` + xmpName + `)[ \t\r\n]*=[ \t\r\n]*(?:"[^"]*"|'[^']*')|<(` + xmpName + `)[ \t\r\n/>]`)

// xmpName matches exif:GPSLatitude, and the names that drones and apps use.
const xmpName = `[\w.-]{1,40}:(?:gps\w*|\w{0,40}(?:latitude|longt?itude|altitude)|\w{0,40}target(?:lat|lon))`

// cleanXMP is the cleaner for XMP. It replaces the properties of a position with blanks.
func cleanXMP(block []byte) bool {
	for rest := block; ; {
		match := xmpProperty().FindSubmatchIndex(rest)
		if match == nil {
			return !bytes.Contains(block, []byte("<\x00")) // UTF-16
		}
		start, end := match[0], match[1]
		var name []byte
		if match[2] >= 0 {
			name = rest[match[2]:match[3]]
		} else {
			name = rest[match[4]:match[5]]
			end = endOfElement(rest, start, string(name))
		}
		if end < 0 {
			fill(rest[start:], ' ')
			return false
		}
		if !has(name, 0, "xmlns:") && !bytes.HasSuffix(name, []byte(":GPSVersionID")) {
			fill(rest[start:end], ' ')
		}
		rest = rest[end:]
	}
}

// endOfElement returns the offset after the element at start, or -1.
func endOfElement(xml []byte, start int, name string) int {
	after := func(from int, text string) int {
		if from < 0 {
			return -1
		}
		i := bytes.Index(xml[from:], []byte(text))
		if i < 0 {
			return -1
		}
		return from + i + len(text)
	}
	end := after(start, ">")
	if end < 0 || xml[end-2] == '/' {
		return end
	}
	return after(after(end, "</"+name), ">")
}
