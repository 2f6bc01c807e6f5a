// Finds the location boxes and the metadata of MP4, MOV and HEIF.
/* global has, asciiOf, numberOf, cleanExif, cleanXMP, scanEmbedded */
/* exported beginsWithBox, scanMovie */
'use strict';

/** @typedef {{kind: string, number: number, start: number, body: Span}} Box QuickTime calls it an atom. number is its kind as a number. */

const XMP_UUID = '\xbe\x7a\xcf\xcb\x97\xa9\x42\xe8\x9c\x71\x99\x94\x91\xe3\xaf\xac';
const MAX_BOX_DEPTH = 8;
const CONTAINER_BOXES = ['moov', 'trak', 'mdia', 'minf', 'stbl', 'udta', 'ilst'];
const UNREADABLE_BOXES = ['cmov', 'gps ', 'GPMF', 'NCDT']; // a compressed index; the data of dashcams, GoPro and Nikon
const ROUTE_FORMATS = /gpmd|camm|djmd|rtmd|quicktime\.location/; // such a track of an action camera or a drone may have a position for each frame

/**
 * Reports whether a file begins as MP4, MOV or HEIF. An old MOV has no ftyp.
 * @param {Block} head
 * @param {number} size
 */
function beginsWithBox(head, size) {
  return ['ftyp', 'moov', 'mdat', 'wide', 'free', 'skip', 'pnot'].some((kind) => has(head, 4, kind)) && numberOf(head, 0, 4) <= size;
}

/**
 * Returns the boxes in a range, up to any damage, and whether they fill it. QuickTime may end a list with four zeros.
 * @param {Scanner} s
 * @param {Span} span
 */
async function boxesIn(s, [start, end]) {
  /** @type {Box[]} */
  const list = [];
  for (let at = start; at + 8 <= end;) {
    const header = await s.read([at, Math.min(at + 16, end)]);
    if (!header) return { list, isWhole: false };
    const isLong = numberOf(header, 0, 4) === 1 && header.length === 16;
    const [length, headerBytes] = isLong ? [numberOf(header, 8, 8), 16] : [numberOf(header, 0, 4) || end - at, 8];
    if (length < headerBytes) return { list, isWhole: false };
    const kind = String.fromCharCode(...header.subarray(4, 8));
    list.push({ kind, number: numberOf(header, 4, 4), start: at, body: [at + headerBytes, Math.min(at + length, end)] });
    at += length;
    if (at > end) return { list, isWhole: false };
  }
  return { list, isWhole: true };
}

/**
 * @param {Scanner} s
 * @param {Span} span
 * @param {boolean} isEmbedded other bytes may follow it, and a search covers its range already
 */
async function scanMovie(s, [start, end], isEmbedded) {
  const { list, isWhole } = await boxesIn(s, [start, end]);
  const hasIndex = list.some(({ kind }) => kind === 'moov' || kind === 'meta');
  const isCanonRaw = has(await s.read([start, Math.min(start + 12, end)]), 8, 'crx ');
  const hasTrailer = !isWhole && !isEmbedded;
  if (!hasIndex || isCanonRaw || hasTrailer) s.isUnchecked = true;
  await new Movie(s, start, isEmbedded).cleanBoxes(list, '', 0);
}

/** A file of boxes. */
class Movie {
  #s;
  #start;
  #isEmbedded;

  /**
   * @param {Scanner} s
   * @param {number} start
   * @param {boolean} isEmbedded
   */
  constructor(s, start, isEmbedded) {
    this.#s = s;
    this.#start = start;
    this.#isEmbedded = isEmbedded;
  }

  /**
   * @param {Box[]} list
   * @param {string} parent
   * @param {number} depth
   */
  async cleanBoxes(list, parent, depth) {
    const s = this.#s;
    if (depth > MAX_BOX_DEPTH) {
      s.isUnchecked = true;
      return;
    }
    for (const box of list) {
      const { kind, body } = box;
      if (CONTAINER_BOXES.includes(kind)) await this.cleanBoxes(await this.#children(body), kind, depth + 1);
      else if (kind === 'meta') await this.cleanBoxes(await this.#cleanMeta(body), kind, depth + 1);
      else if (kind === '\xa9xyz' || kind === 'loci') await this.#free(box);
      else if (kind === 'XMP_') await s.clean(cleanXMP, [body]);
      else if (kind === 'stsd') await s.clean((formats) => !ROUTE_FORMATS.test(asciiOf(formats)), [body]);
      else if (UNREADABLE_BOXES.includes(kind)) s.isUnchecked = true;
      else await this.#cleanOther(box, parent);
    }
  }

  /** @param {Span} span which must be whole */
  async #children(span) {
    const { list, isWhole } = await boxesIn(this.#s, span);
    if (!isWhole) this.#s.isUnchecked = true;
    return list;
  }

  /**
   * Blanks a box, and gives it a type that players skip.
   * @param {Box} box
   */
  async #free({ start, body }) {
    await this.#s.clean(overwriteWith('\0'), [body]);
    await this.#s.clean(overwriteWith('free'), [[start + 4, start + 8]]);
  }

  /**
   * Looks into the boxes in which makers keep thumbnails, covers and the video of a motion photo.
   * @param {Box} box
   * @param {string} parent
   */
  async #cleanOther({ kind, body: [start, end] }, parent) {
    const mayEmbed = ['udta', 'ilst'].includes(parent) || ['uuid', 'mpvd', 'sefd'].includes(kind);
    if (kind === 'uuid' && has(await this.#s.read([start, Math.min(start + 16, end)]), 0, XMP_UUID)) await this.#s.clean(cleanXMP, [[start + 16, end]]);
    else if (mayEmbed && !this.#isEmbedded) await scanEmbedded(this.#s, [start, end]);
  }

  /**
   * Cleans Apple's keys and the items of HEIF, and returns the children of the box.
   * @param {Span} body
   */
  async #cleanMeta([start, end]) {
    const hasVersion = has(await this.#s.read([start, Math.min(start + 4, end)]), 0, '\0\0\0\0'); // QuickTime has none here
    const list = await this.#children([hasVersion ? start + 4 : start, end]);
    const bodies = new Map(list.map(({ kind, body }) => [kind, body]));
    const [keys, infos] = [bodies.get('keys'), bodies.get('iinf')];
    if (keys) await this.#cleanKeys(keys, bodies.get('ilst') ?? [0, 0]);
    if (infos) await this.#cleanItems(await this.#cleanersOf(infos), bodies.get('iloc') ?? [0, 0], bodies.get('idat')?.[0] ?? 0);
    return list;
  }

  /**
   * Blanks each key of a location, and its values. Both keep their places, because a value's type is its key's number.
   * @param {Span} keys
   * @param {Span} values
   */
  async #cleanKeys([start, end], values) {
    const locations = new Set();
    for (const [i, { body }] of (await this.#children([start + 8, end])).entries()) {
      if (!/(^|\.)location/i.test(asciiOf(await this.#s.load([body])))) continue;
      locations.add(i + 1);
      await this.#s.clean(overwriteWith('_'), [body]);
    }
    for (const item of await this.#children(values)) {
      if (!locations.has(item.number)) continue;
      for (const { body } of await this.#children(item.body)) {
        await this.#s.clean(overwriteWith('\0'), [[body[0] + 8, body[1]]]); // after its type and its language
      }
    }
  }

  /**
   * Returns the cleaner for each item of HEIF that is metadata, by its id.
   * @param {Span} infos
   */
  async #cleanersOf([start, end]) {
    /** @type {Map<number, Cleaner>} */
    const cleaners = new Map();
    const countBytes = has(await this.#s.read([start, start + 1]), 0, '\0') ? 2 : 4;
    for (const { body } of await this.#children([start + 4 + countBytes, end])) {
      const f = new Fields(await this.#s.load([body]));
      const version = f.next(4) >>> 24;
      const id = f.next(version > 2 ? 4 : 2);
      f.next(2); // the protection
      if (f.isShort || version < 2 || has(f.rest, 0, 'jpeg')) this.#s.isUnchecked = true;
      else if (has(f.rest, 0, 'Exif')) cleaners.set(id, cleanExifItem);
      else if (has(f.rest, 0, 'mime') && asciiOf(f.rest).includes('rdf+xml')) cleaners.set(id, cleanXMPItem);
    }
    return cleaners;
  }

  /**
   * Follows the box iloc to the items that have a cleaner (ISO 14496-12, 8.11.3).
   * @param {Map<number, Cleaner>} cleaners
   * @param {Span} locations
   * @param {number} inline the start of the items within the box meta
   */
  async #cleanItems(cleaners, locations, inline) {
    const f = new Fields(await this.#s.load([locations]));
    const [version, sizes] = [f.next(4) >>> 24, f.next(2)];
    const [offsetBytes, lengthBytes, baseBytes] = [sizes >> 12, sizes >> 8 & 15, sizes >> 4 & 15];
    const [indexBytes, methodBytes] = version === 0 ? [0, 0] : [sizes & 15, 2];
    const idBytes = version === 2 ? 4 : 2;
    for (let count = f.next(idBytes); count > 0 && lengthBytes > 0 && !f.isShort; count--) {
      const [id, method, otherFile, base] = [f.next(idBytes), f.next(methodBytes) & 15, f.next(2), f.next(baseBytes)];
      /** @type {Span[]} */
      const spans = [];
      for (let extents = f.next(2); extents > 0 && !f.isShort; extents--) {
        f.next(indexBytes);
        const start = (method === 1 ? inline : this.#start) + base + f.next(offsetBytes);
        spans.push([start, start + f.next(lengthBytes)]);
      }
      const cleaner = cleaners.get(id);
      if (cleaner && method <= 1 && otherFile === 0 && !f.isShort) {
        await this.#s.clean(cleaner, spans);
        cleaners.delete(id);
      }
    }
    if (cleaners.size > 0) this.#s.isUnchecked = true;
  }
}

/**
 * @param {string} text is repeated
 * @returns {Cleaner}
 */
function overwriteWith(text) {
  return (block) => {
    for (let i = 0; i < block.length; i++) block[i] = text.charCodeAt(i % text.length);
    return true;
  };
}

/** @type {Cleaner} It takes Exif that follows its own offset. */
function cleanExifItem(block) {
  return cleanExif(block.subarray(4 + numberOf(block, 0, 4)));
}

/** @type {Cleaner} It takes XMP that may be compressed. */
function cleanXMPItem(block) {
  return asciiOf(block).includes('xmlns') && cleanXMP(block);
}

/** Reads big-endian numbers. */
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
}
