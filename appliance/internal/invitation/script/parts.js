// Cuts a file into parts, and makes the attachment by which a message names them (docs/clients/parts.md).
/* global seal, utf8, digestOf, readRange */
/* exported countParts, sealPart, linkedData, LONGEST_LINK */
'use strict';

/**
 * @typedef {object} Part
 * @property {Bytes} envelope
 * @property {string} link
 * @property {number} bytes of the file
 */

const PART_BYTES = 512 << 10; // its envelope passes a proxy that takes 1 MiB
const LONGEST_LINK = `part:${'x'.repeat(43)}:${PART_BYTES}`;

/** @param {File} file */
function countParts(file) {
  return Math.ceil(file.size / PART_BYTES);
}

/**
 * @param {File} file
 * @param {number} index from 0
 * @param {Recipient} recipient
 * @returns {Promise<Part>}
 */
async function sealPart(file, index, recipient) {
  const piece = await readRange(file, index * PART_BYTES, Math.min((index + 1) * PART_BYTES, file.size));
  const content = `Part ${index + 1} of ${countParts(file)} of ${file.name}. A current holdmail joins the parts by itself. Otherwise, save them all, and join them in order with cat.`;
  const filename = `${file.name}.${String(index + 1).padStart(3, '0')}`;
  const attachment = { id: '1', filename, media_type: 'application/octet-stream', data: { base64: piece } };
  const envelope = await seal({ body: { content }, attachments: [attachment] }, recipient, { holdmail_part: true });
  return { envelope, link: `part:${await digestOf(envelope)}:${piece.length}`, bytes: piece.length };
}

/** @param {string[]} links */
async function linkedData(links) {
  return { links, hash: await digestOf(utf8(links.join(' '))) }; // other wallets refuse links without a hash
}
