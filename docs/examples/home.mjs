// A home side for the webhooks of a holdmail relay. It needs Node.js 26 or later, and no packages.
// ../clients/webhooks-protocol.md describes the calls and the format of a delivery.
//
//   holdmail pair                                  # makes the key file, and prints the code for the relay
//   node home.mjs https://relay.example 3nGf0Zq2QkKcTzV1yQbXaA http://127.0.0.1:3000/in
//
// Senders then use https://relay.example/hooks/3nGf0Zq2QkKcTzV1yQbXaA. Choose an id that cannot be guessed.

import { createDecipheriv, createHash, createHmac, createPrivateKey, createPublicKey, diffieHellman } from 'node:crypto';
import { once } from 'node:events';
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { request } from 'node:http';
import { homedir } from 'node:os';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

const [relay, hook, target, file = `${homedir()}/.config/holdmail/relay.json`] = process.argv.slice(2);
if (!target) throw new Error('usage: node home.mjs RELAY HOOK-ID TARGET [KEY-FILE]');
const { setup, privateKey, token } = JSON.parse(readFileSync(file, 'utf8'));
const [version, publicKey] = setup.split('.');
if (version !== 'hm1') throw new Error('this program cannot use a key that was made with --post-quantum');
const x25519 = { kty: 'OKP', crv: 'X25519', x: publicKey };
const ownKey = createPrivateKey({ format: 'jwk', key: { ...x25519, d: privateKey } });

// The ids of the deliveries that are done. Each begins a line, so that one that a crash cut off does not spoil the next.
const doneFile = `${file}.done`;
const done = new Set(existsSync(doneFile) ? readFileSync(doneFile, 'utf8').split('\n') : []);

for (let registered = false; ; ) {
  try {
    registered ||= await call('PUT', '/relay/v1/hooks', { hooks: [createHash('sha256').update(hook).digest('hex')] });
    const { deliveries } = await call('GET', '/relay/v1/next?wait=25');
    for (const delivery of deliveries) {
      await settle(delivery).catch((error) => console.error(`${delivery.id} stays at the relay: ${error.message}`));
    }
  } catch (error) {
    console.error(error.message);
    await sleep(2000);
  }
}

// settle hands a delivery over and acknowledges it. Without that, the relay returns it again after a minute.
async function settle({ id, receivedAt, live, sealed }) {
  const answers = {};
  if (!done.has(id)) {
    const answer = await handOver(id, JSON.parse(open(id, receivedAt, Buffer.from(sealed, 'base64'))));
    if (answer.status >= 500 || [404, 408, 409, 410, 421, 425, 429].includes(answer.status)) {
      throw new Error(`the program answered ${answer.status}`);
    }
    appendFileSync(doneFile, `\n${id}`, { flush: true });
    done.add(id);
    if (live) answers[id] = answer;
  }
  await call('POST', '/relay/v1/ack', { ids: [id], answers });
}

// handOver sends the request to the path of the target, with the query of the sender, and returns the answer.
async function handOver(id, { method, url, headers, body }) {
  const to = new URL(target);
  const own = { Host: to.host, 'Content-Length': bytes(body).length, 'Holdmail-Delivery-Id': id, 'Holdmail-Original-Url': url };
  const theirs = headers.filter(([name]) => !/^(host|content-length|holdmail-.*)$/i.test(name));
  const lines = [...Object.entries(own), ...theirs.map(([name, value]) => [name, bytes(value).toString('latin1')])];
  const path = to.pathname + (url.match(/\?.*/)?.[0] ?? '');
  const sent = request(to, { method, path, headers: lines.flat(), signal: AbortSignal.timeout(50_000) }).end(bytes(body));
  const [response] = await once(sent, 'response');
  const content = await buffer(response);
  const type = response.headers['content-type'];
  return { status: response.statusCode, headers: type ? [['Content-Type', type]] : [], body: { base64: content.toString('base64') } };
}

// bytes returns the bytes of "text", {"text":"..."} or {"base64":"..."}.
function bytes(value) {
  return value.base64 === undefined ? Buffer.from(value.text ?? value) : Buffer.from(value.base64, 'base64');
}

// open decrypts a delivery: HPKE (RFC 9180) in base mode, with X25519, HKDF-SHA256 and AES-256-GCM.
function open(id, receivedAt, sealed) {
  const [encapsulated, ciphertext, tag] = [sealed.subarray(0, 32), sealed.subarray(32, -16), sealed.subarray(-16)];
  const [kem, suite] = ['KEM\0\x20', 'HPKE\0\x20\0\x01\0\x02'];
  const theirKey = createPublicKey({ format: 'jwk', key: { ...x25519, x: encapsulated.toString('base64url') } });
  const dh = diffieHellman({ privateKey: ownKey, publicKey: theirKey });
  const keys = Buffer.concat([encapsulated, Buffer.from(publicKey, 'base64url')]);
  const shared = expand(kem, extract(kem, '', 'eae_prk', dh), 'shared_secret', keys, 32);
  const hashes = [extract(suite, '', 'psk_id_hash', ''), extract(suite, '', 'info_hash', 'holdmail/delivery/v1')];
  const context = Buffer.concat([Buffer.of(0), ...hashes]);
  const secret = extract(suite, shared, 'secret', '');
  const [key, nonce] = [expand(suite, secret, 'key', context, 32), expand(suite, secret, 'base_nonce', context, 12)];
  const decipher = createDecipheriv('aes-256-gcm', key, nonce).setAAD(Buffer.from(`${id}.${receivedAt}`)).setAuthTag(tag);
  return Buffer.concat([decipher.update(ciphertext), decipher.final()]);
}

// extract and expand are LabeledExtract and LabeledExpand.
function extract(suite, salt, label, secret) {
  return hmac(salt, 'HPKE-v1', suite, label, secret);
}

function expand(suite, secret, label, context, length) {
  return hmac(secret, Buffer.of(0, length), 'HPKE-v1', suite, label, context, Buffer.of(1)).subarray(0, length);
}

function hmac(key, ...parts) {
  return parts.reduce((hash, part) => hash.update(part), createHmac('sha256', key)).digest();
}

async function call(method, path, body) {
  const headers = { Authorization: `Bearer ${token}`, 'Content-Type': 'application/json' };
  const signal = AbortSignal.timeout(60_000);
  const response = await fetch(new URL(path, relay), { method, headers, body: JSON.stringify(body), redirect: 'error', signal });
  const text = await response.text();
  if (!response.ok) throw new Error(`${method} ${path}: ${response.status} ${text}`);
  return text === '' || JSON.parse(text);
}
