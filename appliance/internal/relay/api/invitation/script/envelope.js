// Encrypts a basic message without a sender (DIDComm Messaging v2.1, "anoncrypt").
/* global agreeInScript */
/* global utf8, fromBase64, toBase64URL, toJSON */
/* exported seal, sealBytes, newSealing */
'use strict';

/**
 * @typedef {object} Recipient
 * @property {string} to the DID
 * @property {string} kid the id of its key
 * @property {string} key that X25519 key, in base64
 *
 * @typedef {object} Content
 * @property {{content: string, name?: string}} body
 * @property {{id: string, filename: string, media_type: string, data: {base64: Uint8Array} | {links: string[], hash: string}}[]} attachments
 *
 * @typedef {Awaited<ReturnType<typeof newSealing>>} Sealing
 */

const ENVELOPE_TYPE = 'application/didcomm-encrypted+json';
const KEY_AGREEMENT = 'ECDH-ES+A256KW';
const TAG_BYTES = 16;

/**
 * Returns all that is random or depends on the time in a new envelope.
 * @param {Recipient} recipient
 */
async function newSealing({ key }) {
  return {
    id: /** @type {string} */ (crypto.randomUUID()),
    createdTime: Math.floor(Date.now() / 1000),
    ...await agreeInBrowser(key).catch(() => agreeInScript(fromBase64(key))),
    contentKey: await crypto.subtle.generateKey({ name: 'AES-GCM', length: 256 }, true, ['encrypt']),
    iv: crypto.getRandomValues(new Uint8Array(12)),
  };
}

/**
 * Returns the envelope of a message, as a JWE in JSON.
 * @param {Content} content
 * @param {Recipient} recipient
 * @param {object} [marks] further members of the protected header
 * @param {Sealing} [sealing] makes the same bytes again. Two different envelopes with one sealing would reveal their contents.
 */
async function seal(content, recipient, marks, sealing) {
  sealing ??= await newSealing(recipient);
  const message = {
    id: sealing.id,
    typ: 'application/didcomm-plain+json',
    type: 'https://didcomm.org/basicmessage/2.0/message',
    to: [recipient.to],
    created_time: sealing.createdTime,
    ...content,
  };
  return sealBytes(toJSON(message), recipient, marks, sealing);
}

/**
 * Is like seal for any plaintext.
 * @param {Bytes} plaintext
 * @param {Recipient} recipient
 * @param {object | undefined} marks
 * @param {Sealing} sealing
 */
async function sealBytes(plaintext, { kid }, marks, { publicKey, secret, contentKey, iv }) {
  const { subtle } = crypto;
  const epk = { kty: 'OKP', crv: 'X25519', x: toBase64URL(publicKey) };
  const apv = new Uint8Array(await subtle.digest('SHA-256', utf8(kid)));
  const header = toBase64URL(utf8(JSON.stringify({ typ: ENVELOPE_TYPE, alg: KEY_AGREEMENT, enc: 'A256GCM', epk, apv: toBase64URL(apv), ...marks })));

  const wrappedKey = await subtle.wrapKey('raw', contentKey, await deriveWrappingKey(secret, apv), 'AES-KW');
  const encrypted = new Uint8Array(await subtle.encrypt({ name: 'AES-GCM', iv, additionalData: utf8(header) }, contentKey, plaintext));
  return toJSON({
    protected: header,
    recipients: [{ header: { kid }, encrypted_key: toBase64URL(wrappedKey) }],
    iv: toBase64URL(iv),
    ciphertext: encrypted.subarray(0, -TAG_BYTES),
    tag: toBase64URL(encrypted.subarray(-TAG_BYTES)),
  });
}

/**
 * Makes a new key, and agrees on a secret with it. Before iOS 18.4, this fails.
 * @param {string} recipientKey in base64
 */
async function agreeInBrowser(recipientKey) {
  const { subtle } = crypto;
  const own = /** @type {CryptoKeyPair} */ (await subtle.generateKey('X25519', false, ['deriveBits']));
  const other = await subtle.importKey('raw', fromBase64(recipientKey), 'X25519', true, []);
  const secret = new Uint8Array(await subtle.deriveBits({ name: 'X25519', public: other }, own.privateKey, 256));
  if (secret.every((byte) => byte === 0)) throw new Error('the secret is empty or zero');
  return { publicKey: await subtle.exportKey('raw', own.publicKey), secret };
}

/**
 * Applies one round of the Concat KDF with an empty apu (RFC 7518, 4.6.2).
 * @param {Uint8Array} secret
 * @param {Uint8Array} apv
 */
async function deriveWrappingKey(secret, apv) {
  const { subtle } = crypto;
  const fields = [utf8(KEY_AGREEMENT), [], apv].flatMap((field) => [...uint32(field.length), ...field]);
  const derived = await subtle.digest('SHA-256', new Uint8Array([...uint32(1), ...secret, ...fields, ...uint32(256)]));
  return subtle.importKey('raw', derived, 'AES-KW', false, ['wrapKey']);
}

/** @param {number} n */
function uint32(n) {
  return [24, 16, 8, 0].map((shift) => (n >>> shift) & 0xff);
}
