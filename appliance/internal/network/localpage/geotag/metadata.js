// Keeps what may stay of Exif and of XMP.
/* global has, asciiOf, asciiBytes, numberOf */
/* exported cleanExif, cleanXMP */
'use strict';

// The tags of Exif that lead to further directories.
const EXIF_TAG = 0x8769;
const INTEROP_TAG = 0xa005;

/** @type {Record<number, number>} The tags that may stay, with the most bytes that their values have. */
const KEPT_TAGS = {
  0x0112: 4, [EXIF_TAG]: 4, [INTEROP_TAG]: 4, // the orientation
  0xa001: 4, 0x0001: 4, 0xa500: 8, 0x013e: 16, 0x013f: 48, // the colour space in two forms, gamma, white point and primaries
  0xb000: 4, 0xb001: 4, 0xb002: 256, // the index of a JPEG's images, which leads to the gain map
  0x9003: 20, 0x0132: 20, 0x9011: 7, // the time of capture in two forms, and its zone, which only the pages keep
};

const ENTRY_BYTES = 12;
const MAX_PREFIX_BYTES = 12; // before the header of Exif, where each format has its own signature
const UNIT_BYTES = [1, 1, 1, 2, 4, 8, 1, 1, 2, 4, 8, 4, 8]; // for each type of value

/** @type {Cleaner} What it cannot read does not stay. */
function cleanExif(block) {
  const kept = new Uint8Array(block.length);
  for (let at = 0; at <= MAX_PREFIX_BYTES && at + 8 <= block.length; at++) {
    if (!has(block, at, 'II*\0') && !has(block, at, 'MM\0*')) continue;
    kept.set(block.subarray(0, at + 8));
    copyDirectory(block.subarray(at), kept.subarray(at), { ...KEPT_TAGS }, 4);
    break;
  }
  return kept;
}

/**
 * Moves the entries that stay to the front of a directory. Their values keep their places.
 * @param {Block} tiff
 * @param {Block} kept
 * @param {Record<number, number>} tags each is taken once, so directories cannot loop
 * @param {number} pointer where the offset of the directory is
 */
function copyDirectory(tiff, kept, tags, pointer) {
  const isLittleEndian = has(tiff, 0, 'II');
  const number = (/** @type {number} */ at, /** @type {number} */ length) => numberOf(tiff, at, length, isLittleEndian);
  const start = number(pointer, 4);
  if (start < 8 || start + 2 > tiff.length) return;
  const end = Math.min(start + 2 + ENTRY_BYTES * number(start, 2), tiff.length);
  let count = 0;
  for (let at = start + 2; at + ENTRY_BYTES <= end; at += ENTRY_BYTES) {
    const [tag, offset] = [number(at, 2), number(at + 8, 4)];
    const length = (UNIT_BYTES[number(at + 2, 2)] ?? 4) * number(at + 4, 4);
    const isOutside = length > 4 && offset + length > tiff.length;
    if (length === 0 || length > (tags[tag] ?? 0) || isOutside) continue;
    delete tags[tag];
    kept.set(tiff.subarray(at, at + ENTRY_BYTES), start + 2 + ENTRY_BYTES * count++);
    if (length > 4) kept.set(tiff.subarray(offset, offset + length), offset);
    else if (tag === EXIF_TAG || tag === INTEROP_TAG) copyDirectory(tiff, kept, tags, at + 8);
  }
  kept.set(isLittleEndian ? [count, 0] : [0, count], start);
}

// What may stay of XMP: the orientation, and how to find and apply the gain map of an HDR photo.
const XMP_SPACES = 'hdrgm|HDRGainMap|HDRToneMap|apdi|G?Container';
const XMP_PROPERTY = String.raw`(?:${XMP_SPACES}):\w{1,40}|Item:(?:Mime|Semantic|Length|Padding)|tiff:Orientation`;
const XMP_VALUE = String.raw`[\w:/.#+-]{0,60}`;

/** It has groups for the slash of an end tag, the name, the attributes, and a value that follows. */
const XMP_TAG = new RegExp(String.raw`<(/?)([\w:.-]{1,60})([^<>]*)>(${XMP_VALUE})`, 'g');
/** It has a group for an element that may have a value. */
const KEPT_ELEMENT = new RegExp(`^(?:x:xmpmeta|rdf:(?:RDF|Description|Seq)|(rdf:li|${XMP_PROPERTY}))$`);
const KEPT_ATTRIBUTE = new RegExp(`[ \t\r\n](?:xmlns:(?:x|rdf|tiff|Item|${XMP_SPACES})|rdf:parseType|${XMP_PROPERTY})=["']${XMP_VALUE}["']`, 'g');

/** @type {Cleaner} Blanks follow what stays. */
function cleanXMP(block) {
  let [kept, depth] = ['', 0]; // the depth within an element that does not stay
  for (const [, slash, name = '', attributes = '', value] of asciiOf(block).matchAll(XMP_TAG)) {
    const [isEmpty, element] = [attributes.endsWith('/'), KEPT_ELEMENT.exec(name)];
    if (depth === 0 && element) {
      kept += `<${slash}${name}${attributes.match(KEPT_ATTRIBUTE)?.join('') ?? ''}${isEmpty ? '/' : ''}>`;
      if (element[1] && !slash && !isEmpty) kept += value;
    } else if (slash) {
      depth--;
    } else if (!isEmpty) {
      depth++;
    }
  }
  return asciiBytes(kept.padEnd(block.length));
}
