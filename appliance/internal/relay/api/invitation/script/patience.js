// Repeats the deposit of one envelope for as long as it may still pass.
/* global findOutage, pageAnswers */
/* exported depositPatiently */
'use strict';

/**
 * @typedef {object} Attempt
 * @property {AbortSignal} signal
 * @property {(fraction: number) => void} onProgress
 * @property {(obstacle: string) => void} onWait gets what the page waits for, and '' once bytes move again
 *
 * @typedef {object} Guards
 * @property {boolean} isLarge a proxy may cut the envelope off for its size
 * @property {boolean} [avoidsDoubt] no post begins during an outage, until one may have arrived
 * @property {() => boolean} isTooLate
 * @property {string[]} receipts of the parts that the envelope follows
 * @property {Promise<void>} [turn] resolves once the earlier parts have ended. Only the first try begins before that.
 */

const PATIENCE_MS = 600_000;
const FIRST_BACKOFF_MS = 1000;
const MAX_BACKOFF_MS = 30_000;
const MAX_PAUSE_MS = 600_000; // for the rate limit
const MAX_CUTS = 2; // one may be a change of networks

/** @type {Outcome} */
const TOO_LATE = { result: 'refused', advice: 'The upload has taken so long that its beginning may expire. Use a faster connection, or smaller files.' };
/** @type {Outcome} */
const CUT_OFF = {
  result: 'refused',
  advice: 'The server answers, but has broken the upload off twice, so it may be too large for the server. Try again, perhaps with less in one message.',
};

/**
 * Posts the same bytes until they are stored or refused for good. It gives up once it has tried for PATIENCE_MS since its
 * start, a pause of the rate limit, or the sender's return to the page. After one unknown result, only a receipt changes that.
 * @param {(thisTry: Try) => Promise<Outcome>} deposit
 * @param {Attempt} attempt
 * @param {Guards} guards
 * @returns {Promise<Outcome>}
 */
async function depositPatiently(deposit, { signal, onProgress, onWait }, { isLarge, avoidsDoubt, isTooLate, receipts, turn }) {
  const patience = new Patience(signal);
  turn?.then(() => patience.renew());
  const onMove = (/** @type {number} */ fraction) => {
    onWait('');
    onProgress(fraction);
  };
  let mayHaveArrived = /** @type {boolean} */ (false);
  let cuts = 0;
  let pausedMS = 0;
  const ending = (/** @type {Outcome} */ last) => mayHaveArrived && last.result === 'refused' ? { ...last, result: /** @type {const} */ ('unknown') } : last;
  try {
    for (; !isTooLate(); await turn) {
      onProgress(0);
      patience.beginTry();
      const outage = avoidsDoubt && !mayHaveArrived ? await findOutage(patience.change) : undefined;
      const outcome = outage && !signal.aborted ? outage : await deposit({ receipts, onProgress: onMove, signal });
      mayHaveArrived ||= outcome.result === 'unknown';
      if (!outcome.obstacle) return ending(outcome);
      onProgress(0);
      onWait(outcome.obstacle);
      if (outcome.pauseMS) {
        const ms = Math.min(Math.max(outcome.pauseMS, pausedMS / 2), MAX_PAUSE_MS); // a budget that others keep using may last for hours
        pausedMS += ms;
        await pause(ms, signal);
        patience.renew();
        continue;
      }
      if (isLarge && outcome.isCut && await pageAnswers(patience.change)) cuts++;
      if (cuts === MAX_CUTS) return ending(CUT_OFF);
      if (patience.isOver) return ending(outcome);
      await patience.backOff();
    }
    return ending(TOO_LATE);
  } finally {
    patience.close();
  }
}

/** Says when the next try of an envelope is due, and when to give up. */
class Patience {
  #listening = new AbortController();
  #change = new AbortController();
  #waited = startClock();
  #wasOver = false;
  #backoffMS = FIRST_BACKOFF_MS;
  #stop;

  /** @param {AbortSignal} stop */
  constructor(stop) {
    this.#stop = stop;
    const listening = { signal: this.#listening.signal };
    const hurry = () => {
      this.#backoffMS = FIRST_BACKOFF_MS; // a new network may need another moment
      this.#change.abort();
    };
    stop.addEventListener('abort', hurry, listening);
    addEventListener('online', hurry, listening);
    document.addEventListener('visibilitychange', () => {
      if (document.hidden) return;
      this.renew();
      hurry();
    }, listening);
  }

  /** Is aborted if the sender has stopped, come online or returned to the page since the last try began. */
  get change() {
    return this.#change.signal;
  }

  /** Is true only after a try that began too late. A page that was frozen may learn of a failure before it learns of the return. */
  get isOver() {
    return this.#wasOver;
  }

  beginTry() {
    this.#change = new AbortController();
    if (this.#stop.aborted) this.#change.abort();
    this.#wasOver = this.#waited() >= PATIENCE_MS;
  }

  renew() {
    this.#waited = startClock();
    this.#wasOver = false;
  }

  backOff() {
    const ms = this.#backoffMS;
    this.#backoffMS = Math.min(2 * ms, MAX_BACKOFF_MS);
    return pause(ms, this.change);
  }

  close() {
    this.#listening.abort();
  }
}

/** Returns a function that returns the milliseconds since now. One clock may stand while the device sleeps, and the other can be set back. */
function startClock() {
  const [date, ticks] = [Date.now(), performance.now()];
  return () => Math.max(Date.now() - date, performance.now() - ticks);
}

/**
 * Waits, unless the signal ends that.
 * @param {number} ms
 * @param {AbortSignal} signal
 * @returns {Promise<void>}
 */
function pause(ms, signal) {
  return new Promise((resolve) => {
    if (signal.aborted) return resolve();
    setTimeout(resolve, ms);
    signal.addEventListener('abort', () => resolve());
  });
}
