// Standard DIDComm v2 senders write to a relay by the service endpoint in the recipient's DID
// document, and know nothing else of the relay:
//
//   RELAY=http://127.0.0.1:4236 node standard.mjs

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { anoncrypt, authcrypt, open } from './didcomm.mjs';
import { Holder } from './methods.mjs';
import { Relay } from './relay.mjs';

const relay = new Relay(process.env.RELAY);

for (const endpoint of ['/didcomm', '/didcomm/', '', '/']) {
  for (const pack of [authcrypt, anoncrypt]) {
    test(`${pack.name} to the endpoint ${endpoint || 'without a path'}`, async () => {
      const sender = new Holder('peer:2', 'Ed25519');
      const recipient = new Holder('peer:2', 'Ed25519');
      const [id] = await post(relay.base + endpoint, await pack(sender, recipient, 'hello'));
      const [message] = await relay.fetch(recipient);
      assert.equal(message.id, id);
      assert.equal((await open(recipient, sender, message.message)).text, 'hello');
    });
  }
}

test('the X25519 did:key of an Ed25519 did:key leads to its mailbox', async () => {
  const sender = new Holder('peer:2', 'Ed25519');
  for (let i = 0; i < 8; i++) { // half of all keys have the other sign
    const recipient = new Holder('key', 'Ed25519');
    const encrypting = new EncryptionKey(recipient);
    const ids = [
      ...(await post(`${relay.base}/didcomm`, await authcrypt(sender, recipient, 'to the signing key'))),
      ...(await post(`${relay.base}/didcomm`, await authcrypt(sender, encrypting, 'to the encryption key'))),
    ];
    const messages = await relay.fetch(recipient);
    assert.deepEqual(messages.map(({ id }) => id), ids);
    assert.equal((await open(encrypting, sender, messages[1].message)).text, 'to the encryption key');
    assert.equal(await relay.remove(recipient, ids), 2);
  }
});

// EncryptionKey is the did:key of the X25519 key in the document of an Ed25519 did:key.
class EncryptionKey {
  constructor(holder) {
    const [kid] = holder.keyIds;
    const name = kid.slice(kid.indexOf('#') + 1);
    this.did = `did:key:${name}`;
    this.kid = `${this.did}#${name}`;
    this.holder = holder;
  }

  senderDocument() {
    const { publicKeyJwk } = this.holder.senderDocument().verificationMethod[0];
    const method = { id: this.kid, type: 'JsonWebKey2020', controller: this.did, publicKeyJwk };
    return { id: this.did, keyAgreement: [this.kid], authentication: [], verificationMethod: [method], service: [] };
  }

  secrets() {
    return this.holder.secrets().map((secret) => ({ ...secret, id: this.kid }));
  }
}

// post sends an envelope as the specification says ("Transports", HTTPS), and returns the ids.
async function post(endpoint, packed) {
  const response = await fetch(endpoint, {
    method: 'POST',
    headers: { 'content-type': 'application/didcomm-encrypted+json' },
    body: packed,
    redirect: 'error',
  });
  const text = await response.text();
  assert.equal(response.status, 202, text);
  return JSON.parse(text).ids;
}
