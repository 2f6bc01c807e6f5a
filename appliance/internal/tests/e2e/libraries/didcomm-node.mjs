// Wallets of didcomm-node. The options of send are those of pack_encrypted, sign, and prior, a DID that names
// the sender as its successor. The library neither resolves nor posts, so it gets its documents from Veramo's
// resolver, or unchanged from the node of useNode.

import { getResolver } from '@veramo/did-provider-peer';
import { bytesToMultibase } from '@veramo/utils';
import { FromPrior, Message } from 'didcomm-node';

const secrets = new Map();
const secretsResolver = {
  get_secret: async (id) => secrets.get(id) ?? null,
  find_secrets: async (ids) => ids.filter((id) => secrets.has(id)),
};

let nodeURL;
export function useNode(url) {
  nodeURL = url;
}

const didResolver = {
  async resolve(did) {
    if (nodeURL) return (await (await fetch(`${nodeURL}/api/v1/did/${did}`)).json()).didDocument;
    const { didDocument } = await getResolver().peer(did, { did, method: 'peer' });
    const absolute = (id) => (id.startsWith('#') ? did + id : id);
    return {
      id: did,
      keyAgreement: didDocument.keyAgreement.map(absolute),
      authentication: didDocument.authentication.map(absolute),
      verificationMethod: didDocument.verificationMethod.map(({ id, publicKeyMultibase }) => ({
        id: absolute(id),
        type: publicKeyMultibase.startsWith('z6LS') ? 'X25519KeyAgreementKey2020' : 'Ed25519VerificationKey2020',
        controller: did,
        publicKeyMultibase,
      })),
      service: didDocument.service.map(({ id, type, serviceEndpoint: { uri } }) => ({
        id: absolute(id),
        type,
        serviceEndpoint: { uri, accept: ['didcomm/v2'], routingKeys: [] },
      })),
    };
  },
};

const multikey = (jwk, codec) => bytesToMultibase(Buffer.from(jwk.x, 'base64url'), 'base58btc', codec);

export async function create(signing, agreement, { uri, routingKeys }) {
  const service = Buffer.from(JSON.stringify({ t: 'dm', s: { uri, r: routingKeys } })).toString('base64url');
  const did = `did:peer:2.V${multikey(signing, 'ed25519-pub')}.E${multikey(agreement, 'x25519-pub')}.S${service}`;
  const { authentication, keyAgreement } = await didResolver.resolve(did);
  for (const [id, privateKeyJwk] of [[authentication[0], signing], [keyAgreement[0], agreement]]) {
    secrets.set(id, { id, type: 'JsonWebKey2020', privateKeyJwk });
  }
  return did;
}

export async function send(message, { sign, prior, ...options }) {
  const [to] = message.to;
  const from = message.from ?? null;
  const now = Math.floor(Date.now() / 1000);
  const [from_prior] = prior ? await new FromPrior({ iss: prior, sub: from, iat: now }).pack(null, didResolver, secretsResolver) : [];
  const plain = new Message({ ...message, typ: 'application/didcomm-plain+json', created_time: now, from_prior });
  const [body] = await plain.pack_encrypted(to, from, sign ? from : null, didResolver, secretsResolver, options);
  const { service } = await didResolver.resolve(to);
  const headers = { 'content-type': 'application/didcomm-encrypted+json' };
  const response = await fetch(service[0].serviceEndpoint.uri, { method: 'POST', headers, body });
  if (!response.ok) throw new Error(`${response.status} ${await response.text()}`);
}

export async function open(envelope) {
  const [message, metadata] = await Message.unpack(envelope, didResolver, secretsResolver, { unwrap_re_wrapping_forward: false });
  return { message: message.as_value(), authenticated: metadata.authenticated, prior: metadata.from_prior };
}
