// Resolvers that nobody here wrote find the DIDs of relays, and get the documents that the relays serve:
//
//   DOCUMENTS='[{"id":"did:web:relay.example:didcomm", ...}]' node names.mjs

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Resolver } from 'did-resolver';
import * as peer from 'peer-did-resolver';
import * as web from 'web-did-resolver';

const resolver = new Resolver({ ...peer.getResolver(), ...web.getResolver() });

for (const served of JSON.parse(process.env.DOCUMENTS)) {
  test(`${served.id.slice(0, 40)} is found`, async () => {
    const { didDocument, didResolutionMetadata } = await resolver.resolve(served.id);
    assert.equal(didResolutionMetadata.error, undefined, didResolutionMetadata.message);
    for (const member of ['id', 'service', 'verificationMethod', 'authentication']) {
      assert.deepEqual(didDocument[member], served[member], member);
    }
  });
}
