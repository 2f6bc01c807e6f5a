// Packs messages for a DID and opens them, with didcomm-node. The task comes on standard input:
//
//   {"did", "pack": [texts]}        answers {"keys", "envelopes"}
//   {"did", "keys", "open": [envelopes]}   answers {"texts"}

import { text } from 'node:stream/consumers';

import { anoncrypt, open } from './didcomm.mjs';
import { Wallet } from './wallet.mjs';

const task = JSON.parse(await text(process.stdin));
if (task.pack) {
  const owner = ownerOf(task.did, new Wallet('key', 1).encryption);
  const envelopes = await Promise.all(task.pack.map((message) => anoncrypt(null, owner, message)));
  console.log(JSON.stringify({ keys: owner.encryption, envelopes }));
} else {
  const owner = ownerOf(task.did, task.keys);
  const opened = await Promise.all(task.open.map((packed) => open(owner, owner, packed)));
  console.log(JSON.stringify({ texts: opened.map((message) => message.text) }));
}

// ownerOf returns a wallet of this DID with other encryption keys. It cannot sign.
function ownerOf(did, encryption) {
  const owner = Object.create(Wallet.prototype);
  const withIds = encryption.map((key, i) => ({ ...key, kid: `${did}#encryption-${i + 1}` }));
  return Object.assign(owner, { did, encryption: withIds });
}
