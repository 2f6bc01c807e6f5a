// Two wallets write to each other. Each calls only its own relay:
//
//   ANNS_RELAY=http://127.0.0.1:4236 ANNS_ONION=... BOBS_RELAY=http://127.0.0.1:4238 BOBS_ONION=... node tor.mjs
//
// It prints a line when the test must kill Bob's relay, and reads a line when the relay
// is up again.

import assert from 'node:assert/strict';
import { once } from 'node:events';

import { authcrypt, open } from './didcomm.mjs';
import { Relay } from './relay.mjs';
import { Wallet } from './wallet.mjs';

const ann = { wallet: new Wallet('key', 1), relay: new Relay(process.env.ANNS_RELAY), onion: process.env.ANNS_ONION };
const bob = { wallet: new Wallet('key', 1), relay: new Relay(process.env.BOBS_RELAY), onion: process.env.BOBS_ONION };

await write(ann, bob, 'before the crash');
console.log('crash');
await once(process.stdin, 'data');
process.stdin.destroy();
await write(ann, bob, 'after it');
await read(bob, ann, ['before the crash', 'after it']);
await write(bob, ann, 'Grüße, 世界');
await read(ann, bob, ['Grüße, 世界']);

async function write(from, to, text) {
  const packed = await authcrypt(from.wallet, to.wallet, text);
  assert.equal(await to.relay.endpoint(), null); // a relay tells its onion name only through Tor
  const endpoint = `http://${to.onion}/didcomm`; // from the recipient's DID document, in practice
  const ids = await from.relay.deliver(from.wallet, endpoint, packed);
  assert.equal(ids.length, 1);
}

async function read(owner, sender, texts) {
  const messages = await owner.relay.fetch(owner.wallet);
  const opened = await Promise.all(messages.map(({ message }) => open(owner.wallet, sender.wallet, message)));
  const trusted = { from: sender.wallet.did, keyIds: owner.wallet.keyIds, authenticated: true };
  assert.deepEqual(opened, texts.map((text) => ({ text, ...trusted })));
  assert.equal(await owner.relay.remove(owner.wallet, messages.map(({ id }) => id)), texts.length);
}
