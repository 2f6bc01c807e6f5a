// Computes X25519 for browsers whose WebCrypto lacks it, with the names of RFC 7748. BigInt is not constant-time, so a
// private key must serve only one message.
/* exported agreeInScript */
'use strict';

const P = 2n ** 255n - 19n;
const A24 = 121665n;
const BASE_POINT = 9n;

let hasPassedVector = false;

/**
 * Makes a new key, and agrees on a secret with it (section 6.1).
 * @param {Uint8Array} recipientKey
 */
function agreeInScript(recipientKey) {
  hasPassedVector ||= passesVector();
  if (!hasPassedVector) throw new Error('this browser computes X25519 wrongly');
  const privateKey = crypto.getRandomValues(new Uint8Array(32));
  const secret = x25519(privateKey, recipientKey);
  if (secret.every((byte) => byte === 0)) throw new Error('the key of the recipient has a small order');
  return { publicKey: x25519(privateKey, encodeUCoordinate(BASE_POINT)), secret };
}

/** Tries the first vector of section 5.2. */
function passesVector() {
  const fromHex = (/** @type {string} */ hex) => Uint8Array.from(hex.match(/../g) ?? [], (pair) => parseInt(pair, 16));
  const scalar = fromHex('a546e36bf0527c9d3b16154b82465edd62144c0ac1fc5a18506a2244ba449ac4');
  const input = fromHex('e6db6867583030db3594c1a424b15f7c726624ec26b3353b10a903a6d0ab1c4c');
  const output = fromHex('c3da55379de9c6908e94ea4df28d084f32eccf03491c71f754b4075577a28552');
  return x25519(scalar, input).join() === output.join();
}

/**
 * The Montgomery ladder of section 5.
 * @param {Uint8Array} scalar
 * @param {Uint8Array} point
 */
function x25519(scalar, point) {
  const k = decodeScalar25519(scalar);
  const u = decodeUCoordinate(point);
  const x1 = u;
  let x2 = 1n;
  let z2 = 0n;
  let x3 = u;
  let z3 = 1n;
  let swap = 0n;

  for (let t = 254n; t >= 0n; t--) {
    const kt = (k >> t) & 1n;
    swap ^= kt;
    [x2, x3] = cswap(swap, x2, x3);
    [z2, z3] = cswap(swap, z2, z3);
    swap = kt;

    const A = x2 + z2;
    const AA = modP(A ** 2n);
    const B = x2 - z2;
    const BB = modP(B ** 2n);
    const E = AA - BB;
    const C = x3 + z3;
    const D = x3 - z3;
    const DA = modP(D * A);
    const CB = modP(C * B);
    x3 = modP((DA + CB) ** 2n);
    z3 = modP(x1 * (DA - CB) ** 2n);
    x2 = modP(AA * BB);
    z2 = modP(E * (AA + A24 * E));
  }

  [x2] = cswap(swap, x2, x3);
  [z2] = cswap(swap, z2, z3);
  return encodeUCoordinate(x2 * powerModP(z2, P - 2n));
}

/**
 * @param {bigint} swap 0 or 1
 * @param {bigint} a
 * @param {bigint} b
 * @returns {[bigint, bigint]}
 */
function cswap(swap, a, b) {
  const dummy = -swap & (a ^ b);
  return [a ^ dummy, b ^ dummy];
}

/** @param {Uint8Array} bytes */
function decodeLittleEndian(bytes) {
  return bytes.reduceRight((n, byte) => (n << 8n) | BigInt(byte), 0n);
}

/** @param {Uint8Array} bytes */
function decodeUCoordinate(bytes) {
  return BigInt.asUintN(255, decodeLittleEndian(bytes));
}

/** @param {Uint8Array} bytes */
function decodeScalar25519(bytes) {
  return (BigInt.asUintN(255, decodeLittleEndian(bytes)) & ~7n) | (1n << 254n);
}

/** @param {bigint} u */
function encodeUCoordinate(u) {
  return Uint8Array.from({ length: 32 }, (_, i) => Number((modP(u) >> BigInt(8 * i)) & 0xffn));
}

/** @param {bigint} n which may be negative */
function modP(n) {
  return ((n % P) + P) % P;
}

/**
 * @param {bigint} base
 * @param {bigint} exponent
 */
function powerModP(base, exponent) {
  return [...exponent.toString(2)].reduce((n, bit) => modP(n * n * (bit === '1' ? base : 1n)), 1n);
}
