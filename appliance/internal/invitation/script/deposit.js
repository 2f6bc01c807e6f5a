// Posts an envelope to the relay, and says what the response means for the sender.
/* global ENVELOPE_TYPE */
/* exported deposit */
'use strict';

/**
 * @typedef {object} Outcome
 * @property {'stored' | 'refused' | 'unknown'} result
 * @property {string} advice what the sender should do
 */

// An attempt ends after this long without progress. Progress counts the bytes that have reached a buffer, such as Tor's,
// so an attempt also gets the time that a slow line needs for the whole envelope.
const SILENCE_MS = 60_000;
const SLOW_BYTES_PER_MS = 10;

/**
 * Makes one attempt at the page's own URL. It never retries, because the owner is told of each refusal as lost mail.
 * @param {string} envelope
 * @param {(fraction: number) => void} onProgress
 * @param {AbortSignal} signal
 * @returns {Promise<Outcome>}
 */
function deposit(envelope, onProgress, signal) {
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
      resolve(signal.aborted ? { result: 'unknown', advice: 'You have stopped before the mailbox confirmed it.' } : outcomeOf(request.status, request.response ?? {}));
    });
    request.open('POST', location.origin + location.pathname);
    request.responseType = 'json';
    request.setRequestHeader('Content-Type', ENVELOPE_TYPE);
    request.setRequestHeader('Accept', 'application/json');
    request.send(envelope);
  });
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
    return 'The mailbox is full. Ask the person to read their mail, and then try again.';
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
