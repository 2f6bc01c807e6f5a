// Makes a double tap act once, although its first tap moves the page.
/* exported guardDoubleTaps */
'use strict';

const DOUBLE_TAP_MS = 1000;
const FINGER_PIXELS = 48;

/**
 * Ignores a tap on a button that has just come under the finger after a tap on one of the movers.
 * @param {...EventTarget} movers
 */
function guardDoubleTaps(...movers) {
  /** @type {{button: EventTarget, event: MouseEvent} | undefined} */
  let first;
  addEventListener('click', (event) => {
    const button = event.target;
    if (event.detail === 0 || !(button instanceof HTMLButtonElement)) return; // a key has no place
    if (first && first.button !== button && isDoubleTap(first.event, event)) {
      event.preventDefault();
      event.stopPropagation();
    } else {
      first = movers.includes(button) ? { button, event } : undefined;
    }
  }, { capture: true });
}

/**
 * @param {MouseEvent} first
 * @param {MouseEvent} second
 */
function isDoubleTap(first, second) {
  const distance = Math.hypot(second.clientX - first.clientX, second.clientY - first.clientY);
  return second.timeStamp - first.timeStamp < DOUBLE_TAP_MS && distance < FINGER_PIXELS;
}
