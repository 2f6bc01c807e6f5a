// Cuts a file into parts, and makes the attachment by which a message names them (docs/clients/parts.md).
/* global seal, sealBytes, newSealing, utf8, digestOf, readRange, UnreadableFile */
/* exported countParts, Parts, linkedData, LONGEST_LINK */
'use strict';

/** @typedef {Payload & {bytes: number}} Part A piece of a file with so many bytes, in its envelope. */

const PART_BYTES = 512 << 10; // its envelope passes a proxy that takes 1 MiB
const PIECE_TYPE = 'application/octet-stream';
const LONGEST_LINK = `part:${'x'.repeat(43)}:${PART_BYTES}`;

/** @param {File} file */
function countParts(file) {
  return Math.ceil(file.size / PART_BYTES);
}

/** The parts of one file. Each keeps its bytes, so that a message that names them does too, and arrives once. */
class Parts {
  #file;
  #recipient;
  #isRaw;
  /** @type {Sealing[]} */
  #sealings = [];
  /** @type {string[]} The links of the parts that have been sealed. */
  links = [];

  /**
   * @param {File} file
   * @param {Offer} offer
   */
  constructor(file, offer) {
    this.#file = file;
    this.#recipient = offer;
    this.#isRaw = offer.rawParts;
  }

  /**
   * Seals the next part, or an earlier one again. It throws an UnreadableFile if that one's content has changed.
   * @param {number} index from 0
   * @returns {Promise<Part>}
   */
  async seal(index) {
    const file = this.#file;
    const piece = await readRange(file, index * PART_BYTES, Math.min((index + 1) * PART_BYTES, file.size));
    const sealing = this.#sealings[index] ??= await newSealing(this.#recipient);
    const envelope = this.#isRaw
      ? await sealBytes(piece, this.#recipient, { cty: PIECE_TYPE, holdmail_part: true }, sealing)
      : await seal(contentOfPart(file, index, piece), this.#recipient, { holdmail_part: true }, sealing);
    const link = `part:${await digestOf(envelope)}:${piece.length}`;
    this.links[index] ??= link;
    if (link !== this.links[index]) throw new UnreadableFile(file); // these bytes must not leave the page
    return { envelope, bytes: piece.length };
  }
}

/**
 * Returns the message of a part that is not raw.
 * @param {File} file
 * @param {number} index from 0
 * @param {Bytes} piece
 * @returns {Content}
 */
function contentOfPart(file, index, piece) {
  const content = `Part ${index + 1} of ${countParts(file)} of ${file.name}. A current holdmail joins the parts by itself. Otherwise, save them all, and join them in order with cat.`;
  const filename = `${file.name}.${String(index + 1).padStart(3, '0')}`;
  return { body: { content }, attachments: [{ id: '1', filename, media_type: PIECE_TYPE, data: { base64: piece } }] };
}

/** @param {string[]} links */
async function linkedData(links) {
  return { links, hash: await digestOf(utf8(links.join(' '))) }; // other wallets refuse links without a hash
}
