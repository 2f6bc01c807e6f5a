// Keeps the screen on, because a phone that sleeps ends an upload.
/* exported whileAwake */
'use strict';

/**
 * Runs work, whether or not the browser grants a wake lock.
 * @template T
 * @param {() => Promise<T>} work
 */
async function whileAwake(work) {
  /** @type {Promise<WakeLockSentinel | undefined>[]} */
  const locks = [];
  const request = () => {
    if (!document.hidden && navigator.wakeLock) locks.push(navigator.wakeLock.request('screen').catch(() => undefined));
  };
  document.addEventListener('visibilitychange', request); // a page loses its lock when it is hidden
  request();
  try {
    return await work();
  } finally {
    document.removeEventListener('visibilitychange', request);
    for (const lock of locks) lock.then((granted) => granted?.release());
  }
}
