// Shows the warnings.
/* global element, part, showItems, button, fullDate, ask, refresh, showFailure, draftInSight */
/* exported showNotices, warnOfDraft */
'use strict';

const noticesUI = {
  missed: part('missed', HTMLElement),
  banners: part('notices', HTMLElement),
  write: part('write', HTMLElement),
};

/** @param {State} state */
function showNotices({ notices }) {
  const draft = draftInSight();
  // The draft in sight shows its own failure, unless that response was lost.
  const own = notices.find(({ token }) => token && token === draft?.token && token !== draft.unconfirmed?.token);
  if (own && draft?.state !== 'sending' && !document.hidden) ask('dismiss', own.id).catch(() => {}); // the next update tries again
  showItems(noticesUI.banners, notices.filter((notice) => notice !== own).reverse(), noticeOf);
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
  draft.banner?.remove();
  draft.banner = element('div', { className: 'box line bad' }, element('p', { className: 'grow' }, 'Your message to ', element('bdi', {}, draft.name), ` ${what}`), dismiss);
  noticesUI.missed.append(draft.banner);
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
