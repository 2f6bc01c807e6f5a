// A gateway with the formats of Conch, and an HPKE library from npm. It fails on everything that Conch's gateway
// would refuse or discard, and prints its result as JSON. Its key and its token are in the file KEY.
//
//   pair             makes them, and prints the setup code and the key id
//   register ID...   replaces the hooks
//   status
//   fetch            prints the deliveries of one poll, and leaves them on lease
//   drain            prints and acknowledges all deliveries
//   answer REPLY     waits for one delivery, and acknowledges it with a reply

import assert from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import { Aes256Gcm, CipherSuite, DhkemX25519HkdfSha256, HkdfSha256 } from '@hpke/core';

const { RELAY, KEY } = process.env;
const suite = new CipherSuite({ kem: new DhkemX25519HkdfSha256(), kdf: new HkdfSha256(), aead: new Aes256Gcm() });
const text = (b) => Buffer.from(b).toString('base64url');
const bytes = (t, encoding = 'base64url') => new Uint8Array(Buffer.from(t, encoding)).buffer;
const sha256 = (...parts) => parts.reduce((hash, part) => hash.update(part), createHash('sha256')).digest();
const secrets = async () => JSON.parse(await readFile(KEY, 'utf8'));
const isCount = (n) => assert(Number.isInteger(n) && n >= 0, `${n} is no count`);
const isBase64url = (t, max) => assert(/^[\w-]+$/.test(t) && t.length <= max, `${t.length} characters are not base64url of up to ${max}`);

const commands = {
  async pair() {
    const pair = await suite.kem.generateKeyPair();
    const publicKey = Buffer.from(await suite.kem.serializePublicKey(pair.publicKey));
    const token = text(randomBytes(32));
    await writeFile(KEY, JSON.stringify({ token, privateKey: text(await suite.kem.serializePrivateKey(pair.privateKey)) }));
    return { code: `conch-relay-1.${text(publicKey)}.${text(sha256(token))}`, keyId: text(sha256('conch-relay key ', publicKey).subarray(0, 12)) };
  },
  register: (...ids) => call('PUT', 'hooks', { tags: ids.map((id) => text(sha256('conch-relay hook ', id))) }),
  async status() {
    const status = await call('GET', 'status');
    assert.equal(status.protocol, 1);
    ['depth', 'bytes', 'hooks', 'maxItems', 'ttlMs'].forEach((name) => isCount(status[name]));
    assert.equal('oldestAt' in status, status.depth > 0);
    return status;
  },
  fetch: () => next(0),
  async drain() {
    const all = [];
    for (let some; (some = await next(0)).length > 0; all.push(...some)) {
      isCount((await call('POST', 'ack', { acks: some.map(({ id }) => ({ id })) })).depth);
    }
    return all;
  },
  async answer(reply) {
    let some = [];
    while (some.length === 0) some = await next(25);
    return call('POST', 'ack', { acks: some.map(({ id }) => ({ id, reply: JSON.parse(reply) })) });
  },
};

async function call(method, path, body) {
  const headers = { authorization: `Bearer ${(await secrets()).token}` };
  const response = await fetch(`${RELAY}/relay/v1/${path}`, { method, headers, body: body && JSON.stringify(body) });
  const answer = await response.text();
  assert.equal(response.status, 200, answer);
  return JSON.parse(answer, (name, value) => (assert.notEqual(value, null, name), value));
}

async function next(wait) {
  const { items, depth } = await call('GET', `next?wait=${wait}`);
  assert(items.length <= 20 && depth >= items.length, `${items.length} items of ${depth}`);
  return Promise.all(items.map(open));
}

async function open({ id, receivedAt, enc, ct }) {
  isBase64url(id, 64);
  isBase64url(enc, 43);
  isBase64url(ct, 2_000_000);
  const recipientKey = await suite.kem.deserializePrivateKey(bytes((await secrets()).privateKey));
  const info = bytes('conch-relay/1 delivery', 'utf8');
  const plaintext = await suite.open({ recipientKey, enc: bytes(enc), info }, bytes(ct), bytes(`conch-relay/1|${id}|${receivedAt}`, 'utf8'));
  const delivery = JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(plaintext));
  assert.deepEqual([delivery.v, delivery.id, delivery.receivedAt], [1, id, receivedAt]);
  check(delivery);
  return delivery;
}

function check({ hookId, method, query, search = '', headers, body }) {
  assert.match(hookId, /^[\w-]{16,128}$/);
  assert.match(method, /^(GET|POST)$/);
  assert.deepEqual(query, Object.fromEntries(new URLSearchParams(search)));
  for (const [object, max] of [[query, 4_000], [headers, 16_000]]) {
    for (const [name, value] of Object.entries(object)) assert(name.length <= 200 && value.length <= max, name);
  }
  assert(typeof body === 'string' && body.length <= 1_048_576);
}

const [command, ...args] = process.argv.slice(2);
console.log(JSON.stringify(await commands[command](...args)));
