// Runs wallets of one DIDComm library, whose file is the argument. Each line of standard input is a task,
// and gets one line of standard output, with {"error"} if it fails:
//
//   {"create": {"uri", "routingKeys"}}   makes a did:peer:2 with that endpoint, and answers {"did"}
//   {"send": message}                    packs a message and posts it to the endpoint of its recipient
//   {"fetch": {"did", "relay"}}          empties a mailbox, and answers {"envelopes"}
//   {"open": envelope}                   answers {"message", "authenticated", "prior"}
//   {"node": url}                        looks up all DIDs at that Archon node from now on; only for didcomm-node

import { generateKeyPairSync, randomUUID, sign } from 'node:crypto';
import { createInterface } from 'node:readline';

console.log = console.error; // the libraries must not write between the answers
const library = await import(`./${process.argv[2]}.mjs`);
const signingKeys = new Map();

const tasks = {
  async create(endpoint) {
    const signing = generateKeyPairSync('ed25519').privateKey;
    const agreement = generateKeyPairSync('x25519').privateKey;
    const did = await library.create(signing.export({ format: 'jwk' }), agreement.export({ format: 'jwk' }), endpoint);
    signingKeys.set(did, signing);
    return { did };
  },

  async send({ from, to, text, file, options }) {
    const attachments = file ? [{ id: randomUUID(), filename: file.name, data: { base64: file.content } }] : [];
    const type = 'https://didcomm.org/basicmessage/2.0/message';
    await library.send({ id: randomUUID(), type, from, to: [to], body: { content: text }, attachments }, options ?? {});
    return {};
  },

  async fetch({ did, relay }) {
    const { messages } = await call(relay, did, 'fetch', {});
    await call(relay, did, 'remove', { ids: messages.map((m) => m.id) });
    return { envelopes: messages.map((m) => m.message) };
  },

  open: (envelope) => library.open(envelope),

  async node(url) {
    library.useNode(url);
    return {};
  },
};

// call makes a call that needs a proof.
async function call(relay, did, name, members) {
  const { challenge } = await (await fetch(`${relay}/api/v1/challenge`)).json();
  const signature = sign(null, Buffer.from(challenge), signingKeys.get(did)).toString('hex');
  const response = await fetch(`${relay}/api/v1/messages/${name}`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ did, challenge, signature, ...members }),
  });
  if (!response.ok) throw new Error(`${name}: ${response.status} ${await response.text()}`);
  return response.json();
}

for await (const line of createInterface({ input: process.stdin })) {
  const [[name, argument]] = Object.entries(JSON.parse(line));
  const answer = await tasks[name](argument).catch((e) => ({ error: `${e.stack ?? e} ${e.cause?.errors ?? ''}` }));
  process.stdout.write(`${JSON.stringify(answer)}\n`);
}
process.exit();
