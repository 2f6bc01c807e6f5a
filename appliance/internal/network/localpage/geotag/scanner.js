// Finds the position in a picture or video, and says which bytes to overwrite to remove it.
// The files of this folder follow those of the Go package geotag, whose tests check both.
/* global scanJPEG, scanPNG, scanWebP, scanMovie, beginsWithBox */
/* exported scanForPositions, has, asciiOf, numberOf */
'use strict';

/**
 * @typedef {Uint8Array<ArrayBuffer>} Block
 * @typedef {[start: number, end: number]} Span A range of the file.
 * @typedef {{offset: number, bytes: Block}} Patch
 * @typedef {(block: Block) => boolean} Cleaner It overwrites the positions in metadata, and reports whether it could check all of that.
 */

// Limits of the work for one file. A file that reaches one is unchecked.
const MAX_READS = 50_000;
const MAX_LOADED_BYTES = 32 << 20; // of metadata
const MAX_PATCHES = 256;

const MEDIA_NAME = /\.(jpe?g|hei[cf]|avif|png|webp|gif|bmp|tiff?|dng|mp4|m4v|mov|3gp|mkv|webm|avi|mpe?g|m2ts|mts|ogv)$/i;
const OTHER_FORMATS = [
  'GIF87a', 'GIF89a', '8BPS\0', '\xff\x0a', '\0\0\0\x0cJXL ', '\0\0\0\x0cjP  ',
  'II*\0', 'MM\0*', 'II+\0', 'MM\0+', 'IIRO\x08', 'IIU\0', 'FUJIFILMCCD', // TIFF and the raw formats of cameras
  '\x1aE\xdf\xa3', 'FLV\x01', '\x30\x26\xb2\x75', '\0\0\x01\xba', // Matroska, Flash, Windows Media and MPEG
];

/**
 * Returns the patches that remove the positions if they are applied in their order, and whether a position may be left.
 * The content decides the format. The name only makes a file of no known format unchecked.
 * @param {{name: string, size: number}} file
 * @param {(start: number, end: number) => Promise<Block | undefined>} readAt returns nothing if it fails
 */
async function scanForPositions({ name, size }, readAt) {
  const s = new Scanner(size, readAt);
  const head = new Uint8Array(12);
  head.set(await s.read([0, Math.min(size, 12)]) ?? []);
  const isAVI = has(head, 0, 'RIFF') && has(head, 8, 'AVI ');
  if (has(head, 0, '\xff\xd8\xff')) await scanJPEG(s);
  else if (has(head, 0, '\x89PNG\r\n\x1a\n')) await scanPNG(s);
  else if (has(head, 0, 'RIFF') && has(head, 8, 'WEBP')) await scanWebP(s);
  else if (beginsWithBox(head, size)) await scanMovie(s, [0, size], false);
  else s.isUnchecked ||= isAVI || OTHER_FORMATS.some((signature) => has(head, 0, signature)) || MEDIA_NAME.test(name);
  return { patches: s.patches, isUnchecked: s.isUnchecked };
}

/**
 * Overwrites the positions in a piece of a file.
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
  isUnchecked = false;
  #readAt;
  #reads = 0;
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
   * Returns a range, which the caller must not change. If it cannot, the file is unchecked.
   * @param {Span} span
   */
  async read(span) {
    const bytes = ++this.#reads <= MAX_READS && this.#contains(span) ? await this.#readAt(...span) : undefined;
    if (!bytes) this.isUnchecked = true;
    return bytes;
  }

  /** @param {Span} span */
  #contains([start, end]) {
    return 0 <= start && start <= end && end <= this.size;
  }

  /**
   * Is like read for metadata, which may lie in several ranges. It applies the patches so far.
   * @param {Span[]} spans
   */
  async load(spans) {
    const pieces = [];
    for (const [start, end] of spans) {
      if (!this.#contains([start, end]) || this.#loadedBytes + end - start > MAX_LOADED_BYTES) {
        this.isUnchecked = true;
        return undefined;
      }
      this.#loadedBytes += end - start;
      const piece = (await this.read([start, end]))?.slice();
      if (!piece) return undefined;
      applyPatches(this.patches, piece, start);
      pieces.push(piece);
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
   * Loads a block, and adds a patch for each of its ranges that the cleaner changes.
   * @param {Cleaner} cleaner
   * @param {Span[]} spans
   */
  async clean(cleaner, spans) {
    const before = await this.load(spans);
    if (!before) return;
    const after = before.slice();
    if (!cleaner(after)) this.isUnchecked = true;
    let from = 0;
    for (const [start, end] of spans) {
      const to = from + end - start;
      this.#patch(start, before.subarray(from, to), after.subarray(from, to));
      from = to;
    }
  }

  /**
   * Adds the bytes from the first difference to the last.
   * @param {number} offset
   * @param {Block} before
   * @param {Block} after
   */
  #patch(offset, before, after) {
    let [start, end] = [0, after.length];
    while (start < end && before[start] === after[start]) start++;
    while (start < end && before[end - 1] === after[end - 1]) end--;
    if (start === end) return;
    if (this.patches.length === MAX_PATCHES) this.isUnchecked = true;
    else this.patches.push({ offset: offset + start, bytes: after.slice(start, end) });
  }
}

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
