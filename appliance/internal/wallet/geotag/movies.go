package geotag

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
)

// The boxes that may stay. A container has further boxes.
const (
	containerBoxes = "moov,trak,edts,mdia,minf,dinf,stbl,mvex,moof,traf,mfra,iprp,ipco,grpl"
	keptBoxes      = "ftyp,styp,sidx,tapt,elst,tref,vmhd,smhd,nmhd,gmhd,mehd,trex,mfhd,tfhd,tfdt,trun,tfra,mfro," + // tracks and fragments
		"stts,ctts,cslg,stss,stps,sdtp,stsc,stsz,stz2,stco,co64,sbgp,sgpd,csgm,subs," + // sample tables
		"pitm,iinf,iloc,iref,ipma,altr,ster,ispe,pixi,auxC,irot,imir,rloc,lsel,a1op,a1lx,oinf,tols," + // items
		"avcC,hvcC,lhvC,hvcE,vvcC,av1C,vpcC,apvC,dvcC,dvvC,dvwC,esds,d263," + // decoders
		"colr,gama,chrm,clli,mdcv,cclv,amve,clap,pasp,fiel,vexu,hfov,st3d" // colour and shape
)

const (
	// pictureFormats are the formats of tracks and items whose frames have no Exif of their own.
	pictureFormats = "avc1,avc3,hvc1,hev1,lhv1,dvh1,dvhe,dva1,dvav,dav1,dish,vvc1,vvi1,av01,vp08,vp09,apv1,mp4v,s263,h263," +
		"apch,apcn,apcs,apco,ap4h,ap4x,grid,iovl,iden,tmap"
	trackHandlers = "vide,auxv,pict,soun,tmcd,meta"
	maxDepth      = 10
	maxExtents    = 10_000
)

// box is the unit of MP4, MOV and HEIF, which QuickTime calls an atom.
type box struct {
	kind  string
	start int64
	body  span
}

// beginsWithBox reports whether a file begins as MP4, MOV or HEIF. An old MOV has no ftyp.
func beginsWithBox(head []byte, size int64) bool {
	return len(head) >= 8 && isOneOf(string(head[4:8]), "ftyp,styp,moov,mdat,wide,free,skip,pnot") && int64(binary.BigEndian.Uint32(head)) <= size
}

// boxes returns the boxes in a range, up to any damage. QuickTime may end a list with four zeros.
func (s *scanner) boxes(in span) (list []box) {
	for in.start+8 <= in.end {
		f := fields{rest: s.read(in.first(16))}
		length, kind, headerBytes := f.next(4), f.kind(), int64(8)
		if length == 0 {
			length = in.end - in.start
		} else if length == 1 {
			length, headerBytes = f.next(8), 16
		}
		if !s.need(!f.isShort && headerBytes <= length && length <= in.end-in.start) {
			return list
		}
		list = append(list, box{kind, in.start, in.first(length).from(headerBytes)})
		in = in.from(length)
	}
	s.blank(in)
	return list
}

// bodyOf returns the body of the first box of a kind, or the zero span.
func bodyOf(list []box, kind string) span {
	if i := slices.IndexFunc(list, func(b box) bool { return b.kind == kind }); i >= 0 {
		return list[i].body
	}
	return span{}
}

// movie is an MP4, MOV or HEIF.
type movie struct {
	*scanner
	hasTracks bool
	handler   string // of the track that is being cleaned
	itemIndex span   // the body of HEIF's box meta; any other box meta has only metadata
	extents   []span // of all items, in the order of their starts
}

func (s *scanner) movie() {
	list := s.boxes(span{0, s.size})
	m := &movie{scanner: s, hasTracks: bodyOf(list, "moov") != span{}}
	if meta := bodyOf(list, "meta"); has(s.read(meta.first(24)), 20, "pict") {
		m.itemIndex = meta
		children := s.boxes(meta.from(4))
		m.cleanItems(m.typesOf(bodyOf(children, "iinf")), bodyOf(children, "iloc"), bodyOf(children, "idat"))
		m.cleanBoxes(children, "meta", 1)
	}
	if s.need(m.hasTracks || len(m.extents) > 0) {
		m.cleanBoxes(list, "", 0)
	}
}

func (m *movie) cleanBoxes(list []box, parent string, depth int) {
	if !m.need(depth <= maxDepth) {
		return
	}
	for _, b := range list {
		switch {
		case parent == "stsd":
			m.cleanFormat(b, depth)
		case isOneOf(b.kind, containerBoxes):
			m.cleanBoxes(m.boxes(b.body), b.kind, depth+1)
		case isOneOf(b.kind, "stsd,dref"): // a version and a count come first
			m.cleanBoxes(m.boxes(b.body.from(8)), b.kind, depth+1)
		case parent == "dref": // a path may follow the flags
			m.blank(b.body.from(4))
		case b.kind == "hdlr":
			if parent == "mdia" {
				m.handler = string(m.read(b.body.from(8).first(4)))
				m.need(isOneOf(m.handler, trackHandlers))
			}
			m.blank(b.body.from(12)) // the maker and the name
		case isOneOf(b.kind, "mvhd,tkhd,mdhd"):
			m.blankTimes(b.body)
		case b.kind == "mdat" && m.hasTracks:
			m.freeOldIndexes(b.body)
		case isOneOf(b.kind, "mdat,idat"):
			m.blankBetweenItems(b.body)
		case isOneOf(b.kind, "cmov,senc,gps "): // compression; encryption; a dashcam's index of a route between the frames
			m.IsUnclean = true
		case !isOneOf(b.kind, keptBoxes) && b.body != m.itemIndex:
			m.free(b)
		}
	}
}

// free blanks a box, and gives it a type that players skip.
func (m *movie) free(b box) {
	if b.kind != "free" {
		m.patch(b.start+4, []byte("free"))
	}
	m.blank(b.body)
}

// blankTimes blanks when a movie or a track was created and changed.
func (m *movie) blankTimes(header span) {
	length := int64(16)
	if has(m.read(header.first(1)), 0, "\x00") { // the version
		length = 8
	}
	m.blank(header.from(4).first(length))
}

// cleanFormat cleans the description of a track's samples. The samples stay, so the format must be a harmless one.
func (m *movie) cleanFormat(b box, depth int) {
	switch {
	case isOneOf(b.kind, pictureFormats):
		m.blank(b.body.from(12).first(4))  // the maker
		m.blank(b.body.from(42).first(32)) // the encoder
		m.cleanBoxes(m.boxes(b.body.from(78)), "", depth+1)
	case b.kind == "mebx": // its keys name what the samples have
		m.need(!bytes.Contains(m.load(b.body), []byte("location")))
	default:
		m.need(m.handler == "soun" || b.kind == "tmcd")
	}
}

var boxType = lazy.Regexp(`^[a-z]{4}$`)

// freeOldIndexes searches the frames for an index such as the hoov that an iPhone writes while it records.
func (m *movie) freeOldIndexes(frames span) {
	for rest := frames.from(5); ; {
		at := m.find(rest, func(piece []byte) int { return bytes.Index(piece, []byte("oov")) }) - 5
		if at+16 > frames.end {
			return
		}
		f := fields{rest: m.read(span{at, at + 16})}
		length, kind, childLength, child := f.next(4), f.kind(), f.next(4), f.kind()
		isIndex := isOneOf(kind, "hoov,moov") && childLength < length && length < 1<<24 && boxType().MatchString(child) // frames may have any four bytes
		if isIndex && m.need(at+length <= frames.end) {
			m.free(box{kind, at, span{at + 8, at + length}})
		}
		rest.start = at + 8
	}
}

// blankBetweenItems blanks what belongs to no item, such as the Exif that an editor has replaced.
func (m *movie) blankBetweenItems(in span) {
	if m.IsUnclean { // some extents may be unknown
		return
	}
	for _, e := range m.extents {
		m.blank(span{in.start, min(e.start, in.end)})
		in.start = max(in.start, e.end)
	}
	m.blank(in)
}

// typesOf blanks the names of HEIF's items, and returns their types by their ids.
func (m *movie) typesOf(infos span) map[int64]string {
	types, countBytes := map[int64]string{}, int64(4)
	if has(m.read(infos.first(1)), 0, "\x00") {
		countBytes = 2
	}
	for _, info := range m.boxes(infos.from(4 + countBytes)) {
		f, idBytes := fields{rest: m.load(info.body)}, int64(2)
		version := f.next(4) >> 24
		if version > 2 {
			idBytes = 4
		}
		id, _, kind := f.next(idBytes), f.next(2), f.kind()
		if m.need(version >= 2 && !f.isShort && !bytes.Contains(f.rest, []byte("deflate"))) {
			types[id] = kind
			name, _, _ := strings.Cut(string(f.rest), "\x00")
			m.patch(info.body.end-int64(len(f.rest)), bytes.Repeat([]byte(" "), len(name)))
		}
	}
	return types
}

// cleanItems follows the box iloc to the items (ISO 14496-12, 8.11.3).
func (m *movie) cleanItems(types map[int64]string, locations, inline span) {
	f, idBytes := fields{rest: m.load(locations)}, int64(2)
	version, sizes := f.next(4)>>24, f.next(2)
	offsetBytes, lengthBytes, baseBytes, indexBytes, methodBytes := sizes>>12, sizes>>8&15, sizes>>4&15, sizes&15, int64(2)
	if version == 0 {
		indexBytes, methodBytes = 0, 0
	} else if version == 2 {
		idBytes = 4
	}
	for count := f.next(idBytes); count > 0 && !m.IsUnclean; count-- {
		id, method, otherFile, base := f.next(idBytes), f.next(methodBytes)&15, f.next(2), f.next(baseBytes)
		if method == 1 {
			base += inline.start
		}
		var extents []span
		for n := f.next(2); n > 0 && !m.IsUnclean; n-- {
			_, start, length := f.next(indexBytes), base+f.next(offsetBytes), f.next(lengthBytes)
			extents = append(extents, span{start, start + length})
			m.need(length > 0 || types[id] == "mime") // 0 means all of the file, but cameras write it for empty XMP
			m.need(!f.isShort && len(m.extents)+len(extents) <= maxExtents)
		}
		if m.need(method <= 1 && otherFile == 0 && !f.isShort) {
			m.cleanItem(types[id], extents)
		}
	}
	slices.SortFunc(m.extents, func(a, b span) int { return cmp.Compare(a.start, b.start) })
}

func (m *movie) cleanItem(kind string, extents []span) {
	m.extents = append(m.extents, extents...)
	switch {
	case kind == "Exif":
		m.clean(cleanExif, extents...)
	case isOneOf(kind, "mime,uri "): // of anything but XMP, only blanks are left
		m.clean(cleanXMP, extents...)
	case kind == "jpeg" && len(extents) == 1:
		m.blank(span{m.image(extents[0].start), extents[0].end})
	default:
		m.need(isOneOf(kind, pictureFormats))
	}
}

// fields reads big-endian numbers and the types of boxes.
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

func (f *fields) kind() string { return string(binary.BigEndian.AppendUint32(nil, uint32(f.next(4)))) }
