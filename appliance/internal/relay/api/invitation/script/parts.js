// Cuts a file into parts, and makes the attachment by which a message names them (docs/clients/parts.md).
/* global seal, newSealing, utf8, digestOf, readRange, UnreadableFile */
/* exported countParts, Parts, linkedData, LONGEST_LINK */
'use strict';

/**
 * @typedef {object} Part
 * @property {Bytes} envelope
 * @property {number} bytes of the file
 */

const PART_BYTES = 512 << 10; // its envelope passes a proxy that takes 1 MiB
const LONGEST_LINK = `part:${'x'.repeat(43)}:${PART_BYTES}`;

/** @param {File} file */
function countParts(file) {
  return Math.ceil(file.size / PART_BYTES);
}

/** The parts of one file. Each keeps its bytes, so that a message that names them does too, and arrives once. */
class Parts {
  #file;
  #recipient;
  /** @type {Sealing[]} */
  #sealings = [];
  /** @type {string[]} The links of the parts that have been sealed. */
  links = [];

  /**
   * @param {File} file
   * @param {Recipient} recipient
   */
  constructor(file, recipient) {
    this.#file = file;
    this.#recipient = recipient;
  }

  /**
   * Seals the next part, or an earlier one again. It throws an UnreadableFile if that one's content has changed.
   * @param {number} index from 0
   * @returns {Promise<Part>}
   */
  async seal(index) {
    const file = this.#file;
    const piece = await readRange(file, index * PART_BYTES, Math.min((index + 1) * PART_BYTES, file.size));
    const content = `Part ${index + 1} of ${countParts(file)} of ${file.name}. A current holdmail joins the parts by itself. Otherwise, save them all, and join them in order with cat.`;
    const filename = `${file.name}.${String(index + 1).padStart(3, '0')}`;
    const attachment = { id: '1', filename, media_type: 'application/octet-stream', data: { base64: piece } };
    const sealing = this.#sealings[index] ??= await newSealing(this.#recipient);
    const envelope = await seal({ body: { content }, attachments: [attachment] }, this.#recipient, { holdmail_part: true }, sealing);
    const link = `part:${await digestOf(envelope)}:${piece.length}`;
    this.links[index] ??= link;
    if (link !== this.links[index]) throw new UnreadableFile(file); // these bytes must not leave the page
    return { envelope, bytes: piece.length };
  }
}

/** @param {string[]} links */
async function linkedData(links) {
  return { links, hash: await digestOf(utf8(links.join(' '))) }; // other wallets refuse links without a hash
}
