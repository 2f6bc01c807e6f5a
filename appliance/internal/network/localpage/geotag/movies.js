// Cleans MP4, MOV and HEIF.
/* global from, first, has, isOneOf, asciiOf, asciiBytes, numberOf, cleanExif, cleanXMP, scanImage */
/* exported beginsWithBox, Movie */
'use strict';

/** @typedef {{kind: string, start: number, body: Span}} Box QuickTime calls it an atom. */

// The boxes that may stay. A container has further boxes.
const CONTAINER_BOXES = 'moov,trak,edts,mdia,minf,dinf,stbl,mvex,moof,traf,mfra,iprp,ipco,grpl';
const KEPT_BOXES = 'ftyp,styp,sidx,tapt,elst,tref,vmhd,smhd,nmhd,gmhd,mehd,trex,mfhd,tfhd,tfdt,trun,tfra,mfro,' // tracks and fragments
  + 'stts,ctts,cslg,stss,stps,sdtp,stsc,stsz,stz2,stco,co64,sbgp,sgpd,csgm,subs,' // sample tables
  + 'pitm,iinf,iloc,iref,ipma,altr,ster,ispe,pixi,auxC,irot,imir,rloc,lsel,a1op,a1lx,oinf,tols,' // items
  + 'avcC,hvcC,lhvC,hvcE,vvcC,av1C,vpcC,apvC,dvcC,dvvC,dvwC,esds,d263,' // decoders
  + 'colr,gama,chrm,clli,mdcv,cclv,amve,clap,pasp,fiel,vexu,hfov,st3d,' // colour and shape
  + 'mvhd,tkhd,mdhd'; // only the pages keep the times in these

/** The formats of tracks and items whose frames have no Exif of their own. */
const PICTURE_FORMATS = 'avc1,avc3,hvc1,hev1,lhv1,dvh1,dvhe,dva1,dvav,dav1,dish,vvc1,vvi1,av01,vp08,vp09,apv1,mp4v,s263,h263,'
  + 'apch,apcn,apcs,apco,ap4h,ap4x,grid,iovl,iden,tmap';
const TRACK_HANDLERS = 'vide,auxv,pict,soun,tmcd,meta';
const MAX_BOX_DEPTH = 10;
const MAX_EXTENTS = 10_000;

/**
 * Reports whether a file begins as MP4, MOV or HEIF. An old MOV has no ftyp.
 * @param {Block} head
 * @param {number} size
 */
function beginsWithBox(head, size) {
  return isOneOf(asciiOf(head.subarray(4, 8)), 'ftyp,styp,moov,mdat,wide,free,skip,pnot') && numberOf(head, 0, 4) <= size;
}

/** @type {(list: Box[], kind: string) => Span} Returns the body of the first box of a kind, or a range at 0. */
const bodyOf = (list, kind) => list.find((box) => box.kind === kind)?.body ?? [0, 0];

/** An MP4, MOV or HEIF. */
class Movie {
  #s;
  #hasTracks = false;
  #handler = ''; // of the track that is being cleaned
  /** @type {Span | undefined} The body of HEIF's box meta. Any other box meta has only metadata. */
  #itemIndex;
  /** @type {Span[]} Of all items, in the order of their starts. */
  #extents = [];

  /** @param {Scanner} s */
  constructor(s) {
    this.#s = s;
  }

  async scan() {
    const list = await this.#boxes([0, this.#s.size]);
    const meta = bodyOf(list, 'meta');
    this.#hasTracks = list.some(({ kind }) => kind === 'moov');
    if (has(await this.#s.read(first(meta, 24)), 20, 'pict')) {
      this.#itemIndex = meta;
      const children = await this.#boxes(from(meta, 4));
      await this.#cleanItems(await this.#typesOf(bodyOf(children, 'iinf')), bodyOf(children, 'iloc'), bodyOf(children, 'idat'));
      await this.#cleanBoxes(children, 'meta', 1);
    }
    if (this.#s.need(this.#hasTracks || this.#extents.length > 0)) await this.#cleanBoxes(list, '', 0);
  }

  /**
   * Returns the boxes in a range, up to any damage. QuickTime may end a list with four zeros.
   * @param {Span} rest
   */
  async #boxes(rest) {
    /** @type {Box[]} */
    const list = [];
    while (rest[0] + 8 <= rest[1]) {
      const [f, room] = [new Fields(await this.#s.read(first(rest, 16))), rest[1] - rest[0]];
      const [short, kind] = [f.next(4), f.kind()];
      const [length, headerBytes] = short === 1 ? [f.next(8), 16] : [short || room, 8];
      if (!this.#s.need(!f.isShort && headerBytes <= length && length <= room)) return list;
      list.push({ kind, start: rest[0], body: from(first(rest, length), headerBytes) });
      rest = from(rest, length);
    }
    this.#s.blank(rest);
    return list;
  }

  /**
   * @param {Box[]} list
   * @param {string} parent
   * @param {number} depth
   */
  async #cleanBoxes(list, parent, depth) {
    const s = this.#s;
    if (!s.need(depth <= MAX_BOX_DEPTH)) return;
    for (const box of list) {
      const { kind, body } = box;
      if (parent === 'stsd') await this.#cleanFormat(box, depth);
      else if (isOneOf(kind, CONTAINER_BOXES)) await this.#cleanBoxes(await this.#boxes(body), kind, depth + 1);
      else if (isOneOf(kind, 'stsd,dref')) await this.#cleanBoxes(await this.#boxes(from(body, 8)), kind, depth + 1); // after a version and a count
      else if (parent === 'dref') s.blank(from(body, 4)); // a path may follow the flags
      else if (kind === 'hdlr') await this.#cleanHandler(body, parent);
      else if (kind === 'mdat' && this.#hasTracks) await this.#freeOldIndexes(body);
      else if (isOneOf(kind, 'mdat,idat')) this.#blankBetweenItems(body);
      else if (isOneOf(kind, 'cmov,senc,gps ')) s.isUnclean = true; // compression; encryption; a dashcam's index of a route between the frames
      else if (!isOneOf(kind, KEPT_BOXES) && body !== this.#itemIndex) this.#free(box);
    }
  }

  /** @param {Box} box is blanked, and gets a type that players skip */
  #free({ kind, start, body }) {
    if (kind !== 'free') this.#s.patch(start + 4, asciiBytes('free'));
    this.#s.blank(body);
  }

  /**
   * @param {Span} body
   * @param {string} parent
   */
  async #cleanHandler(body, parent) {
    if (parent === 'mdia') {
      this.#handler = asciiOf(await this.#s.read(first(from(body, 8), 4)));
      this.#s.need(isOneOf(this.#handler, TRACK_HANDLERS));
    }
    this.#s.blank(from(body, 12)); // the maker and the name
  }

  /**
   * Cleans the description of a track's samples. The samples stay, so the format must be a harmless one.
   * @param {Box} box
   * @param {number} depth
   */
  async #cleanFormat({ kind, body }, depth) {
    const s = this.#s;
    if (isOneOf(kind, PICTURE_FORMATS)) {
      s.blank(first(from(body, 12), 4)); // the maker
      s.blank(first(from(body, 42), 32)); // the encoder
      await this.#cleanBoxes(await this.#boxes(from(body, 78)), '', depth + 1);
    } else if (kind === 'mebx') { // its keys name what the samples have
      s.need(!asciiOf(await s.load(body)).includes('location'));
    } else {
      s.need(this.#handler === 'soun' || kind === 'tmcd');
    }
  }

  /**
   * Searches the frames for an index such as the hoov that an iPhone writes while it records.
   * @param {Span} frames
   */
  async #freeOldIndexes(frames) {
    for (let rest = from(frames, 5); ;) {
      const start = await this.#s.find(rest, /oov/) - 5;
      if (start + 16 > frames[1]) return;
      const f = new Fields(await this.#s.read([start, start + 16]));
      const [length, kind, childLength, child] = [f.next(4), f.kind(), f.next(4), f.kind()];
      const isIndex = isOneOf(kind, 'hoov,moov') && childLength < length && length < 1 << 24 && /^[a-z]{4}$/.test(child); // frames may have any four bytes
      if (isIndex && this.#s.need(start + length <= frames[1])) this.#free({ kind, start, body: [start + 8, start + length] });
      rest = [start + 8, frames[1]];
    }
  }

  /**
   * Blanks what belongs to no item, such as the Exif that an editor has replaced.
   * @param {Span} span
   */
  #blankBetweenItems([start, end]) {
    if (this.#s.isUnclean) return; // some extents may be unknown
    for (const extent of this.#extents) {
      this.#s.blank([start, Math.min(extent[0], end)]);
      start = Math.max(start, extent[1]);
    }
    this.#s.blank([start, end]);
  }

  /**
   * Blanks the names of HEIF's items, and returns their types by their ids.
   * @param {Span} infos
   */
  async #typesOf(infos) {
    /** @type {Map<number, string>} */
    const types = new Map();
    const countBytes = has(await this.#s.read(first(infos, 1)), 0, '\0') ? 2 : 4;
    for (const { body } of await this.#boxes(from(infos, 4 + countBytes))) {
      const f = new Fields(await this.#s.load(body));
      const version = f.next(4) >>> 24;
      const [id, , kind] = [f.next(version > 2 ? 4 : 2), f.next(2), f.kind()];
      if (!this.#s.need(version >= 2 && !f.isShort && !asciiOf(f.rest).includes('deflate'))) continue;
      types.set(id, kind);
      this.#s.patch(body[1] - f.rest.length, asciiBytes(' '.repeat(`${asciiOf(f.rest)}\0`.indexOf('\0'))));
    }
    return types;
  }

  /**
   * Follows the box iloc to the items (ISO 14496-12, 8.11.3).
   * @param {Map<number, string>} types
   * @param {Span} locations
   * @param {Span} inline the items within the box meta
   */
  async #cleanItems(types, locations, inline) {
    const s = this.#s;
    const f = new Fields(await s.load(locations));
    const [version, sizes] = [f.next(4) >>> 24, f.next(2)];
    const [offsetBytes, lengthBytes, baseBytes] = [sizes >> 12, sizes >> 8 & 15, sizes >> 4 & 15];
    const [indexBytes, methodBytes] = version === 0 ? [0, 0] : [sizes & 15, 2];
    const idBytes = version === 2 ? 4 : 2;
    for (let count = f.next(idBytes); count > 0 && !s.isUnclean; count--) {
      const [kind, method, otherFile, base] = [types.get(f.next(idBytes)) ?? '', f.next(methodBytes) & 15, f.next(2), f.next(baseBytes)];
      /** @type {Span[]} */
      const extents = [];
      for (let n = f.next(2); n > 0 && !s.isUnclean; n--) {
        const [, start, length] = [f.next(indexBytes), (method === 1 ? inline[0] : 0) + base + f.next(offsetBytes), f.next(lengthBytes)];
        extents.push([start, start + length]);
        s.need(length > 0 || kind === 'mime'); // 0 means all of the file, but cameras write it for empty XMP
        s.need(!f.isShort && this.#extents.length + extents.length <= MAX_EXTENTS);
      }
      if (s.need(method <= 1 && otherFile === 0 && !f.isShort)) await this.#cleanItem(kind, extents);
    }
    this.#extents.sort((a, b) => a[0] - b[0]);
  }

  /**
   * @param {string} kind
   * @param {Span[]} extents
   */
  async #cleanItem(kind, extents) {
    const [s, only] = [this.#s, extents.length === 1 && extents[0]];
    this.#extents.push(...extents);
    if (kind === 'Exif') await s.clean(cleanExif, ...extents);
    else if (isOneOf(kind, 'mime,uri ')) await s.clean(cleanXMP, ...extents); // of anything but XMP, only blanks are left
    else if (kind === 'jpeg' && only) s.blank([await scanImage(s, only[0]), only[1]]);
    else s.need(isOneOf(kind, PICTURE_FORMATS));
  }
}

/** Reads big-endian numbers and the types of boxes. */
class Fields {
  isShort = false;

  /** @param {Block} [rest] */
  constructor(rest = new Uint8Array()) {
    this.rest = rest;
  }

  /** @param {number} length */
  next(length) {
    const isShort = length > this.rest.length;
    const n = isShort ? 0 : numberOf(this.rest, 0, length);
    this.isShort ||= isShort;
    this.rest = this.rest.subarray(length);
    return n;
  }

  kind() {
    const n = this.next(4);
    return String.fromCharCode(n >>> 24, n >> 16 & 255, n >> 8 & 255, n & 255);
  }
}
