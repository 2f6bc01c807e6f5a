// Encodes text, base64 and JSON. Large values stay in arrays of bytes, because strings cost much time and memory.
/* exported fromBase64, toBase64, toJSON, digestOf */
'use strict';

/** @typedef {Uint8Array<ArrayBuffer>} Bytes */

const BASE64URL = utf8('ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_');

/** @param {string} text */
function utf8(text) {
  return new TextEncoder().encode(text);
}

/** @param {string} text */
function fromBase64(text) {
  return Uint8Array.from(atob(text), (c) => c.charCodeAt(0));
}

/** @param {ArrayBuffer | Uint8Array} buffer */
function toBase64(buffer) {
  const text = toBase64URL(buffer).replaceAll('-', '+').replaceAll('_', '/');
  return text.padEnd(4 * Math.ceil(text.length / 4), '=');
}

/** @param {ArrayBuffer | Uint8Array} buffer */
function toBase64URL(buffer) {
  const bytes = new Uint8Array(buffer);
  const text = new Uint8Array(base64URLLength(bytes));
  writeBase64URL(bytes, text);
  return new TextDecoder().decode(text);
}

/** @param {Uint8Array} bytes */
function base64URLLength(bytes) {
  return Math.ceil(bytes.length * 4 / 3);
}

/**
 * @param {Uint8Array} bytes
 * @param {Uint8Array} text has the exact length. A typed array ignores writes beyond its end, so no padding is left.
 */
function writeBase64URL(bytes, text) {
  for (let from = 0, to = 0; from < bytes.length; from += 3, to += 4) {
    const group = (bytes[from] ?? 0) << 16 | (bytes[from + 1] ?? 0) << 8 | (bytes[from + 2] ?? 0);
    text[to] = BASE64URL[group >> 18] ?? 0;
    text[to + 1] = BASE64URL[group >> 12 & 63] ?? 0;
    text[to + 2] = BASE64URL[group >> 6 & 63] ?? 0;
    text[to + 3] = BASE64URL[group & 63] ?? 0;
  }
}

/**
 * Returns the JSON of a value in UTF-8. Each Uint8Array in the value becomes a string in base64url.
 * @param {object} value
 */
function toJSON(value) {
  const gap = crypto.randomUUID(); // no text of the sender contains it
  /** @type {Uint8Array[]} */
  const arrays = [];
  const texts = JSON.stringify(value, (_, member) => {
    if (!(member instanceof Uint8Array)) return member;
    arrays.push(member);
    return gap;
  }).split(gap).map(utf8);

  const json = new Uint8Array([...texts.map(({ length }) => length), ...arrays.map(base64URLLength)].reduce((sum, n) => sum + n));
  let end = 0;
  const next = (/** @type {number} */ length) => json.subarray(end, end += length);
  for (const [i, text] of texts.entries()) {
    next(text.length).set(text);
    const array = arrays[i];
    if (array) writeBase64URL(array, next(base64URLLength(array)));
  }
  return json;
}

/**
 * Returns the SHA-256 in base64url.
 * @param {Bytes} bytes
 */
async function digestOf(bytes) {
  return toBase64URL(await crypto.subtle.digest('SHA-256', bytes));
}
