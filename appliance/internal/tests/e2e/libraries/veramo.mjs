// Wallets of a Veramo agent. The options of send are those of packDIDCommMessage.

import { createAgent } from '@veramo/core';
import { DIDComm } from '@veramo/did-comm';
import { DIDManager, MemoryDIDStore } from '@veramo/did-manager';
import { getResolver, PeerDIDProvider } from '@veramo/did-provider-peer';
import { DIDResolverPlugin } from '@veramo/did-resolver';
import { KeyManager, MemoryKeyStore, MemoryPrivateKeyStore } from '@veramo/key-manager';
import { KeyManagementSystem } from '@veramo/kms-local';

const agent = createAgent({
  plugins: [
    new KeyManager({ store: new MemoryKeyStore(), kms: { local: new KeyManagementSystem(new MemoryPrivateKeyStore()) } }),
    new DIDManager({
      store: new MemoryDIDStore(),
      defaultProvider: 'did:peer',
      providers: { 'did:peer': new PeerDIDProvider({ defaultKms: 'local' }) },
    }),
    new DIDResolverPlugin(getResolver()),
    new DIDComm(),
  ],
});

const hex = (jwk) => Buffer.from(jwk.d, 'base64url').toString('hex');

export async function create(signing, agreement, { uri, routingKeys }) {
  const service = { id: '#didcomm', type: 'DIDCommMessaging', serviceEndpoint: routingKeys ? { uri, routingKeys } : uri };
  const options = { num_algo: 2, service, authPrivateKeyHex: hex(signing), agreementPrivateKeyHex: hex(agreement) };
  return (await agent.didManagerCreate({ options })).did;
}

export async function send(message, options) {
  const packedMessage = await agent.packDIDCommMessage({
    packing: message.from ? 'authcrypt' : 'anoncrypt',
    message: { ...message, created_time: new Date().toISOString() },
    options,
  });
  await agent.sendDIDCommMessage({ messageId: message.id, packedMessage, recipientDidUrl: message.to[0] });
}

export async function open(envelope) {
  const { message, metaData } = await agent.unpackDIDCommMessage({ message: envelope });
  return { message, authenticated: metaData.packing === 'authcrypt' };
}
