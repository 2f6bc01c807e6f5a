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
	name                    string
	file, want, wantInPages string
	isUnclean               bool
}

// maker builds files with metadata, or as they are once it is removed.
type maker struct{ hasMetadata, hasTime bool }

func camera() maker { return maker{true, true} }

// either returns what the camera writes, or what is left of it, filled up to the same length.
func (m maker) either(original, left, filler string) string {
	if m.hasMetadata {
		return original
	}
	return left + strings.Repeat(filler, len(original)-len(left))
}

// secret returns metadata, or as many zeros.
func (m maker) secret(text string) string { return m.either(text, "", "\x00") }

// time is like secret for what the pages keep.
func (m maker) time(text string) string { return maker{hasMetadata: m.hasTime}.secret(text) }

func u16(n int) string { return string(binary.BigEndian.AppendUint16(nil, uint16(n))) }
func u32(n int) string { return string(binary.BigEndian.AppendUint32(nil, uint32(n))) }
func l32(n int) string { return string(binary.LittleEndian.AppendUint32(nil, uint32(n))) }

func entryOf(tag, kind, count, value int) string {
	return u16(tag) + u16(kind) + u32(count) + u32(value)
}

const (
	degrees = "\x00\x00\x00\x34\x00\x00\x00\x01\x00\x00\x00\x1f\x00\x00\x00\x01\x00\x01\xe2\x40\x00\x00\x27\x10"
	iso6709 = "+52.5200+013.4050/"
	pixels  = "\xff\xda\x00\x02pi\xff\x00xe\xff\xd3ls\xff\xd9"
	gpsTag  = 0x8825
)

// exif has the author, the orientation, the colour space, a position, the maker's note, and a thumbnail's directory.
func (m maker) exif() string {
	orientation, pointer, gamma := entryOf(0x112, 3, 1, 6<<16), entryOf(exifTag, 4, 1, 62), entryOf(0xa500, 5, 1, 92)
	return "MM\x00*" + u32(8) +
		m.either(u16(4)+entryOf(0x13b, 2, 4, 0x42656e00)+orientation+pointer+entryOf(gpsTag, 4, 1, 100)+u32(100), u16(2)+orientation+pointer, "\x00") +
		m.either(u16(2)+entryOf(0x927c, 7, 16, 142)+gamma+u32(0), u16(1)+gamma, "\x00") + u32(22) + u32(10) +
		m.secret(u16(1)+entryOf(2, 5, 3, 118)+u32(0)+degrees+"the maker's note"+jpegOf())
}

func (m maker) littleEndianExif() string {
	orientation := "\x12\x01\x03\x00" + l32(1) + l32(8)
	return "II*\x00" + l32(8) + m.either("\x02\x00\x25\x88\x04\x00"+l32(1)+l32(38)+orientation+l32(0)+degrees, "\x01\x00"+orientation, "\x00")
}

func (m maker) timedExif() string {
	return "MM\x00*" + u32(8) + m.time(u16(1)+entryOf(0x9003, 2, 20, 26)+u32(0)+"2026:05:04 03:02:01\x00")
}

const (
	xmpStart = `<x:xmpmeta xmlns:x="adobe:ns:meta/"><rdf:RDF><rdf:Description`
	xmpEnd   = `</rdf:Description></rdf:RDF></x:xmpmeta>`
)

func (m maker) xmp() string {
	return m.either(`<?xpacket begin=""?>`+xmpStart+` rdf:about="uuid:1" xmlns:exif="urn:exif" tiff:Orientation="6" exif:GPSLatitude='52,31.2N'>Berlin
		<dc:subject><rdf:Seq><rdf:li>52.52</rdf:li><rdf:li/></rdf:Seq></dc:subject><!-- Köln --><e:Altitude rdf:value="34"/>`+xmpEnd,
		xmpStart+` tiff:Orientation="6">`+xmpEnd, " ")
}

// gainMap returns an image with the numbers that apply it.
func (m maker) gainMap() string {
	const numbers = `<hdrgm:GainMapMax><rdf:Seq><rdf:li>2.3</rdf:li></rdf:Seq></hdrgm:GainMapMax><Container:Item Item:Length="7"/>`
	xmp := m.either(xmpStart+` hdrgm:Version="1.0" xmp:CreatorTool="Phone">`+numbers+xmpEnd, xmpStart+` hdrgm:Version="1.0">`+numbers+xmpEnd, " ")
	return jpegOf(segment(0xe1, xmpSignature+xmp), segment(0xe2, isoSignature+"numbers"), exifSegment(m.exif()))
}

func segment(marker byte, body string) string {
	return string([]byte{0xff, marker}) + u16(len(body)+2) + body
}

func jpegOf(segments ...string) string { return "\xff\xd8" + strings.Join(segments, "") + pixels }
func exifSegment(exif string) string   { return segment(0xe1, "Exif\x00\x00"+exif) }
func (m maker) jpeg() string           { return jpegOf(exifSegment(m.exif())) }

func boxOf(kind string, children ...string) string {
	body := strings.Join(children, "")
	return u32(8+len(body)) + kind + body
}

// secretBox returns a box of metadata, or the blank one that replaces it.
func (m maker) secretBox(kind string, children ...string) string {
	return boxOf(m.either(kind, "free", ""), m.secret(strings.Join(children, "")))
}

const (
	version0 = "\x00\x00\x00\x00"
	ftyp     = "\x00\x00\x00\x10ftypisom\x00\x00\x00\x00"
	mdat     = "\x00\x00\x00\x2amdat" + iso6709 + "\x00\x00\x00\x10hoov\x00\x00\x00\x08\x01\x02\x03\x04" // frames stay, whatever they look like
)

func (m maker) location() string { return m.secretBox("udta", boxOf("\xa9xyz", iso6709)) }

func (m maker) handler(kind string) string {
	return boxOf("hdlr", version0, "mhlr", kind, m.secret("appl, Core Media"))
}

func (m maker) track(handler, format string) string {
	return boxOf("trak", boxOf("mdia", m.handler(handler), boxOf("minf", m.handler("alis"),
		boxOf("dinf", boxOf("dref", version0, u32(1), boxOf("url ", u32(1), m.secret("/home/ben")))),
		boxOf("stbl", boxOf("stsd", version0, u32(1), format), boxOf("stco", "offsets")))))
}

func (m maker) videoTrack() string {
	return m.track("vide", boxOf("hvc1", strings.Repeat("1", 12), m.secret("FFMP"), strings.Repeat("2", 26), m.secret(strings.Repeat("Lavc", 8)), "3333",
		boxOf("hvcC", "parameters"), m.secretBox("uuid", "serial"), boxOf("colr", "nclx"), u32(0)))
}

func (m maker) moov() string { return boxOf("moov", m.videoTrack(), m.location()) }

func (m maker) oldIndex() string {
	return m.secretBox("hoov", boxOf("mvhd", version0), boxOf("meta", iso6709))
}

// item is an item of HEIF in one piece.
type item struct{ kind, content string }

func (m maker) infe(id int, kind string) string {
	return boxOf("infe", "\x02\x00\x00\x00", u16(id), u16(0), kind, m.either("Ben's", "", " "), "\x00")
}

// heifOf puts metadata that belongs to no item around each item.
func (m maker) heifOf(items ...item) string {
	frames, infos, locations := m.secret(iso6709), "", ""
	for i, it := range items {
		infos += m.infe(i, it.kind)
		locations += u16(i) + u16(0) + u16(1) + u32(len(ftyp)+8+len(frames)) + u32(len(it.content))
		frames += it.content + m.secret(iso6709)
	}
	return ftyp + boxOf("mdat", frames) + boxOf("meta", version0, m.handler("pict"),
		boxOf("iinf", version0, u16(len(items)), infos), boxOf("iloc", version0, "\x44\x00", u16(len(items)), locations))
}

// heif has its Exif in two extents of mdat, and its XMP within the box meta.
func (m maker) heif() string {
	exif, xmp, start := u32(6)+"Exif\x00\x00"+m.exif(), m.xmp(), len(ftyp)+8
	return ftyp + boxOf("mdat", exif[:90], "pixels", exif[90:]) + boxOf("meta", version0, m.handler("pict"),
		boxOf("iinf", version0, u16(3), m.infe(1, "hvc1"), m.infe(2, "Exif"), m.infe(3, "mime")),
		boxOf("iloc", "\x01\x00\x00\x00\x44\x40", u16(3),
			u16(1), u16(0), u16(0), u32(start), u16(1), u32(90), u32(6),
			u16(2), u16(0), u16(0), u32(start), u16(2), u32(0), u32(90), u32(96), u32(len(exif)-90),
			u16(3), u16(1), u16(0), u32(0), u16(1), u32(0), u32(len(xmp))),
		boxOf("iprp", boxOf("ipco", boxOf("irot", "\x01"), m.secretBox("udes", "Berlin"))), m.secretBox("xml ", "Berlin"),
		boxOf("idat", xmp, m.secret(iso6709)))
}

func pngOf(chunks ...string) string {
	file := "\x89PNG\r\n\x1a\n"
	for _, chunk := range append(chunks, "IDATpixels", "IEND") {
		file += u32(len(chunk)-4) + chunk + u32(int(crc32.ChecksumIEEE([]byte(chunk))))
	}
	return file
}

func riffOf(chunks ...string) (body string) {
	for _, chunk := range chunks {
		body += chunk[:4] + l32(len(chunk)-4) + chunk[4:] + strings.Repeat("\x00", len(chunk)%2)
	}
	return body
}

func webpOf(chunks ...string) string { return riffOf("RIFFWEBP" + riffOf(chunks...)) }

func (m maker) cleanPictures() map[string]string {
	chunk := func(text string) string { return m.either(text, "frEe", "\x00") }
	junk := m.either("C2PAsigned by Ben", "JUNK", "\x00")
	index := segment(0xe2, "MPF\x00MM\x00*"+u32(8)+m.either(u16(2)+entryOf(0xb001, 4, 1, 2)+entryOf(0xb003, 7, 4, 77), u16(1)+entryOf(0xb001, 4, 1, 2), "\x00"))
	return map[string]string{
		"JPEG":                         m.jpeg(),
		"JPEG that is named notes.txt": m.jpeg(),
		"JPEG, little-endian":          jpegOf("\xff", exifSegment(m.littleEndianExif())),
		"JPEG with its time":           jpegOf(exifSegment(m.timedExif())),
		"JPEG with XMP":                jpegOf(segment(0xe1, xmpSignature+m.xmp())),
		"JPEG with XMP in UTF-16":      jpegOf(segment(0xe1, xmpSignature+m.either("<\x00x\x00>\x005\x002\x00", "", " "))),
		"JPEG with other segments": jpegOf(segment(0xe1, m.secret("http://ns.adobe.com/xmp/extension/\x00Berlin")), segment(0xeb, m.secret("JP c2pa")),
			segment(0xed, m.secret("Photoshop 3.0\x00Ben")), segment(0xe5, m.secret("ICC_PROFILE\x00Ben")), segment(0xfe, m.secret("by Ben"))),
		"JPEG with colours":                 jpegOf(segment(0xe0, "JFIF\x00density"+m.secret("\x01\x01rgb")), segment(0xe2, "ICC_PROFILE\x00P3"), segment(0xee, "Adobe, YCbCr")),
		"JPEG with a comment between scans": jpegOf(segment(0xda, "")+"pixels", segment(0xfe, m.secret("by Ben")), segment(0xc4, "table")),
		"JPEG that ends across two reads":   jpegOf(segment(0xda, "")+strings.Repeat("x", searchBytes-1)) + m.secret("Ben"),
		"JPEG with a preview":               m.jpeg() + m.secret(camera().jpeg()),
		"JPEG with a gain map and a video":  jpegOf(index) + m.gainMap() + m.secret("MotionPhoto_Data"+ftyp+mdat+camera().moov()+"SEFT"),
		"JPEG without metadata":             jpegOf(),
		"JPEG with unreadable Exif":         jpegOf(segment(0xe1, m.secret("Exif\x00\x00"+degrees))),
		"JPEG with wrong pointers": jpegOf(exifSegment("MM\x00*" + u32(8) +
			m.secret(u16(9)+entryOf(0xa500, 5, 1, 5000)+entryOf(0x112, 3, 12, 34)+degrees))),
		"JPEG whose directories loop": jpegOf(exifSegment("MM\x00*" + u32(8) + u16(1) + entryOf(exifTag, 4, 1, 8) + m.secret(u32(8)))),
		"HEIF":                        m.heif(),
		"HEIF with a video":           m.heif() + m.secretBox("mpvd", ftyp, camera().moov(), mdat),
		"HEIF with other items": m.heifOf(item{"av01", "pixels"}, item{"jpeg", m.jpeg() + m.secret("Ben")}, item{"mime", ""},
			item{"uri ", m.either("bplist Ben", "", " ")}, item{"mime", m.either(`{"lat": 52.52}`, "", " ")}),
		"PNG": pngOf("iCCPP3", "eXIf"+m.exif(), chunk("iTXtXML:com.adobe.xmp\x00"+camera().xmp()), chunk("zTXtRaw profile type exif\x00\x00x\x9c"),
			chunk("tIME2026"), chunk("caBXBen")) + m.secret("the rest of the uncropped picture"),
		"WebP":                    webpOf("VP8Lodd", "EXIF"+m.exif(), "EXIFExif\x00\x00"+m.exif(), "XMP "+m.xmp(), junk) + m.secret("Ben"),
		"WebP with frames":        webpOf("ANIMloop", "ANMFplace and time  "+riffOf("VP8 pixels", junk)),
		"an empty.jpg":            "",
		"a text":                  "The free text " + camera().xmp(),
		"a script.mts":            "export {};",
		"an archive with a photo": "PK\x03\x04" + camera().jpeg(),
	}
}

func (m maker) cleanMovies() map[string]string {
	return map[string]string{
		"MP4 with moov first": ftyp + m.moov() + u32(0) + "mdat frames to the end",
		"MP4 with moov last":  ftyp + u32(1) + "mdat" + u32(0) + u32(22) + "frames" + m.moov() + m.secret("Ben"),
		"MP4 with other boxes": ftyp + m.secretBox("uuid", camera().xmp()) + m.secretBox("free", iso6709) + m.secretBox("meta", version0, camera().handler("mdta")) +
			boxOf("moov", m.secretBox("meta", iso6709), boxOf("trak", m.secretBox("udta", camera().jpeg()), boxOf("edts", boxOf("elst", "edits")))),
		"MP4 with its times": ftyp + boxOf("moov", boxOf("mvhd", version0, m.time("madeedit"), "scale"),
			boxOf("trak", boxOf("tkhd", "\x01\x00\x00\x00", m.time("created changed "), "rotation"))),
		"MP4 in fragments": ftyp + m.moov() + boxOf("moof", boxOf("traf", boxOf("trun", "sizes"), m.location())) + mdat,
		"MOV with all harmless tracks": ftyp + mdat + boxOf("moov", m.videoTrack(), m.track("soun", boxOf("lpcm", "rate")),
			m.track("tmcd", boxOf("tmcd", "rate")), m.track("meta", boxOf("mebx", "com.apple.quicktime.video-orientation"))),
		"MOV with old indexes":                   ftyp + boxOf("mdat", m.oldIndex(), "frames", m.secretBox("moov", camera().location()), mdat, m.oldIndex()) + m.moov(),
		"MOV with an old index across two reads": ftyp + boxOf("mdat", strings.Repeat("x", searchBytes-1), m.oldIndex()) + m.moov(),
		"MOV without ftyp":                       mdat + m.moov(),
	}
}

func (m maker) uncleanFiles() map[string]string {
	deep := camera().moov()
	for range 100 {
		deep = boxOf("moov", deep)
	}
	with := func(track string) string { return ftyp + boxOf("moov", track, m.location()) }
	comment := func(m maker) string { return segment(0xfe, m.secret("Ben")) }
	return map[string]string{
		"JPEG that is cut off":           m.jpeg()[:len(m.jpeg())-2],
		"JPEG with stray bytes":          jpegOf(exifSegment(m.exif()), "by Ben"),
		"JPEG with too many comments":    jpegOf(strings.Repeat(comment(m), maxPatches), comment(camera())),
		"HEIF that lacks its items":      ftyp + boxOf("meta", version0, m.handler("pict")),
		"HEIF with an unknown item":      strings.Replace(m.heifOf(item{"unci", "pixels"}), m.secret(iso6709)+"pixels"+m.secret(iso6709), iso6709+"pixels"+iso6709, 1),
		"HEIF with endless empty fields": ftyp + boxOf("meta", version0, m.handler("pict"), boxOf("iloc", "\x02\x00\x00\x00\x00\x00", u32(1<<30), strings.Repeat("\xff", 9000))),
		"MP4 without moov":               ftyp + mdat,
		"MP4 that is cut off":            ftyp + m.moov() + mdat[:12],
		"MP4 with a huge box":            ftyp + m.moov() + u32(1) + "mdat" + strings.Repeat("\xff", 8),
		"MP4 with too many boxes":        ftyp + strings.Repeat(boxOf("free"), maxReadBytes/minReadBytes) + camera().moov(),
		"MP4 that nests too deeply":      ftyp + deep,
		"MP4 with a route":               with(m.track("meta", boxOf("gpmd"))),
		"MP4 with a dashcam's route":     with(boxOf("gps ", "offsets")),
		"MP4 with subtitles":             with(m.track("sbtl", boxOf("tx3g"))),
		"MOV with a route":               with(m.track("meta", boxOf("mebx", "com.apple.quicktime.location.ISO6709"))),
		"MOV whose frames are JPEGs":     with(m.track("vide", boxOf("jpeg"))),
		"MOV with a compressed index":    with(boxOf("cmov", "x\x9c")),
		"MOV with half an old index":     ftyp + m.moov() + boxOf("mdat", camera().oldIndex()[:30]),
		"Canon's raw format":             boxOf("ftyp", "crx ") + camera().moov(),
		"PNG that is cut off":            pngOf()[:20],
		"WebP that is cut off":           webpOf("VP8Lpixels")[:22],
		"TIFF":                           camera().exif(),
		"GIF":                            "GIF89a",
		"Matroska":                       "\x1aE\xdf\xa3 frames",
		"AVI":                            "RIFF\x00\x00\x00\x00AVI frames",
		"a camcorder's stream":           strings.Repeat("timeG@"+strings.Repeat("x", 186), 3),
		"a sidecar":                      camera().xmp(),
		"a sidecar that is named a.XMP":  "<?xml?>" + camera().xmp(),
		"noise that is named IMG_1.HEIC": "noise",
	}
}

func vectors() (all []vector) {
	add := func(files func(maker) map[string]string, isUnclean bool) {
		want, wantInPages := files(maker{}), files(maker{hasTime: true})
		for name, file := range files(camera()) {
			all = append(all, vector{name, file, want[name], wantInPages[name], isUnclean})
		}
	}
	add(maker.cleanPictures, false)
	add(maker.cleanMovies, false)
	add(maker.uncleanFiles, true)
	slices.SortFunc(all, func(a, b vector) int { return strings.Compare(a.name, b.name) })
	return all
}

// mutants returns small vectors without a time, with a few wrong bytes. Their wants are not set.
func mutants(perVector int) (all []vector) {
	random := rand.New(rand.NewPCG(1, 1))
	for _, v := range vectors() {
		for i := 0; i < perVector && 0 < len(v.file) && len(v.file) < 2000 && v.want == v.wantInPages; i++ {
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
