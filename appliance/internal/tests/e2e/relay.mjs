// The calls that a wallet makes to a relay.

export class Relay {
  constructor(base) {
    this.base = base;
  }

  // deposit posts a body and returns the ids of its messages.
  async deposit(contentType, body) {
    const answer = await this.#call('POST', '/api/v1/messages', contentType, body);
    return answer.ids;
  }

  // fetch returns the wallet's mail, oldest first.
  async fetch(wallet) {
    const answer = await this.#prove('/api/v1/messages/fetch', wallet);
    return answer.messages;
  }

  // remove removes messages and returns how many there were.
  async remove(wallet, ids) {
    const answer = await this.#prove('/api/v1/messages/remove', wallet, { ids });
    return answer.removed;
  }

  // deliver asks the relay to deliver an envelope to another relay, and returns the ids
  // of the messages there.
  async deliver(wallet, endpoint, packed) {
    const answer = await this.#prove('/api/v1/deliver', wallet, { endpoint, message: packed });
    return answer.ids;
  }

  // endpoint returns the relay's public endpoint.
  async endpoint() {
    const answer = await this.#call('GET', '/api/v1/didcomm-endpoint');
    return answer.endpoint;
  }

  async #prove(path, wallet, more = {}) {
    const { challenge } = await this.#call('GET', '/api/v1/challenge');
    const request = { ...wallet.prove(challenge), ...more };
    return this.#call('POST', path, 'application/json', JSON.stringify(request));
  }

  async #call(method, path, contentType, body) {
    const headers = contentType ? { 'content-type': contentType } : {};
    const response = await fetch(this.base + path, { method, headers, body });
    const text = await response.text();
    if (response.status !== 200) {
      throw new Error(`${method} ${path}: ${response.status} ${text}`);
    }
    return JSON.parse(text);
  }
}

// forms are the three bodies in which an envelope can be deposited. The recipient must
// get the text kept.
export const forms = {
  raw: {
    contentType: 'application/didcomm-encrypted+json',
    body: (packed) => packed,
    kept: (packed) => packed,
  },
  message: {
    contentType: 'application/json',
    body: (packed) => JSON.stringify({ message: packed }),
    kept: (packed) => packed,
  },
  object: {
    contentType: 'application/json',
    body: (packed) => JSON.stringify(JSON.parse(packed), null, 2),
    kept: (packed) => JSON.stringify(JSON.parse(packed)),
  },
};
