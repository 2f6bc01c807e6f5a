// Cleans JPEG, PNG and WebP.
/* global from, first, has, isOneOf, asciiOf, asciiBytes, numberOf, cleanExif, cleanXMP */
/* exported scanJPEG, scanPNG, scanWebP */
'use strict';

const XMP_SIGNATURE = 'http://ns.adobe.com/xap/1.0/\0';
const ISO_SIGNATURE = 'urn:iso:std:iso:ts:21496:-1\0'; // of a gain map
const GAIN_MAP_SIGN = /hdrgm:|HDRGainMap|ts:21496/;
const END_OF_PIXELS = /\xff[^\0\xd0-\xd7\xff]/; // 0xd0 to 0xd7 restart the decoder

// The chunks that may stay.
const PNG_CHUNKS = 'IHDR,PLTE,IDAT,IEND,tRNS,bKGD,pHYs,sBIT,gAMA,cHRM,sRGB,iCCP,cICP,mDCV,cLLI,acTL,fcTL,fdAT,CgBI';
const WEBP_CHUNKS = 'VP8 ,VP8L,VP8X,ALPH,ANIM,ICCP';

/**
 * Keeps the first image, and a gain map that follows it. Previews, the video of a motion photo and trailers go.
 * @param {Scanner} s
 */
async function scanJPEG(s) {
  let end = await scanImage(s, 0);
  const next = await s.peek(end, 4096);
  if (has(next, 0, '\xff\xd8\xff') && GAIN_MAP_SIGN.test(asciiOf(next))) end = await scanImage(s, end);
  s.blank([end, s.size]);
}

/**
 * Cleans the JPEG at start, and returns its end. A damaged one ends with the file.
 * @param {Scanner} s
 * @param {number} start
 */
async function scanImage(s, start) {
  for (let at = start + 2; ;) {
    const header = await s.peek(at, 4 + XMP_SIGNATURE.length) ?? new Uint8Array();
    const marker = header[0] === 0xff ? header[1] ?? 0 : 0;
    if (marker === 0xd9) return at + 2;
    if (marker === 0xff) { // padding
      at++;
      continue;
    }
    const hasLength = header.length >= 4 && marker >= 0xc0 && (marker < 0xd0 || marker > 0xd9);
    if (!s.need(hasLength)) return s.size;
    const end = Math.min(at + 2 + numberOf(header, 2, 2), s.size);
    if (marker >= 0xe0) await cleanSegment(s, marker, header.subarray(4), [at + 4, end]); // the others are for the decoder
    at = marker === 0xda ? await s.find([end, s.size], END_OF_PIXELS) : end;
  }
}

/**
 * Cleans a comment, or an application's segment.
 * @param {Scanner} s
 * @param {number} marker
 * @param {Block} head of the body
 * @param {Span} body
 */
async function cleanSegment(s, marker, head, body) {
  const is = (/** @type {number} */ m, /** @type {string} */ signature) => marker === m && has(head, 0, signature);
  if (is(0xe0, 'JFIF\0') || is(0xee, 'Adobe')) s.blank(from(body, 12)); // they have the colour model, and then any thumbnail
  else if (is(0xe1, 'Exif\0') || is(0xe2, 'MPF\0')) await s.clean(cleanExif, body);
  else if (is(0xe1, XMP_SIGNATURE)) await s.clean(cleanXMP, from(body, XMP_SIGNATURE.length));
  else if (!is(0xe2, 'ICC_PROFILE\0') && !is(0xe2, ISO_SIGNATURE)) s.blank(body);
}

/** @param {Scanner} s */
async function scanPNG(s) {
  for (let at = 8; ;) {
    const header = await s.read([at, at + 8]);
    if (!header) return;
    if (has(header, 4, 'IEND')) return s.blank([at + 12, s.size]);
    const end = at + 12 + numberOf(header, 0, 4);
    if (!isOneOf(asciiOf(header.subarray(4)), PNG_CHUNKS)) await s.clean(cleanChunk, [at + 4, end]);
    at = end;
  }
}

/** @type {Cleaner} It takes a chunk of PNG, from its type to its checksum. Decoders skip the type frEe. */
function cleanChunk(block) {
  const [kept, isExif] = [new Uint8Array(block.length), has(block, 0, 'eXIf')];
  kept.set(asciiBytes(isExif ? 'eXIf' : 'frEe'));
  if (isExif) kept.set(cleanExif(block.subarray(4, -4)), 4);
  new DataView(kept.buffer).setInt32(kept.length - 4, crc32(kept.subarray(0, -4)));
  return kept;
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

/**
 * @param {Scanner} s
 * @param {Block} head
 */
async function scanWebP(s, head) {
  const end = 8 + numberOf(head, 4, 4, true);
  let at = 12;
  while (at < end) {
    const header = await s.read([at, at + 8]);
    if (!header) return;
    const kind = asciiOf(header.subarray(0, 4));
    /** @type {Span} */
    let body = [at + 8, at + 8 + numberOf(header, 4, 4, true)];
    if (kind === 'ANMF') body = first(body, 16); // the chunks of a frame follow its place and time
    else if (kind === 'EXIF') await s.clean(cleanExif, body);
    else if (kind === 'XMP ') await s.clean(cleanXMP, body);
    else if (!isOneOf(kind, WEBP_CHUNKS)) {
      s.patch(at, asciiBytes('JUNK'));
      s.blank(body);
    }
    at = body[1] + body[1] % 2;
  }
  if (s.need(12 < at && at <= Math.min(end, s.size) + 1)) s.blank([at, s.size]); // some writers leave out the last padding
}
