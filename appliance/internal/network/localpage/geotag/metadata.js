// Overwrites the position in Exif and in XMP.
/* global has, asciiOf, numberOf */
/* exported cleanExif */
'use strict';

// The tags of Exif that lead to a position.
const XMP_TAG = 0x02bc;
const EXIF_TAG = 0x8769;
const GPS_TAG = 0x8825;
const POSITION_TAGS = [2, 4, 6, 20, 22, 28]; // latitude, longitude and altitude; the destination; the area's name

const ENTRY_BYTES = 12;
const UNIT_BYTES = [1, 1, 1, 2, 4, 8, 1, 1, 2, 4, 8, 4, 8]; // for each type of value
const MAX_DIRECTORIES = 8;

/** Matches exif:GPSLatitude, and the names that drones and apps use. */
const XMP_NAME = String.raw`[\w.-]{1,40}:(?:gps\w*|\w{0,40}(?:latitude|longt?itude|altitude)|\w{0,40}target(?:lat|lon))`;
/** Matches an attribute with its value, or the start of an element. Group 1 or 2 has the name. */
const XMP_PROPERTY = String.raw`[ \t\r\n](${XMP_NAME})[ \t\r\n]*=[ \t\r\n]*(?:"[^"]*"|'[^']*')|<(${XMP_NAME})[ \t\r\n/>]`;
const BLANK = 0x20;

/** @type {Cleaner} It empties each GPS directory that has a position. */
function cleanExif(block) {
  const tiff = block.subarray(has(block, 0, 'Exif\0\0') ? 6 : 0);
  const hasHeader = has(tiff, 0, 'II*\0') || has(tiff, 0, 'MM\0*');
  return hasHeader && tiff.length >= 8 && new Exif(tiff, 4 * block.length).clean();
}

class Exif {
  #block;
  #room;
  #isLittleEndian;
  #isDamaged = false;

  /**
   * @param {Block} block
   * @param {number} room for all that is read, because entries that share one value could cause any amount of work
   */
  constructor(block, room) {
    this.#block = block;
    this.#room = room;
    this.#isLittleEndian = has(block, 0, 'II');
  }

  clean() {
    const queue = [this.#number(this.#block, 4, 4)];
    for (let i = 0; i < Math.min(queue.length, MAX_DIRECTORIES); i++) {
      for (const offset of this.#cleanDirectory(queue[i] ?? 0)) {
        if (offset !== 0 && queue.length <= MAX_DIRECTORIES && !queue.includes(offset)) queue.push(offset);
      }
    }
    return !this.#isDamaged && queue.length <= MAX_DIRECTORIES;
  }

  /**
   * Returns the offsets of the directories to which this one leads.
   * @param {number} offset
   */
  #cleanDirectory(offset) {
    const entries = this.#entriesAt(offset);
    if (!entries) return [];
    const next = [];
    for (const entry of entries) {
      const [tag, pointer] = [this.#number(entry, 0, 2), this.#number(entry, 8, 4)];
      if (tag === EXIF_TAG) next.push(pointer);
      if (tag === GPS_TAG && pointer !== 0) this.#cleanGPS(pointer);
      if (tag === XMP_TAG && !cleanXMP(this.#valueOf(entry) ?? new Uint8Array())) this.#isDamaged = true;
    }
    const end = offset + 2 + ENTRY_BYTES * entries.length;
    if (end + 4 <= this.#block.length) next.push(this.#number(this.#block, end, 4));
    return next;
  }

  /**
   * Spares a directory without a position, which many cameras write into each photo.
   * @param {number} offset
   */
  #cleanGPS(offset) {
    const entries = this.#entriesAt(offset) ?? [];
    if (!entries.some((entry) => POSITION_TAGS.includes(this.#number(entry, 0, 2)))) return;
    for (const entry of entries) {
      this.#valueOf(entry)?.fill(0);
      entry.fill(0);
    }
    this.#block.fill(0, offset, offset + 2);
  }

  /** @param {number} offset */
  #entriesAt(offset) {
    const count = this.#slice(offset, 2);
    const all = count && this.#slice(offset + 2, ENTRY_BYTES * this.#number(count, 0, 2));
    return all && Array.from({ length: all.length / ENTRY_BYTES }, (_, i) => all.subarray(i * ENTRY_BYTES, (i + 1) * ENTRY_BYTES));
  }

  /** @param {Block} entry */
  #valueOf(entry) {
    const length = (UNIT_BYTES[this.#number(entry, 2, 2)] ?? 1) * this.#number(entry, 4, 4);
    return length <= 4 ? entry.subarray(8, 8 + length) : this.#slice(this.#number(entry, 8, 4), length);
  }

  /**
   * Returns a range after the header.
   * @param {number} offset
   * @param {number} length
   */
  #slice(offset, length) {
    if (offset < 8 || offset + length > this.#block.length || length > this.#room) {
      this.#isDamaged = true;
      return undefined;
    }
    this.#room -= length;
    return this.#block.subarray(offset, offset + length);
  }

  /**
   * @param {Block} bytes
   * @param {number} offset
   * @param {number} length
   */
  #number(bytes, offset, length) {
    return numberOf(bytes, offset, length, this.#isLittleEndian);
  }
}

/** @type {Cleaner} It replaces the properties of a position with blanks. */
function cleanXMP(block) {
  const [xml, property] = [asciiOf(block), new RegExp(XMP_PROPERTY, 'gi')];
  for (let match = property.exec(xml); match; match = property.exec(xml)) {
    const name = match[1] ?? match[2] ?? '';
    const end = match[1] ? property.lastIndex : endOfElement(xml, match.index, name);
    if (end < 0) {
      block.fill(BLANK, match.index);
      return false;
    }
    if (!name.startsWith('xmlns:') && !name.endsWith(':GPSVersionID')) block.fill(BLANK, match.index, end);
    property.lastIndex = end;
  }
  return !asciiOf(block).includes('<\0'); // UTF-16
}

/**
 * Returns the offset after the element at start, or -1.
 * @param {string} xml
 * @param {number} start
 * @param {string} name
 */
function endOfElement(xml, start, name) {
  const after = (/** @type {number} */ from, /** @type {string} */ text) => {
    const i = from < 0 ? -1 : xml.indexOf(text, from);
    return i < 0 ? -1 : i + text.length;
  };
  const end = after(start, '>');
  return end < 0 || xml[end - 2] === '/' ? end : after(after(end, `</${name}`), '>');
}
