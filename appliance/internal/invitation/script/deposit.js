// Posts an envelope to the relay, and says what the response means for the sender.
/* global ENVELOPE_TYPE */
/* exported deposit */
'use strict';

/**
 * @typedef {object} Outcome
 * @property {'stored' | 'refused' | 'unknown'} result
 * @property {string} advice what the sender should do
 * @property {boolean} [isOverProxyLimit] a smaller envelope may pass
 * @property {number} [pauseMS] after which the rate limit may let the envelope pass
 */

// An attempt ends after this long without progress. Progress counts the bytes that have reached a buffer, such as Tor's,
// so an attempt also gets the time that a slow line needs for the whole envelope.
const SILENCE_MS = 60_000;
const SLOW_BYTES_PER_MS = 10;

const MIN_PAUSE_MS = 20_000; // each refusal wastes the upload of an envelope
const MAX_PAUSE_MS = 600_000;

/**
 * Makes one attempt at the page's own URL. It never retries, because the owner is told of each refusal for lack of room as lost mail.
 * @param {Bytes} envelope
 * @param {(fraction: number) => void} onProgress
 * @param {AbortSignal} signal
 * @returns {Promise<Outcome>}
 */
async function deposit(envelope, onProgress, signal) {
  if (signal.aborted) return { result: 'refused', advice: 'You have stopped.' };
  return new Promise((resolve) => {
    const request = new XMLHttpRequest(); // fetch does not report the progress of an upload
    const abort = () => request.abort();
    const timeout = SILENCE_MS + envelope.length / SLOW_BYTES_PER_MS;
    let timer = setTimeout(abort, timeout);
    signal.addEventListener('abort', abort);
    request.upload.addEventListener('progress', ({ loaded }) => {
      clearTimeout(timer);
      timer = setTimeout(abort, timeout);
      onProgress(loaded / envelope.length);
    });
    request.addEventListener('loadend', () => {
      clearTimeout(timer);
      signal.removeEventListener('abort', abort); // or the signal would keep each envelope in memory
      resolve(signal.aborted ? { result: 'unknown', advice: 'You have stopped before the mailbox confirmed it.' } : outcomeOfRequest(request));
    });
    request.open('POST', location.origin + location.pathname);
    request.responseType = 'json';
    request.setRequestHeader('Content-Type', ENVELOPE_TYPE);
    request.setRequestHeader('Accept', 'application/json');
    request.send(envelope);
  });
}

/**
 * @param {XMLHttpRequest} request which has ended
 * @returns {Outcome}
 */
function outcomeOfRequest(request) {
  const body = request.response ?? {};
  const outcome = outcomeOf(request.status, body);
  if (request.status === 413) { // a gateway may drop the header, but passes on the code of a policy
    outcome.isOverProxyLimit = !request.getResponseHeader('Holdmail-Refused-By') && body.code !== 'envelope_too_large';
  }
  if (request.status === 429 && body.error === 'Rate limit exceeded') {
    const asked = 1000 * Number(request.getResponseHeader('Retry-After')) || 0;
    outcome.pauseMS = Math.min(Math.max(asked, MIN_PAUSE_MS), MAX_PAUSE_MS);
  }
  return outcome;
}

/**
 * @param {number} status 0 without a response
 * @param {{ids?: unknown, error?: unknown}} body which may be from a proxy, or from the login page of a hotel
 * @returns {Outcome}
 */
function outcomeOf(status, { ids, error }) {
  if (status === 202 && Array.isArray(ids) && typeof ids[0] === 'string' && ids[0] !== '') {
    return { result: 'stored', advice: 'The mailbox has your message. Unread mail expires without notice, so tell the person that you have written.' };
  }
  if (status >= 400 && status < 500) {
    return { result: 'refused', advice: adviceForRefusal(status, error) };
  }
  // After a 503, a disk that hangs may still store the envelope.
  const cause = status >= 500 ? 'The server has a problem.' : 'No confirmation came. Check your connection, and log in to your network if it asks. The server may also be off.';
  return { result: 'unknown', advice: `${cause} Try again later, and if that fails, tell the person who gave you the link.` };
}

/**
 * @param {number} status
 * @param {unknown} error
 */
function adviceForRefusal(status, error) {
  if (error === 'mailbox full') { // this lasts until the owner reads, whatever Retry-After says
    return 'The mailbox is full, so its owner must fetch first. Ask the person to read their mail, and then try again.';
  }
  switch (status) {
    case 408:
      return 'The connection was too slow. Try again where it is better.';
    case 413:
      return 'It is too large for this mailbox, which allows less than this page says. Try fewer or smaller files.';
    case 429:
      return 'The server is busy. Wait a minute, and try again.';
    default:
      return 'The server has refused it. Tell the person who gave you the link, or ask for a new one.';
  }
}
