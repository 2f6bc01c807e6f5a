// Says which bytes of a picture or video to overwrite, so that only its picture, sound, orientation, colour and time of capture stay.
// The files of this folder follow those of the Go package geotag, whose tests check both.
/* global scanJPEG, scanPNG, scanWebP, Movie, beginsWithBox */
/* exported scanForPositions, applyPatches, from, first, has, isOneOf, asciiOf, asciiBytes, numberOf */
'use strict';

/**
 * @typedef {Uint8Array<ArrayBuffer>} Block
 * @typedef {[start: number, end: number]} Span A range of the file.
 * @typedef {{offset: number, bytes: Block}} Patch
 * @typedef {(block: Block) => Block} Cleaner It returns what may stay of a block of metadata, with the same length.
 */

// Limits of the work for one file. A file that reaches one is unclean.
const MAX_READ_BYTES = 1 << 30;
const MIN_READ_BYTES = 16 << 10; // a shorter read counts as this much
const MAX_LOADED_BYTES = 64 << 20; // of metadata
const MAX_PATCHES = 1000;

const SEARCH_BYTES = 256 << 10;

const MEDIA_NAME = /\.(jpe?g|jxl|hei[cf]|avif|png|webp|gif|bmp|svgz?|tiff?|dng|crw|x3f|mp4|m4v|mov|3gp|mkv|webm|avi|mpe?g|mxf|ogv|xmp)$/i;
const OTHER_FORMATS = [
  'GIF87a', 'GIF89a', '8BPS\0', '\0\0\0\x0cJXL ', '\0\0\0\x0cjP  ', '<?xpacket', '<x:xmpmeta',
  'II*\0', 'MM\0*', 'II+\0', 'MM\0+', 'IIRO\x08', 'IIU\0', 'FUJIFILMCCD', // TIFF and the raw formats of cameras
  '\x1aE\xdf\xa3', 'FLV\x01', '\x30\x26\xb2\x75', '\0\0\x01\xba', // Matroska, Flash, Windows Media and MPEG
];

/**
 * Returns the patches that remove the metadata if they are applied in their order, and whether some may be left.
 * The content decides the format. The name only makes a file of no known format unclean.
 * @param {{name: string, size: number}} file
 * @param {(start: number, end: number) => Promise<Block | undefined>} readAt returns nothing if it fails
 */
async function scanForPositions({ name, size }, readAt) {
  const s = new Scanner(size, readAt);
  const head = await s.peek(0, 1024) ?? new Uint8Array();
  if (has(head, 0, '\xff\xd8\xff')) await scanJPEG(s);
  else if (has(head, 0, '\x89PNG\r\n\x1a\n')) await scanPNG(s);
  else if (has(head, 0, 'RIFF') && has(head, 8, 'WEBP')) await scanWebP(s, head);
  else if (isOtherFormat(head)) s.isUnclean = true;
  else if (beginsWithBox(head, size)) await new Movie(s).scan();
  else s.isUnclean ||= size > 0 && MEDIA_NAME.test(name);
  return { patches: s.patches, isUnclean: s.isUnclean };
}

/** @param {Block} head */
function isOtherFormat(head) {
  const hasPackets = (/** @type {number} */ start, /** @type {number} */ length) => // of an MPEG transport stream
    has(head, start, 'G@') && has(head, start + length, 'G') && has(head, start + 2 * length, 'G');
  const [isAVI, isCanonRaw] = [has(head, 0, 'RIFF') && has(head, 8, 'AVI '), has(head, 4, 'ftypcrx ')];
  return isAVI || isCanonRaw || hasPackets(0, 188) || hasPackets(4, 192) || OTHER_FORMATS.some((signature) => has(head, 0, signature));
}

/**
 * Overwrites the metadata in a piece of a file.
 * @param {Patch[]} patches
 * @param {Block} piece
 * @param {number} start of the piece
 */
function applyPatches(patches, piece, start) {
  for (const { offset, bytes } of patches) {
    const [from, to] = [Math.max(offset, start), Math.min(offset + bytes.length, start + piece.length)];
    if (from < to) piece.set(bytes.subarray(from - offset, to - offset), from - start);
  }
}

/** Reads a file within the limits, and collects the result. It goes on after damage, to remove what it can. */
class Scanner {
  /** @type {Patch[]} */
  patches = [];
  isUnclean = false;
  #readAt;
  #readBytes = 0;
  #loadedBytes = 0;

  /**
   * @param {number} size
   * @param {(start: number, end: number) => Promise<Block | undefined>} readAt
   */
  constructor(size, readAt) {
    this.size = size;
    this.#readAt = readAt;
  }

  /**
   * Makes the file unclean unless a condition holds, and returns the condition.
   * @param {boolean} holds
   */
  need(holds) {
    this.isUnclean ||= !holds;
    return holds;
  }

  /** @param {Span} span */
  #contains([start, end]) {
    return 0 <= start && start <= end && end <= this.size;
  }

  /** @param {Span} span of metadata, which is counted */
  #mayLoad([start, end]) {
    this.#loadedBytes += Math.max(end - start, 0);
    return this.need(this.#contains([start, end]) && this.#loadedBytes <= MAX_LOADED_BYTES);
  }

  /**
   * Returns a range, which the caller must not change. If it cannot, the file is unclean.
   * @param {Span} span
   */
  async read([start, end]) {
    this.#readBytes += Math.max(end - start, MIN_READ_BYTES);
    const bytes = this.#contains([start, end]) && this.#readBytes <= MAX_READ_BYTES ? await this.#readAt(start, end) : undefined;
    this.need(bytes !== undefined);
    return bytes;
  }

  /**
   * Is like read, but stops at the end of the file.
   * @param {number} start
   * @param {number} length
   */
  peek(start, length) {
    return this.read(first(from([0, this.size], start), length));
  }

  /**
   * Returns the offset of the first match in a range, or the end of the range.
   * @param {Span} span
   * @param {RegExp} pattern matches at most three bytes
   */
  async find(span, pattern) {
    for (let rest = span; rest[0] < rest[1]; rest = from(rest, SEARCH_BYTES)) {
      const piece = await this.read(first(rest, SEARCH_BYTES + 2));
      if (!piece) break;
      const i = asciiOf(piece).search(pattern);
      if (i >= 0) return rest[0] + i;
    }
    return span[1];
  }

  /**
   * Is like read for metadata, which may lie in several ranges.
   * @param {Span[]} spans
   */
  async load(...spans) {
    const pieces = [];
    for (const span of spans) {
      const piece = this.#mayLoad(span) && await this.read(span);
      if (!piece) return undefined;
      pieces.push(piece.slice()); // a view would hold all that the reader has read with it
    }
    const block = new Uint8Array(pieces.reduce((sum, { length }) => sum + length, 0));
    let filled = 0;
    for (const piece of pieces) {
      block.set(piece, filled);
      filled += piece.length;
    }
    return block;
  }

  /**
   * Loads a block, and adds a patch for each of its ranges if the cleaner changes it.
   * @param {Cleaner} cleaner
   * @param {Span[]} spans
   */
  async clean(cleaner, ...spans) {
    const before = await this.load(...spans);
    if (!before?.length) return;
    let after = cleaner(before);
    if (after.every((byte, i) => byte === before[i])) return;
    for (const [start, end] of spans) {
      this.patch(start, after.subarray(0, end - start));
      after = after.subarray(end - start);
    }
  }

  /** @param {Span} span is overwritten with zeros */
  blank([start, end]) {
    if (start < end && this.#mayLoad([start, end])) this.patch(start, new Uint8Array(end - start));
  }

  /**
   * @param {number} offset
   * @param {Block} bytes
   */
  patch(offset, bytes) {
    if (bytes.length > 0 && this.need(this.patches.length < MAX_PATCHES)) this.patches.push({ offset, bytes });
  }
}

/** @type {(span: Span, n: number) => Span} Returns a range without its first n bytes. It may be empty. */
const from = ([start, end], n) => [Math.min(start + n, end), end];

/** @type {(span: Span, n: number) => Span} Returns at most the first n bytes of a range. */
const first = ([start, end], n) => [start, Math.min(start + n, end)];

/** @type {(kind: string, list: string) => boolean} Reports whether a list with commas has a type of box or chunk. */
const isOneOf = (kind, list) => list.split(',').includes(kind);

/** @param {string} ascii */
const asciiBytes = (ascii) => new TextEncoder().encode(ascii);

/**
 * Reports whether bytes have a text at an offset. Each character stands for one byte.
 * @param {Block | undefined} bytes
 * @param {number} offset
 * @param {string} text
 */
function has(bytes, offset, text) {
  return [...text].every((character, i) => bytes?.[offset + i] === character.charCodeAt(0));
}

/**
 * Returns a text with one character for each byte, in which to search for ASCII.
 * @param {Block | undefined} bytes
 */
function asciiOf(bytes) {
  return new TextDecoder('latin1').decode(bytes);
}

/**
 * Returns a number of any length. A huge one is cut down to one that is still beyond any file.
 * @param {Block} bytes
 * @param {number} offset
 * @param {number} length
 */
function numberOf(bytes, offset, length, isLittleEndian = false) {
  const digits = [...bytes.subarray(offset, offset + length)];
  return (isLittleEndian ? digits.reverse() : digits).reduce((n, digit) => Math.min(256 * n + digit, 2 ** 48), 0);
}
