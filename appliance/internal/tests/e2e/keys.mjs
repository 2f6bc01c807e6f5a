// Makes keys for the other scripts.

import { createPrivateKey, createPublicKey, generateKeyPairSync } from 'node:crypto';

// newKeyPair is generateKeyPairSync. It reads the key back from its bytes, because Node can hang for ever if it collects
// garbage while it exports a key that it has just generated.
export function newKeyPair(type, options = {}) {
  const der = { format: 'der', type: 'pkcs8' };
  const made = generateKeyPairSync(type, { ...options, privateKeyEncoding: der, publicKeyEncoding: { format: 'der', type: 'spki' } });
  const privateKey = createPrivateKey({ key: made.privateKey, ...der });
  return { privateKey, publicKey: createPublicKey(privateKey) };
}
