// Finds the metadata of JPEG, PNG and WebP.
/* global has, asciiOf, numberOf, cleanExif, cleanXMP, scanMovie */
/* exported scanJPEG, scanPNG, scanWebP */
'use strict';

/** @typedef {{id: string, offset: number, text: Span}} Extension A segment of extended XMP, with its offset in the whole text. */

// The texts with which the metadata of a JPEG begins.
const EXIF_SIGNATURE = 'Exif\0';
const XMP_SIGNATURE = 'http://ns.adobe.com/xap/1.0/\0';
const EXTENDED_SIGNATURE = 'http://ns.adobe.com/xmp/extension/\0';
const SEARCH_BYTES = 256 << 10;

const XMP_KEYWORD = 'XML:com.adobe.xmp\0';
/** The keywords of compressed XMP, and of what ImageMagick makes of Exif. */
const UNREADABLE_KEYWORDS = [XMP_KEYWORD, 'Raw profile type exif', 'Raw profile type APP1', 'Raw profile type xmp', 'exif:GPS'];

/** @param {Scanner} s */
async function scanJPEG(s) {
  await scanEmbedded(s, [0, s.size]);
  if (!await reachesPixels(s)) s.isUnchecked = true;
}

/**
 * Reports whether the segments of a JPEG lead to its first scan.
 * @param {Scanner} s
 */
async function reachesPixels(s) {
  for (let at = 2; ;) {
    const header = await s.read([at, at + 4]);
    if (header?.[0] !== 0xff) return false;
    if (header[1] === 0xda) return true;
    at += header[1] === 0xff ? 1 : 2 + numberOf(header, 2, 2); // 0xff is padding
  }
}

/**
 * Cleans all JPEG segments and videos in a range. It goes by their signatures, because each maker has its own way to append
 * further images and the video of a motion photo.
 * @param {Scanner} s
 * @param {Span} span
 */
async function scanEmbedded(s, [first, end]) {
  const extensions = [];
  for (let start = first; start < end; start += SEARCH_BYTES) {
    const piece = await s.read([start, Math.min(start + SEARCH_BYTES + EXTENDED_SIGNATURE.length, end)]);
    if (!piece) break;
    const text = asciiOf(piece);
    for (const i of indexesOf(text, EXIF_SIGNATURE)) {
      const body = await segmentAt(s, start + i);
      if (body) await s.clean(cleanExif, [[body[0] + EXIF_SIGNATURE.length + 1, body[1]]]);
    }
    for (const i of indexesOf(text, XMP_SIGNATURE)) {
      const body = await segmentAt(s, start + i);
      if (body) await s.clean(cleanXMP, [body]);
    }
    for (const i of indexesOf(text, EXTENDED_SIGNATURE)) {
      const extension = await extensionAt(s, start + i);
      if (extension) extensions.push(extension);
    }
    for (const i of indexesOf(text, 'ftyp')) {
      const at = start + i - 4;
      if (at >= first && has(await s.read([at, at + 3]), 0, '\0\0\0')) await scanMovie(s, [at, end], true); // that box is short
    }
  }
  await cleanExtensions(s, extensions);
}

/**
 * Returns where a signature begins within the first SEARCH_BYTES.
 * @param {string} text
 * @param {string} signature
 */
function indexesOf(text, signature) {
  const indexes = [];
  for (let i = text.indexOf(signature); i >= 0 && i < SEARCH_BYTES; i = text.indexOf(signature, i + 1)) indexes.push(i);
  return indexes;
}

/**
 * Returns the body of an APP1 segment, if one begins at start. Of a file that is cut off, it returns what is left.
 * @param {Scanner} s
 * @param {number} start
 * @returns {Promise<Span | undefined>}
 */
async function segmentAt(s, start) {
  const header = await s.read([start - 4, start]);
  return header && has(header, 0, '\xff\xe1') ? [start, Math.min(start - 2 + numberOf(header, 2, 2), s.size)] : undefined;
}

/**
 * @param {Scanner} s
 * @param {number} start
 * @returns {Promise<Extension | undefined>}
 */
async function extensionAt(s, start) {
  const [body, at] = [await segmentAt(s, start), start + EXTENDED_SIGNATURE.length];
  const header = body && await s.read([at, at + 40]);
  return body && header && { id: asciiOf(header.subarray(0, 32)), offset: numberOf(header, 36, 4), text: [at + 40, body[1]] };
}

/**
 * Joins the segments of each text, because a property may lie in two.
 * @param {Scanner} s
 * @param {Extension[]} extensions
 */
async function cleanExtensions(s, extensions) {
  /** @type {Map<string, {spans: Span[], length: number}>} */
  const texts = new Map();
  for (const { id, offset, text } of extensions.sort((a, b) => a.offset - b.offset)) {
    const whole = texts.get(id) ?? { spans: [], length: 0 };
    if (offset !== whole.length) s.isUnchecked = true;
    whole.spans.push(text);
    whole.length += text[1] - text[0];
    texts.set(id, whole);
  }
  for (const { spans } of texts.values()) await s.clean(cleanXMP, spans);
}

/** @param {Scanner} s */
async function scanPNG(s) {
  for (let at = 8; ;) {
    const header = await s.read([at, at + 8]);
    if (!header || has(header, 4, 'IEND')) return;
    const end = at + 12 + numberOf(header, 0, 4);
    if (['eXIf', 'iTXt', 'tEXt', 'zTXt'].some((type) => has(header, 4, type))) await s.clean(cleanChunk, [[at + 4, end]]);
    at = end;
  }
}

/** @type {Cleaner} It takes a chunk of PNG, from its type to its checksum. */
function cleanChunk(block) {
  const chunk = block.subarray(0, -4);
  const isXMP = has(chunk, 0, `iTXt${XMP_KEYWORD}\0`) || has(chunk, 0, `tEXt${XMP_KEYWORD}`);
  if (!isXMP && !has(chunk, 0, 'eXIf')) return !UNREADABLE_KEYWORDS.some((keyword) => has(chunk, 4, keyword));
  const before = crc32(chunk);
  const isChecked = (isXMP ? cleanXMP : cleanExif)(chunk.subarray(4));
  const after = crc32(chunk);
  if (after !== before) block.set([24, 16, 8, 0].map((shift) => after >>> shift), chunk.length);
  return isChecked;
}

/** @param {Block} bytes */
function crc32(bytes) {
  let crc = ~0;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0xedb88320 : 0);
  }
  return ~crc;
}

/** @param {Scanner} s */
async function scanWebP(s) {
  for (let at = 12; at !== s.size;) {
    const header = await s.read([at, at + 8]);
    if (!header) return;
    const end = at + 8 + numberOf(header, 4, 4, true);
    if (has(header, 0, 'EXIF')) await s.clean(cleanExif, [[at + 8, end]]);
    if (has(header, 0, 'XMP ')) await s.clean(cleanXMP, [[at + 8, end]]);
    at = end + end % 2;
  }
}
