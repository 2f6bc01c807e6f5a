// Shows the warnings, and the mail that waits in the outbox.
/* global element, count, part, showItems, button, fullDate, ask, refresh, showFailure, draftInSight */
/* exported showNotices, warnOfDraft */
'use strict';

const noticesUI = {
  missed: part('missed', HTMLElement),
  banners: part('notices', HTMLElement),
  waiting: part('waiting', HTMLElement),
  write: part('write', HTMLElement),
};

/** @param {State} state */
function showNotices({ notices, waiting, offline }) {
  const draft = draftInSight();
  // The draft in sight shows its own failure, unless that response was lost.
  const own = notices.find(({ token }) => token && token === draft?.token && token !== draft.unconfirmed?.token);
  if (own && draft?.state !== 'sending' && !document.hidden) ask('dismiss', own.id).catch(() => {}); // the next update tries again
  showItems(noticesUI.banners, notices.filter((notice) => notice !== own).reverse(), noticeOf);
  const unfolded = new Set([...noticesUI.waiting.querySelectorAll('[open] > summary')].map(({ id }) => id));
  showItems(noticesUI.waiting, waiting.map((backlog) => ({ backlog, offline })), ({ backlog }) => backlogOf(backlog, offline, unfolded));
}

/**
 * Gives a draft that is out of sight a banner, for a failure that the command does not know of.
 * @param {Draft} draft
 * @param {string} what has become of the message
 */
function warnOfDraft(draft, what) {
  if (draft === draftInSight()) return;
  const dismiss = button('Dismiss', () => {
    noticesUI.write.focus();
    draft.banner?.remove();
  });
  draft.banner = element('div', { className: 'box line bad' }, element('p', { className: 'grow' }, 'Your message to ', element('bdi', {}, draft.name), ` ${what}`), dismiss);
  noticesUI.missed.append(draft.banner);
}

/**
 * @param {Backlog} backlog
 * @param {boolean} offline
 * @param {Set<string>} unfolded the ids of the lines that the owner has unfolded
 */
function backlogOf({ to, name, messages, until, cause }, offline, unfolded) {
  const id = `waiting-${to}`;
  const when = `Mail leaves only while holdmail inbox runs${offline ? ' without --offline' : ''}.`;
  return element('details', { open: unfolded.has(id) },
    element('summary', { id }, `${count(messages, 'message waits', 'messages wait')} for `, element('bdi', { translate: false }, name), '. ',
      element('span', { className: 'quiet' }, when)),
    element('p', { translate: false }, `Cause: ${cause}`),
    element('p', { className: 'quiet' }, `The attempts${messages > 1 ? ' for the oldest' : ''} go on until ${fullDate(until)}.`));
}

/** @param {Notice} notice */
function noticeOf({ id, text, isWarning, time }) {
  const words = element('p', { className: 'grow', id: `notice-${id}` }, isWarning ? element('strong', {}, 'Warning: ') : 'Note: ', text,
    element('time', {}, fullDate(time)));
  const box = element('div', { className: `box line ${isWarning ? 'bad' : 'good'}` }, words);
  const dismiss = button('Dismiss', () => {
    (box.nextElementSibling?.querySelector('button') ?? noticesUI.write).focus();
    dismiss.ariaDisabled = 'true';
    ask('dismiss', id).then(refresh, showFailure).finally(() => { dismiss.ariaDisabled = null; });
  });
  dismiss.id = `dismiss-${id}`;
  dismiss.setAttribute('aria-describedby', words.id);
  box.append(dismiss);
  return box;
}
