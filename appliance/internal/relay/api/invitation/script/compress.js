// Wins back the base64 of an envelope on the wire, with the content coding gzip. A free line does not wait for that.
/* global deposit */
/* exported Compressor */
'use strict';

/**
 * @typedef {object} Payload
 * @property {Bytes} envelope
 * @property {Bytes} [compressed] the envelope in gzip
 */

const MIN_COMPRESSED_BYTES = 64 << 10;
const SLICE_BYTES = 32 << 10; // the page handles no event while it compresses a slice
const MAX_WASTED_SHARE = 1 / 6; // of an envelope, of which gzip saves a quarter

/** Compresses and posts envelopes, and remembers whether gzip passes the proxies before the relay. */
class Compressor {
  #isOn;
  #hasPassed = false;

  /** @param {Offer} offer */
  constructor({ encodings }) {
    this.#isOn = encodings.includes('gzip') && 'CompressionStream' in window;
  }

  /**
   * Compresses a payload, unless it is too late for that before it has finished.
   * @param {Payload} payload
   * @param {() => boolean} isTooLate
   */
  async compress(payload, isTooLate) {
    if (!this.#isOn || payload.envelope.length < MIN_COMPRESSED_BYTES || isTooLate()) return;
    payload.compressed ??= await gzip(payload.envelope, isTooLate).catch(() => undefined); // the plain envelope will do
  }

  /**
   * Makes one try. A compressed body that is refused goes again plain. If that helps, all later ones do.
   * @param {Payload} payload
   * @param {Try} thisTry
   * @returns {Promise<Outcome>}
   */
  async deposit({ envelope, compressed }, thisTry) {
    if (!compressed || !this.#isOn) return deposit(envelope, thisTry);
    const first = await deposit(compressed, thisTry, 'gzip');
    this.#hasPassed ||= first.result === 'stored';
    const blamesCoding = first.codingAtFault === 'likely' || (first.codingAtFault === 'possibly' && !this.#hasPassed);
    if (!blamesCoding) return first;
    const second = await deposit(envelope, thisTry);
    if (second.result === 'stored') this.#isOn = false;
    return first.result === 'unknown' && second.result === 'refused' ? { ...second, result: 'unknown' } : second;
  }

  /**
   * Is like deposit for a large envelope that has had no time to be compressed. It posts the envelope plain meanwhile, and
   * begins again if the line is so slow that this pays.
   * @param {Payload} payload
   * @param {Try} thisTry
   */
  async depositLarge(payload, thisTry) {
    const { signal, onProgress } = thisTry;
    if (location.hostname.endsWith('.onion')) await this.compress(payload, () => signal.aborted); // Tor is slow, and its buffer hides that
    if (payload.compressed || signal.aborted) return this.deposit(payload, thisTry);

    const plain = new AbortController();
    const endPlain = () => plain.abort();
    let isTooLate = false;
    signal.addEventListener('abort', endPlain);
    const posting = deposit(payload.envelope, { ...thisTry, signal: plain.signal, onProgress(fraction) {
      onProgress(fraction);
      isTooLate = fraction > MAX_WASTED_SHARE;
      if (payload.compressed && !isTooLate) endPlain();
    } });
    this.compress(payload, () => isTooLate);
    const outcome = await posting;
    isTooLate = true;
    signal.removeEventListener('abort', endPlain);
    return plain.signal.aborted && !signal.aborted ? this.deposit(payload, thisTry) : outcome;
  }
}

/**
 * Returns bytes in gzip, or nothing once it is too late.
 * @param {Bytes} bytes
 * @param {() => boolean} isTooLate
 */
async function gzip(bytes, isTooLate) {
  let start = 0;
  const slices = new ReadableStream({
    async pull(stream) {
      await nextTask();
      if (start >= bytes.length || isTooLate()) stream.close();
      else stream.enqueue(bytes.subarray(start, start += SLICE_BYTES));
    },
  });
  const compressed = await new Response(slices.pipeThrough(new CompressionStream('gzip'))).arrayBuffer();
  return start >= bytes.length ? new Uint8Array(compressed) : undefined;
}

/** Lets the page handle its events. A timer would be slow, above all in a page that is out of sight. */
async function nextTask() {
  const { port1, port2 } = new MessageChannel();
  await new Promise((resolve) => {
    port1.onmessage = resolve;
    port2.postMessage(0);
  });
  port1.close();
}
