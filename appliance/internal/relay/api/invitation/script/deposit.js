// Posts an envelope to the relay, and says what the response means for the sender.
/* global depositURL, ENVELOPE_TYPE, startClock */
/* exported deposit, findOutage, pageAnswers, currentOffer, isRequestOpen */
'use strict';

/**
 * @typedef {object} Outcome
 * @property {'stored' | 'refused' | 'unknown'} result
 * @property {string} advice what the sender should do
 * @property {boolean} [isOverProxyLimit] a smaller envelope may pass
 * @property {string} [obstacle] what the page waits for; it is set only if the same bytes are worth another try
 * @property {number} [pauseMS] after which the rate limit may let the envelope pass
 * @property {string} [receipt] for a part, by which the relay later knows whether it may have lost that part or an earlier one
 * @property {boolean} [hasLostParts] the relay has stored nothing, because it may have lost parts since the receipt
 * @property {boolean} [lacksRoom]
 * @property {boolean} [isCut] a reset or a 502, with which some proxies end an envelope that is too large
 * @property {'likely' | 'possibly'} [codingAtFault] a plain body may pass where a compressed one has failed
 *
 * @typedef {object} Try
 * @property {string[]} receipts of the parts that the envelope follows
 * @property {(fraction: number) => void} onProgress
 * @property {AbortSignal} signal
 */

// A try ends after this long without progress. Progress counts the bytes that have reached a buffer, such as Tor's,
// so a try also gets the time that a slow line needs for the whole envelope.
const SILENCE_MS = 60_000;
const SLOW_BYTES_PER_MS = 10;

const MIN_PAUSE_MS = 20_000; // each refusal wastes the upload of an envelope
const PROBE_MS = 15_000;
const REPORT_LAG_MS = 500; // a browser reports the progress of an upload several times in this time
const RECEIPT_HEADER = 'Holdmail-Receipt';

const NO_ROOM = 'The server has no room for your message. Ask the person who gave you the link to read their mail or make room, and then try again.';
/**
 * The errors with which the relay refuses for room. The first may also mean the whole relay, or the sender's share.
 * The owner is told of each as lost mail, so none is repeated.
 */
const FULL = ['mailbox full', 'the disk is full', 'the memory of the database is full'];
/** The errors with which the relay turns an envelope away before it has read it, although their status is 503. */
const BUSY = ['no memory for this now', 'too slow while memory is short'];

let openRequests = 0;

function isRequestOpen() {
  return openRequests > 0;
}

/** Returns a request for JSON, which the caller must send. */
function newRequest() {
  const request = new XMLHttpRequest(); // fetch does not report the progress of an upload
  request.responseType = 'json';
  openRequests++;
  request.addEventListener('loadend', () => openRequests--);
  return request;
}

/**
 * Makes one try at the page's own URL.
 * @param {Bytes} body an envelope
 * @param {Try} thisTry
 * @param {string} [coding] of the body
 * @returns {Promise<Outcome>}
 */
async function deposit(body, { receipts, onProgress, signal }, coding) {
  if (signal.aborted) return { result: 'refused', advice: 'You have stopped.' };
  return new Promise((resolve) => {
    const request = newRequest();
    let isAborted = false;
    const abort = () => {
      isAborted = true;
      request.abort();
    };
    const timeout = SILENCE_MS + body.length / SLOW_BYTES_PER_MS;
    let timer = setTimeout(abort, timeout);
    let movedAt = Date.now();
    const running = new AbortController(); // removes the listeners, which would keep each envelope in memory
    const listening = { signal: running.signal };
    const isUnfinished = watchUpload(request, body.length, running.signal);
    signal.addEventListener('abort', abort, listening);
    // A connection may never report its end if the network has changed, or the page was out of sight.
    addEventListener('offline', abort, listening);
    addEventListener('online', abort, listening);
    document.addEventListener('visibilitychange', () => {
      if (!document.hidden && Date.now() - movedAt > SILENCE_MS) abort();
    }, listening);
    request.upload.addEventListener('progress', ({ loaded }) => {
      clearTimeout(timer);
      timer = setTimeout(abort, timeout);
      movedAt = Date.now();
      onProgress(loaded / body.length);
    });
    request.addEventListener('loadend', () => {
      clearTimeout(timer);
      running.abort();
      /** @type {Outcome} */
      const outcome = signal.aborted ? { result: 'unknown', advice: 'You have stopped before the mailbox confirmed it.' } : outcomeOfRequest(request, isAborted);
      resolve(outcome.result === 'unknown' && isUnfinished() ? { ...outcome, result: 'refused' } : outcome);
    });
    request.open('POST', depositURL());
    request.setRequestHeader('Content-Type', ENVELOPE_TYPE);
    request.setRequestHeader('Accept', 'application/json');
    if (coding) request.setRequestHeader('Content-Encoding', coding);
    if (receipts.length > 0) request.setRequestHeader(RECEIPT_HEADER, receipts.join());
    request.send(body);
  });
}

/**
 * Returns a function that reports whether the end of a body cannot have left yet. Bytes may have left since the last
 * report. A page that is out of sight may miss reports, and so may a request that the browser repeats by itself.
 * @param {XMLHttpRequest} request
 * @param {number} bytes of the body
 * @param {AbortSignal} signal ends the watch
 */
function watchUpload(request, bytes, signal) {
  const elapsed = startClock();
  let sent = 0;
  let wasHidden = document.hidden;
  document.addEventListener('visibilitychange', () => { wasHidden = true; }, { signal });
  request.upload.addEventListener('progress', ({ loaded }) => { sent = Math.max(sent, loaded); });
  return () => {
    const unreported = sent * REPORT_LAG_MS / elapsed();
    return sent > 0 && !wasHidden && sent + unreported < bytes;
  };
}

/**
 * Returns a refusal if no request reaches the relay. After a post, the same failures would leave open whether it has arrived.
 * @param {AbortSignal} signal
 * @returns {Promise<Outcome | undefined>}
 */
async function findOutage(signal) {
  const { status = 0, response } = await getPage('application/json', signal, SILENCE_MS) ?? {};
  const isByProxy = status >= 500 && typeof response?.error !== 'string';
  return status === 0 || isByProxy ? { ...outcomeOf(status, {}), result: 'refused' } : undefined;
}

/**
 * Reports whether the page's own URL answers, which it does not during an outage.
 * @param {AbortSignal} signal
 */
async function pageAnswers(signal) {
  return (await getPage('*/*', signal))?.status === 200;
}

/**
 * Returns the offer that the page would have now, or nothing if the relay does not tell.
 * @param {AbortSignal} signal
 * @returns {Promise<Offer | undefined>}
 */
async function currentOffer(signal) {
  const answer = (await getPage('application/json', signal))?.response;
  return typeof answer?.rawParts === 'boolean' ? answer : undefined;
}

/**
 * Returns a request for the page's own URL once it has ended.
 * @param {string} accept
 * @param {AbortSignal} signal
 * @returns {Promise<XMLHttpRequest | undefined>}
 */
async function getPage(accept, signal, timeoutMS = PROBE_MS) {
  if (signal.aborted) return undefined;
  return new Promise((resolve) => {
    const request = newRequest();
    signal.addEventListener('abort', () => request.abort());
    request.addEventListener('loadend', () => resolve(request));
    request.open('GET', location.href);
    request.timeout = timeoutMS;
    request.setRequestHeader('Accept', accept);
    request.setRequestHeader('Cache-Control', 'no-cache');
    request.send();
  });
}

/**
 * @param {XMLHttpRequest} request which has ended
 * @param {boolean} isAborted by the page
 * @returns {Outcome}
 */
function outcomeOfRequest(request, isAborted) {
  const body = request.response ?? {};
  const outcome = outcomeOf(request.status, body);
  outcome.isCut = !isAborted && [0, 502].includes(request.status);
  outcome.receipt = request.getResponseHeader(RECEIPT_HEADER) ?? undefined;
  if (outcome.result !== 'stored' && !isAborted) outcome.codingAtFault = faultOfCoding(request.status, body);
  outcome.hasLostParts = request.status === 412;
  if (request.status === 413) { // a gateway may drop the header, but passes on the code of a policy
    outcome.isOverProxyLimit = !request.getResponseHeader('Holdmail-Refused-By') && body.code !== 'envelope_too_large';
  }
  if (request.status === 429 && body.error === 'Rate limit exceeded') {
    const asked = 1000 * Number(request.getResponseHeader('Retry-After')) || 0;
    outcome.obstacle = 'The server asks for a pause.';
    outcome.pauseMS = Math.max(asked, MIN_PAUSE_MS);
  }
  return outcome;
}

/**
 * The wallet has the same rule.
 * @param {number} status of a failure; 0 without a response
 * @param {{error?: unknown}} body
 * @returns {Outcome['codingAtFault']}
 */
function faultOfCoding(status, { error }) {
  if ([400, 415].includes(status)) return 'likely';
  const isByRelay = typeof error === 'string';
  return isByRelay || [408, 412, 413, 429, 504].includes(status) ? undefined : 'possibly';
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
  if (FULL.includes(String(error))) return { result: 'refused', advice: NO_ROOM, lacksRoom: true }; // this lasts until somebody makes room, whatever Retry-After says
  if (BUSY.includes(String(error))) return refusalWith(429);
  if (status >= 400 && status < 500) return refusalWith(status);

  const later = 'Try again later, and if that fails, tell the person who gave you the link.';
  if (status >= 500) { // after a 503, a disk that hangs may still store the envelope
    return { result: 'unknown', advice: `The server has a problem. ${later}`, obstacle: 'Waiting for the server, which has a problem.' };
  }
  return {
    result: 'unknown',
    advice: `No confirmation came. Check your connection, and log in to your network if it asks. The server may also be off. ${later}`,
    obstacle: status === 0 ? 'Waiting for a connection to the server.' : undefined,
  };
}

/**
 * @param {number} status from 400 to 499
 * @returns {Outcome}
 */
function refusalWith(status) {
  switch (status) {
    case 408:
      return { result: 'refused', advice: 'The connection was too slow. Try again where it is better.', obstacle: 'Waiting for a better connection.' };
    case 413:
      return { result: 'refused', advice: 'It is too large for this mailbox, which allows less than this page says. Try fewer or smaller files.' };
    case 429:
      return { result: 'refused', advice: 'The server is busy. Try again later.', obstacle: 'Waiting for the server, which is busy.' };
    default:
      return { result: 'refused', advice: 'The server has refused it. Tell the person who gave you the link, or ask for a new one.' };
  }
}
