// Makes a double tap act once, although its first tap moves the page.
/* exported guardDoubleTaps */
'use strict';

const DOUBLE_TAP_MS = 1000;
const FINGER_PIXELS = 48;

/** Ignores a second tap at the place of a tap on a button, whatever is under the finger by then. */
function guardDoubleTaps() {
  /** @type {MouseEvent | undefined} */
  let first;
  const guard = (/** @type {MouseEvent} */ event) => {
    if (event.detail === 0) return; // a key has no place
    if (first && isDoubleTap(first, event)) {
      event.preventDefault();
      event.stopPropagation();
    } else if (event.type === 'click' && event.target instanceof HTMLButtonElement) {
      first = event;
    }
  };
  addEventListener('mousedown', guard, { capture: true }); // it would move the focus, and open a phone's keyboard
  addEventListener('click', guard, { capture: true });
}

/**
 * @param {MouseEvent} first
 * @param {MouseEvent} second
 */
function isDoubleTap(first, second) {
  const distance = Math.hypot(second.clientX - first.clientX, second.clientY - first.clientY);
  return second.timeStamp - first.timeStamp < DOUBLE_TAP_MS && distance < FINGER_PIXELS;
}
