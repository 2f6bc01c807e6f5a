// Wallets of the Identus SDK.

import { ApiImpl, Apollo, Castor, DIDCommWrapper, Domain, Ed25519PrivateKey, Mercury, X25519PrivateKey } from '@hyperledger/identus-sdk';

const apollo = new Apollo();
const castor = new Castor(apollo);
const wallets = [];
const store = { getAllPeerDIDs: async () => wallets }; // all that packing needs of a Pluto
const mercury = new Mercury(castor, new DIDCommWrapper(apollo, castor, store), new ApiImpl());

const bytes = (jwk) => Buffer.from(jwk.d, 'base64url');

export async function create(signing, agreement, { uri, routingKeys }) {
  const keys = [new X25519PrivateKey(bytes(agreement)), new Ed25519PrivateKey(bytes(signing))];
  const { Service, ServiceEndpoint } = Domain.DIDDocument;
  const service = new Service('#didcomm', ['DIDCommMessaging'], new ServiceEndpoint(uri, ['didcomm/v2'], routingKeys ?? []));
  const did = await castor.createPeerDID(keys.map((key) => key.publicKey()), [service]);
  wallets.push({ did, privateKeys: [{ keyCurve: { curve: Domain.Curve.X25519 }, value: keys[0].raw }] });
  return did.toString();
}

export async function send({ id, type, from, to, body, attachments }) {
  const files = attachments.map((a) => new Domain.AttachmentDescriptor(a.data, undefined, a.id, [a.filename]));
  const sender = from && Domain.DID.fromString(from);
  await mercury.sendMessage(new Domain.Message(body, id, type, sender, Domain.DID.fromString(to[0]), files));
}

// The SDK does not say whether a sender was proved.
export async function open(envelope) {
  const m = await mercury.unpackMessage(envelope);
  const attachments = m.attachments.map((a) => ({ filename: a.filename?.join('/'), data: a.data }));
  return { message: { type: m.piuri, from: m.from?.toString(), body: m.body, attachments } };
}
