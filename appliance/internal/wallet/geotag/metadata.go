package geotag

import (
	"bytes"
	"encoding/binary"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
)

// The tags of Exif that lead to further directories.
const (
	exifTag    = 0x8769
	interopTag = 0xa005
)

const (
	entryBytes     = 12
	maxPrefixBytes = 12 // before the header of Exif, where each format has its own signature
)

// keptTags returns the tags that may stay, with the most bytes that their values have.
func keptTags() map[uint16]int64 {
	return map[uint16]int64{
		0x0112: 4, exifTag: 4, interopTag: 4, // the orientation
		0xa001: 4, 0x0001: 4, 0xa500: 8, 0x013e: 16, 0x013f: 48, // the colour space in two forms, gamma, white point and primaries
		0xb000: 4, 0xb001: 4, 0xb002: 256, // the index of a JPEG's images, which leads to the gain map
	}
}

// tiff copies what may stay of a block of Exif.
type tiff struct {
	block, kept []byte
	order       binary.ByteOrder
	tags        map[uint16]int64 // each is taken once, so directories cannot loop
}

// cleanExif is the cleaner for Exif. What it cannot read does not stay.
func cleanExif(block []byte) []byte {
	kept := make([]byte, len(block))
	for at := 0; at <= maxPrefixBytes && at+8 <= len(block); at++ {
		t := tiff{block[at:], kept[at:], binary.BigEndian, keptTags()}
		if has(block, at, "II*\x00") {
			t.order = binary.LittleEndian
		} else if !has(block, at, "MM\x00*") {
			continue
		}
		copy(kept, block[:at+8])
		t.copyDirectory(int64(t.order.Uint32(t.block[4:])))
		break
	}
	return kept
}

// copyDirectory moves the entries that stay to the front. Their values keep their places.
func (t tiff) copyDirectory(start int64) {
	size := int64(len(t.block))
	if start < 8 || start+2 > size {
		return
	}
	end, count := min(start+2+entryBytes*int64(t.order.Uint16(t.block[start:])), size), int64(0)
	for at := start + 2; at+entryBytes <= end; at += entryBytes {
		entry := t.block[at:][:entryBytes]
		tag, offset := t.order.Uint16(entry), int64(t.order.Uint32(entry[8:]))
		length := unitBytes(t.order.Uint16(entry[2:])) * int64(t.order.Uint32(entry[4:]))
		isOutside := length > 4 && offset+length > size
		if length == 0 || length > t.tags[tag] || isOutside {
			continue
		}
		delete(t.tags, tag)
		copy(t.kept[start+2+entryBytes*count:], entry)
		count++
		if length > 4 {
			copy(t.kept[offset:], t.block[offset:][:length])
		} else if tag == exifTag || tag == interopTag {
			t.copyDirectory(offset)
		}
	}
	t.order.PutUint16(t.kept[start:], uint16(count))
}

// unitBytes returns the size of one value of a type.
func unitBytes(kind uint16) int64 {
	sizes := []int64{1, 1, 1, 2, 4, 8, 1, 1, 2, 4, 8, 4, 8, 4}
	return sizes[min(int(kind), len(sizes)-1)]
}

// What may stay of XMP: the orientation, and how to find and apply the gain map of an HDR photo.
const (
	xmpSpaces   = `hdrgm|HDRGainMap|HDRToneMap|apdi|G?Container`
	xmpProperty = `(?:` + xmpSpaces + `):\w{1,40}|Item:(?:Mime|Semantic|Length|Padding)|tiff:Orientation`
	xmpValue    = `[\w:/.#+-]{0,60}`
)

var (
	// xmpTag has groups for the slash of an end tag, the name, the attributes, and a value that follows.
	xmpTag = lazy.Regexp(`<(/?)([\w:.-]{1,60})([^<>]*)>(` + xmpValue + `)`)
	// keptElement has a group for an element that may have a value.
	keptElement   = lazy.Regexp(`^(?:x:xmpmeta|rdf:(?:RDF|Description|Seq)|(rdf:li|` + xmpProperty + `))$`)
	keptAttribute = lazy.Regexp(`[ \t\r\n](?:xmlns:(?:x|rdf|tiff|Item|` + xmpSpaces + `)|rdf:parseType|` + xmpProperty + `)=["']` + xmpValue + `["']`)
)

// cleanXMP is the cleaner for XMP. Blanks follow what stays.
func cleanXMP(block []byte) []byte {
	var kept []byte
	depth := 0 // within an element that does not stay
	for rest := block; ; {
		match := xmpTag().FindSubmatchIndex(rest)
		if match == nil {
			return append(kept, bytes.Repeat([]byte(" "), len(block)-len(kept))...)
		}
		isEnd, attributes := match[2] < match[3], rest[match[6]:match[7]]
		isEmpty, element := bytes.HasSuffix(attributes, []byte("/")), keptElement().FindSubmatch(rest[match[4]:match[5]])
		switch {
		case depth == 0 && element != nil:
			kept = append(kept, rest[match[0]:match[5]]...)
			kept = append(kept, bytes.Join(keptAttribute().FindAll(attributes, -1), nil)...)
			if isEmpty {
				kept = append(kept, '/')
			}
			kept = append(kept, '>')
			if element[1] != nil && !isEnd && !isEmpty {
				kept = append(kept, rest[match[8]:match[9]]...)
			}
		case isEnd:
			depth--
		case !isEmpty:
			depth++
		}
		rest = rest[match[1]:]
	}
}
