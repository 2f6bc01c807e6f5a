package geotag

import (
	"encoding/binary"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"strings"
)

// vector is a file, and what must become of it in Go and in the pages.
type vector struct {
	name        string
	file, want  string
	isUnchecked bool
}

// maker builds files with a position, or as they are once it is removed.
type maker struct{ isLocated bool }

// secret returns a text that tells the position, or as many of the filler.
func (m maker) secret(text, filler string) string {
	if m.isLocated {
		return text
	}
	return strings.Repeat(filler, len(text))[:len(text)]
}

func u16(n int) string { return string(binary.BigEndian.AppendUint16(nil, uint16(n))) }
func u32(n int) string { return string(binary.BigEndian.AppendUint32(nil, uint32(n))) }
func l32(n int) string { return string(binary.LittleEndian.AppendUint32(nil, uint32(n))) }

func entryOf(tag, kind, count, value int) string {
	return u16(tag) + u16(kind) + u32(count) + u32(value)
}

const (
	degrees = "\x00\x00\x00\x34\x00\x00\x00\x01\x00\x00\x00\x1f\x00\x00\x00\x01\x00\x01\xe2\x40\x00\x00\x27\x10"
	iso6709 = "+52.5200+013.4050/"
	pixels  = "\xff\xda\x00\x02pixels\xff\xd9"
)

// exif has the orientation, and a GPS directory with a value in its entry and one outside.
func (m maker) exif() string {
	return "MM\x00*" + u32(8) + u16(2) + entryOf(0x112, 3, 1, 6<<16) + entryOf(gpsTag, 4, 1, 38) + u32(0) +
		m.secret(u16(2)+entryOf(1, 2, 2, 'N'<<24)+entryOf(2, 5, 3, 68)+u32(0)+degrees, "\x00") + "the maker's note"
}

func (m maker) littleEndianExif() string {
	return "II*\x00" + l32(8) + "\x01\x00\x25\x88\x04\x00" + l32(1) + l32(26) + l32(0) +
		m.secret("\x01\x00\x04\x00\x05\x00"+l32(3)+l32(44)+l32(0)+degrees, "\x00")
}

func (m maker) xmp() string {
	return `<rdf:Description xmlns:gps="urn:gps" tiff:Orientation="6" exif:GPSVersionID="2.2"` +
		m.secret("\n"+`exif:GPSLatitude="52,31.2N" drone-dji:GpsLongtitude = '13.4' drone-dji:AbsoluteAltitude="+34"`, " ") + `>` +
		m.secret(`<exif:GPSLongitude>13,24.3E</exif:GPSLongitude ><e:GPSAltitude rdf:value="34"/><e:GPSAreaInformation><rdf:li>Berlin</rdf:li></e:GPSAreaInformation>`, " ") +
		`<dc:title>on exif:GPSLatitude, in Köln</dc:title></rdf:Description>`
}

func segment(body string) string { return "\xff\xe1" + u16(len(body)+2) + body }
func jpegOf(segments ...string) string {
	return "\xff\xd8" + strings.Join(segments, "") + pixels
}
func exifSegment(exif string) string { return segment("Exif\x00\x00" + exif) }
func (m maker) jpeg() string         { return jpegOf(exifSegment(m.exif())) }

func extended(text string, start, end int) string {
	return segment(extendedSignature + strings.Repeat("A", 32) + u32(len(text)) + u32(start) + text[start:end])
}

func boxOf(kind string, children ...string) string {
	body := strings.Join(children, "")
	return u32(8+len(body)) + kind + body
}

const (
	version0 = "\x00\x00\x00\x00"
	ftyp     = "\x00\x00\x00\x10ftypisom\x00\x00\x00\x00"
	mdat     = "\x00\x00\x00\x1amdat" + iso6709 // frames stay, whatever they look like
)

func (m maker) location(kind string) string {
	if !m.isLocated {
		kind = "free"
	}
	return boxOf(kind, m.secret(u16(len(iso6709))+"\x15\xc7"+iso6709, "\x00"))
}

func (m maker) moov() string {
	return boxOf("moov", boxOf("trak", boxOf("tkhd", "rotation")), boxOf("udta", m.location("\xa9xyz"), boxOf("\xa9mak", "maker"), u32(0)))
}

func (m maker) keysAndValues() string {
	value := func(key int, text string) string { return boxOf(u32(key), boxOf("data", u32(1), u32(0), text)) }
	return boxOf("hdlr", "mdta") +
		boxOf("keys", version0, u32(2), boxOf("mdta", "com.apple.quicktime.make"), boxOf("mdta", m.secret("com.apple.quicktime.location.ISO6709", "_"))) +
		boxOf("ilst", value(1, "Apple"), value(2, m.secret(iso6709, "\x00")))
}

func infe(id int, rest string) string {
	return boxOf("infe", "\x02\x00\x00\x00", u16(id), u16(0), rest)
}

// heif has its Exif in two extents of mdat, and its XMP within the box meta.
func (m maker) heif() string {
	exif, xmp, start := u32(6)+"Exif\x00\x00"+m.exif(), m.xmp(), len(ftyp)+8
	return ftyp + boxOf("mdat", exif[:90], "pixels", exif[90:]) + boxOf("meta", version0,
		boxOf("iinf", version0, u16(3), infe(1, "hvc1\x00"), infe(2, "Exif\x00"), infe(3, "mime\x00application/rdf+xml\x00")),
		boxOf("iloc", "\x01\x00\x00\x00\x44\x40", u16(3),
			u16(1), u16(0), u16(0), u32(start), u16(1), u32(90), u32(6),
			u16(2), u16(0), u16(0), u32(start), u16(2), u32(0), u32(90), u32(96), u32(len(exif)-90),
			u16(3), u16(1), u16(0), u32(0), u16(1), u32(0), u32(len(xmp))),
		boxOf("idat", xmp))
}

func pngOf(chunks ...string) string {
	file := "\x89PNG\r\n\x1a\n"
	for _, chunk := range append(chunks, "IDATpixels", "IEND") {
		file += u32(len(chunk)-4) + chunk + u32(int(crc32.ChecksumIEEE([]byte(chunk))))
	}
	return file
}

func webpOf(chunks ...string) string {
	body := "WEBP"
	for _, chunk := range chunks {
		body += chunk[:4] + l32(len(chunk)-4) + chunk[4:] + strings.Repeat("\x00", len(chunk)%2)
	}
	return "RIFF" + l32(len(body)) + body
}

func (m maker) checkedFiles() map[string]string {
	xmp, track := m.xmp(), boxOf("moov", boxOf("trak", boxOf("udta", m.location("loci"))))
	cut := strings.Index(maker{true}.xmp(), "Longitude")
	return map[string]string{
		"JPEG":                            m.jpeg(),
		"JPEG that is named notes.txt":    m.jpeg(),
		"JPEG, little-endian":             jpegOf("\xff", exifSegment(m.littleEndianExif())),
		"JPEG with XMP":                   jpegOf(segment(xmpSignature + xmp)),
		"JPEG with extended XMP":          jpegOf(extended(xmp, cut, len(xmp)), extended(xmp, 0, cut)),
		"JPEG with a located thumbnail":   jpegOf(exifSegment(m.exif() + m.jpeg())),
		"JPEG with further images":        m.jpeg() + "\x00\x00" + m.jpeg() + jpegOf(segment(xmpSignature+xmp)),
		"JPEG with Exif across two reads": jpegOf() + strings.Repeat("x", searchBytes-len(jpegOf())-8) + m.jpeg(),
		"JPEG with a video":               m.jpeg() + "MotionPhoto_Data" + ftyp + mdat + m.moov() + "SEFH and more, SEFT",
		"JPEG without metadata":           jpegOf(),
		"JPEG without a fix":              jpegOf(exifSegment("MM\x00*" + u32(8) + u16(1) + entryOf(gpsTag, 4, 1, 26) + u32(0) + u16(1) + entryOf(0, 1, 4, 0x02020000) + u32(0))),
		"JPEG whose directories loop":     jpegOf(exifSegment("MM\x00*" + u32(8) + u16(1) + entryOf(exifTag, 4, 1, 8) + u32(8))),
		"HEIF":                            m.heif(),
		"HEIF with a video":               m.heif() + boxOf("mpvd", ftyp, m.moov(), mdat),
		"MP4 with moov first":             ftyp + m.moov() + u32(0) + "mdat frames to the end",
		"MP4 with moov last":              ftyp + u32(1) + "mdat" + u32(0) + u32(22) + "frames" + m.moov(),
		"MP4 with loci in a track":        ftyp + track + mdat,
		"MP4 with XMP":                    ftyp + boxOf("moov", boxOf("udta", boxOf("XMP_", xmp))) + boxOf("uuid", xmpUUID, xmp),
		"MP4 with keys":                   ftyp + boxOf("moov", boxOf("udta", boxOf("meta", version0, m.keysAndValues()))),
		"MP4 with a list of tags":         ftyp + boxOf("moov", boxOf("udta", boxOf("meta", version0, boxOf("ilst", m.location("\xa9xyz"))))),
		"MOV with keys":                   ftyp + mdat + boxOf("moov", boxOf("meta", m.keysAndValues())),
		"MOV with a thumbnail":            ftyp + boxOf("moov", boxOf("udta", boxOf("CNTH", m.jpeg()))),
		"MOV without ftyp":                mdat + m.moov(),
		"PNG":                             pngOf("eXIf"+m.exif(), "iTXtXML:com.adobe.xmp\x00\x00\x00\x00\x00"+xmp, "tEXtTitle\x00Berlin"),
		"WebP":                            webpOf("VP8Lodd", "EXIF"+m.exif(), "EXIFExif\x00\x00"+m.exif(), "XMP "+xmp),
		"empty":                           "",
		"a text":                          "The free text " + maker{true}.xmp(),
		"an archive with a photo":         "PK\x03\x04" + maker{true}.jpeg(),
	}
}

func (m maker) uncheckedFiles() map[string]string {
	deep := maker{true}.moov()
	for range 100 {
		deep = boxOf("moov", deep)
	}
	route := boxOf("moov", boxOf("trak", boxOf("mdia", boxOf("minf", boxOf("stbl", boxOf("stsd", version0, u32(1), boxOf("gpmd")))))))
	return map[string]string{
		"JPEG that is cut off":           m.jpeg()[:len(m.jpeg())-len(pixels)-4],
		"JPEG with a wrong pointer":      jpegOf(exifSegment("MM\x00*"+u32(8)+u16(1)+entryOf(gpsTag, 4, 1, 5000)+u32(0)), exifSegment(m.exif())),
		"JPEG with a value outside":      jpegOf(exifSegment("MM\x00*" + u32(8) + u16(1) + entryOf(gpsTag, 4, 1, 26) + u32(0) + m.secret(u16(1)+entryOf(2, 5, 1<<30, 8), "\x00"))),
		"JPEG with an unclosed element":  jpegOf(segment(xmpSignature + "<x>" + m.secret("<exif:GPSLatitude>52", " "))),
		"JPEG with XMP in UTF-16":        jpegOf(segment(xmpSignature + "<\x00x\x00")),
		"JPEG that lacks some XMP":       jpegOf(extended(m.xmp(), 9, len(m.xmp()))),
		"JPEG with too many positions":   strings.Repeat(m.jpeg(), maxPatches) + maker{true}.jpeg(),
		"HEIF that lacks its items":      ftyp + boxOf("meta", version0, boxOf("iinf", version0, u16(1), infe(1, "Exif\x00"))),
		"HEIF with endless empty fields": ftyp + boxOf("meta", version0, boxOf("iinf", version0, u16(1), infe(1, "Exif\x00")), boxOf("iloc", "\x02\x00\x00\x00\x00\x00", u32(1<<30), strings.Repeat("\xff", 9000))),
		"MP4 without moov":               ftyp + mdat,
		"MP4 that is cut off":            ftyp + m.moov() + mdat[:12],
		"MP4 with a huge box":            ftyp + m.moov() + u32(1) + "mdat" + strings.Repeat("\xff", 8),
		"MP4 with too many boxes":        ftyp + strings.Repeat(boxOf("free"), maxReads) + maker{true}.moov(),
		"MP4 that nests too deeply":      ftyp + deep,
		"MP4 with a route":               ftyp + route + m.moov(),
		"Canon's raw format":             boxOf("ftyp", "crx ") + boxOf("moov"),
		"PNG with compressed XMP":        pngOf("iTXtXML:com.adobe.xmp\x00\x01\x00\x00\x00x\x9c"),
		"PNG from ImageMagick":           pngOf("zTXtRaw profile type exif\x00\x00x\x9c"),
		"WebP that is cut off":           webpOf("VP8Lpixels")[:22],
		"TIFF":                           maker{true}.exif(),
		"Matroska":                       "\x1aE\xdf\xa3 frames",
		"AVI":                            "RIFF\x00\x00\x00\x00AVI frames",
		"noise that is named IMG_1.HEIC": "noise",
	}
}

func vectors() (all []vector) {
	located, cleaned := maker{true}, maker{false}
	checked, unchecked := cleaned.checkedFiles(), cleaned.uncheckedFiles()
	for name, file := range located.checkedFiles() {
		all = append(all, vector{name, file, checked[name], false})
	}
	for name, file := range located.uncheckedFiles() {
		all = append(all, vector{name, file, unchecked[name], true})
	}
	slices.SortFunc(all, func(a, b vector) int { return strings.Compare(a.name, b.name) })
	return all
}

// mutants returns small vectors with a few wrong bytes. Their want is not set.
func mutants(perVector int) (all []vector) {
	random := rand.New(rand.NewPCG(1, 1))
	for _, v := range vectors() {
		for i := 0; i < perVector && 0 < len(v.file) && len(v.file) < 2000; i++ {
			file := []byte(v.file)
			for range 1 + random.IntN(3) {
				at := random.IntN(len(file))
				file[at] = []byte{0, 1, 0xff, file[at] + 1, file[at] - 1, byte(random.Uint32())}[random.IntN(6)]
			}
			if random.IntN(8) == 0 {
				file = file[:random.IntN(len(file))]
			}
			all = append(all, vector{name: v.name, file: string(file)})
		}
	}
	return all
}
