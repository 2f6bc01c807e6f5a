package geotag

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
)

const (
	jpegSignature = "\xff\xd8\xff"
	xmpSignature  = "http://ns.adobe.com/xap/1.0/\x00"
	isoSignature  = "urn:iso:std:iso:ts:21496:-1\x00" // of a gain map
)

// The chunks that may stay.
const (
	pngChunks  = "IHDR,PLTE,IDAT,IEND,tRNS,bKGD,pHYs,sBIT,gAMA,cHRM,sRGB,iCCP,cICP,mDCV,cLLI,acTL,fcTL,fdAT,CgBI"
	webpChunks = "VP8 ,VP8L,VP8X,ALPH,ANIM,ICCP"
)

var gainMapSign = lazy.Regexp(`hdrgm:|HDRGainMap|ts:21496`)

// jpeg keeps the first image, and a gain map that follows it. Previews, the video of a motion photo and trailers go.
func (s *scanner) jpeg() {
	end := s.image(0)
	if next := s.peek(end, 4096); has(next, 0, jpegSignature) && gainMapSign().Match(next) {
		end = s.image(end)
	}
	s.blank(span{end, s.size})
}

// image cleans the JPEG at start, and returns its end. A damaged one ends with the file.
func (s *scanner) image(start int64) int64 {
	for at := start + 2; ; {
		header := s.peek(at, 4+int64(len(xmpSignature)))
		switch {
		case has(header, 0, "\xff\xd9"):
			return at + 2
		case has(header, 0, "\xff\xff"): // padding
			at++
			continue
		case !s.need(beginsSegment(header)):
			return s.size
		}
		body := span{at + 4, min(at+2+int64(binary.BigEndian.Uint16(header[2:])), s.size)}
		if header[1] >= 0xe0 { // the others are for the decoder
			s.cleanSegment(header[1], header[4:], body)
		}
		at = body.end
		if header[1] == 0xda {
			at = s.find(span{at, s.size}, indexOfMarker)
		}
	}
}

// beginsSegment reports whether a header has a marker that a length follows.
func beginsSegment(header []byte) bool {
	return len(header) >= 4 && header[0] == 0xff && header[1] >= 0xc0 && (header[1] < 0xd0 || header[1] > 0xd9)
}

// indexOfMarker returns where the pixels of a scan end, or -1.
func indexOfMarker(piece []byte) int {
	for at := 0; ; at++ {
		i := bytes.IndexByte(piece[at:], 0xff)
		at += i
		if i < 0 || at+1 == len(piece) {
			return -1
		}
		if next := piece[at+1]; next != 0 && next != 0xff && next&0xf8 != 0xd0 { // 0xd0 to 0xd7 restart the decoder
			return at
		}
	}
}

// cleanSegment cleans a comment, or an application's segment that begins with head.
func (s *scanner) cleanSegment(marker byte, head []byte, body span) {
	is := func(m byte, signature string) bool { return marker == m && has(head, 0, signature) }
	switch {
	case is(0xe0, "JFIF\x00"), is(0xee, "Adobe"): // they have the colour model, and then any thumbnail
		s.blank(body.from(12))
	case is(0xe1, "Exif\x00"), is(0xe2, "MPF\x00"):
		s.clean(cleanExif, body)
	case is(0xe1, xmpSignature):
		s.clean(cleanXMP, body.from(int64(len(xmpSignature))))
	case !is(0xe2, "ICC_PROFILE\x00") && !is(0xe2, isoSignature):
		s.blank(body)
	}
}

func (s *scanner) png() {
	for at := int64(8); ; {
		header := s.read(span{at, at + 8})
		if header == nil {
			return
		}
		chunk := span{at + 4, at + 12 + int64(binary.BigEndian.Uint32(header))}
		if !isOneOf(string(header[4:]), pngChunks) {
			s.clean(cleanChunk, chunk)
		} else if has(header, 4, "IEND") {
			s.blank(span{at + 12, s.size})
			return
		}
		at = chunk.end
	}
}

// cleanChunk is the cleaner for a chunk of PNG, from its type to its checksum. Decoders skip the type frEe.
func cleanChunk(block []byte) []byte {
	body := block[4 : len(block)-4]
	chunk := append([]byte("frEe"), make([]byte, len(body))...)
	if has(block, 0, "eXIf") {
		chunk = append([]byte("eXIf"), cleanExif(body)...)
	}
	return binary.BigEndian.AppendUint32(chunk, crc32.ChecksumIEEE(chunk))
}

func (s *scanner) webp(head []byte) {
	at, end := int64(12), 8+int64(binary.LittleEndian.Uint32(head[4:]))
	for at < end {
		header := s.read(span{at, at + 8})
		if header == nil {
			return
		}
		body := span{at + 8, at + 8 + int64(binary.LittleEndian.Uint32(header[4:]))}
		switch kind := string(header[:4]); {
		case kind == "ANMF": // the chunks of a frame follow its place and time
			body = body.first(16)
		case kind == "EXIF":
			s.clean(cleanExif, body)
		case kind == "XMP ":
			s.clean(cleanXMP, body)
		case !isOneOf(kind, webpChunks):
			s.patch(at, []byte("JUNK"))
			s.blank(body)
		}
		at = body.end + body.end%2
	}
	if s.need(12 < at && at <= min(end, s.size)+1) { // some writers leave out the last padding
		s.blank(span{at, s.size})
	}
}
