// Shows all that waits in the outbox, what was given up, and what has left.
/* global element, count, part, setText, showItems, button, stateTag, fullDate, ask, refresh, showFailure */
/* exported showOutbox, tellOfSent, clearNoteOfSent */
'use strict';

const outboxUI = {
  whole: part('outbox', HTMLElement),
  title: part('outbox-title', HTMLElement),
  note: part('outbox-note', HTMLElement),
  waiting: part('waiting', HTMLElement),
  givenUp: part('given-up', HTMLElement),
  left: part('left', HTMLElement),
  write: part('write', HTMLElement),
};

const tryFormat = new Intl.DateTimeFormat(undefined, { timeStyle: 'medium' });

/** @param {State} state */
function showOutbox({ waiting: all, offline }) {
  const waiting = all.filter(({ state }) => state !== 'given up');
  outboxUI.whole.hidden = waiting.length === 0;
  setText(outboxUI.title, `${count(waiting.length, 'message waits', 'messages wait')} in the outbox`);
  setText(outboxUI.note, `Mail leaves only while holdmail inbox runs${offline ? ' without --offline' : ''}.`);
  showItems(outboxUI.waiting, waiting.map((message) => ({ message, plan: planOf(message, offline) })), waitingOf);
  showItems(outboxUI.givenUp, all.filter(({ state }) => state === 'given up'), givenUpOf);
}

/**
 * @param {Queued} message
 * @param {boolean} offline
 */
function planOf({ state, nextTry, until }, offline) {
  if (state === 'sending') return 'It is on its way.';
  if (offline || state === 'interrupted' || state === 'unknown') return 'No next try is planned.';
  return `Next try: ${nextTry ? tryFormat.format(new Date(nextTry)) : 'now'}. The tries go on until ${fullDate(until)}.`;
}

/** @param {{message: Queued, plan: string}} item */
function waitingOf({ message, plan }) {
  const head = message.state === 'unknown' ? ['A damaged message'] : ['To ', element('bdi', {}, message.name), ' ', stateTag(message.state)];
  return element('li', { className: 'line' },
    wordsOf(message, element('strong', {}, ...head), plan), tryButton(message), outboxButton('Cancel', 'withdraw', message));
}

/** @param {Queued} message */
function givenUpOf(message) {
  const head = element('span', {}, element('strong', {}, 'Warning: '), 'your message to ', element('bdi', {}, message.name), ' was given up, and may not have arrived.');
  return element('div', { className: 'box line bad' }, wordsOf(message, head, ''), tryButton(message), outboxButton('Dismiss', 'accept', message));
}

/**
 * @param {Queued} message
 * @param {HTMLElement} head
 * @param {string} plan
 */
function wordsOf({ key, start, cause }, head, plan) {
  return element('div', { className: 'grow' },
    element('p', { id: `queued-${key}` }, head, element('bdi', { className: 'start' }, start)), element('p', {}, plan), element('p', {}, `Cause: ${cause}`));
}

/** @param {Queued} message */
function tryButton(message) {
  return message.canTry && message.state !== 'sending' ? outboxButton('Try now', 'try', message) : '';
}

/**
 * @param {string} label
 * @param {'try' | 'withdraw' | 'accept'} call
 * @param {Queued} message
 */
function outboxButton(label, call, { key }) {
  const action = button(label, () => {
    if (action.ariaDisabled) return;
    action.ariaDisabled = 'true'; // the call may wait for an attempt that is under way
    if (call !== 'try') outboxUI.write.focus({ preventScroll: true }); // the button is about to go
    ask(call, key).then(refresh, showFailure).finally(() => { action.ariaDisabled = null; });
  });
  action.id = `${call}-${key}`;
  action.setAttribute('aria-describedby', `queued-${key}`);
  return action;
}

/**
 * Replaces the note of what has left the outbox. The command names each message only once.
 * @param {Queued[]} sent
 */
function tellOfSent(sent) {
  const last = sent.at(-1);
  if (!last) return;
  const others = sent.length > 1 ? `, after ${count(sent.length - 1, 'other')}` : '';
  const words = element('p', { className: 'grow' },
    'Your message to ', element('bdi', {}, last.name), ` has been sent${others}.`, element('bdi', { className: 'start' }, last.start));
  outboxUI.left.replaceChildren(element('div', { className: 'box line good' }, words, button('Dismiss', () => {
    outboxUI.write.focus();
    clearNoteOfSent();
  })));
}

function clearNoteOfSent() {
  outboxUI.left.replaceChildren();
}
