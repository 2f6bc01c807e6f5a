// Starts the page, and keeps it up to date with the mail folder. Only loading the page and its button fetch mail.
/* global element, pause, part, setText, showItems, button, fullDate, ask, reasonOf, listQuery, startList, showList, markCurrent,
  startWriting, view, startReading, updateView */
/* exported state, showPanes */
'use strict';

const pageUI = {
  fetched: part('fetched', HTMLElement),
  actions: part('actions', HTMLElement),
  write: part('write', HTMLButtonElement),
  fetch: part('fetch', HTMLButtonElement),
  problem: part('problem', HTMLElement),
  notices: part('notices', HTMLElement),
  panes: part('panes', HTMLElement),
  idle: part('idle', HTMLElement),
  empty: part('empty', HTMLElement),
  link: part('link', HTMLElement),
  copy: part('copy', HTMLButtonElement),
  reading: part('reading', HTMLElement),
  attach: part('attach', HTMLElement),
};

/** @type {State} The page shows no control before it has one. */
let state;
/** Ends the pause before the next update. */
let wake = () => {};

async function start() {
  startList();
  startReading();
  startWriting();
  pageUI.fetch.addEventListener('click', fetchMail);
  pageUI.copy.addEventListener('click', () => navigator.clipboard.writeText(state.link).then(() => setText(pageUI.copy, 'Copied'), showFailure));
  await fetchMail();
  for (;;) {
    const woken = new Promise((resolve) => { wake = () => resolve(undefined); });
    const milliseconds = await update().catch(showFailure) ?? 2000;
    if (milliseconds > 0) await Promise.race([woken, pause(milliseconds)]);
  }
}

function refresh() {
  wake();
}

function fetchMail() {
  return ask('fetch', {}).then(refresh, showFailure);
}

/**
 * Shows an error until the command responds again.
 * @param {unknown} error
 */
function showFailure(error) {
  setText(pageUI.problem, reasonOf(error));
  return undefined;
}

/** Shows the present state, and returns the milliseconds until the next update. */
async function update() {
  const query = { ...listQuery, open: view?.id ?? '' };
  const next = await ask('state', query);
  if (query.search !== listQuery.search) return 0;
  state = next;
  document.title = state.unread > 0 ? `Inbox (${state.unread})` : 'Inbox';
  setText(pageUI.problem, '');
  setText(pageUI.fetched, fetchText());
  setText(pageUI.link, state.link);
  setText(pageUI.attach, state.attachCommand);
  pageUI.fetch.hidden = state.offline;
  pageUI.actions.hidden = pageUI.panes.hidden = false;
  showItems(pageUI.notices, [...state.notices].reverse(), noticeOf);
  updateView(query.open);
  showList(state);
  showPanes();
  if (state.left > 0) return 0;
  return state.fetch.pending > 0 || state.rows.some(({ sender }) => sender === 'lookingUp') ? 500 : 2000;
}

function fetchText() {
  const { pending, succeeded, failed } = state.fetch;
  if (state.offline) return 'Offline: only the mail on this computer';
  if (pending > 0) return 'Fetching…';
  const last = succeeded ? `Last fetched ${fullDate(succeeded)}` : '';
  return failed ? `Fetching has failed, so mail may be missing. ${last}` : last;
}

function showPanes() {
  const isEmpty = state.total === 0;
  pageUI.reading.hidden = !view;
  pageUI.empty.hidden = Boolean(view) || !isEmpty;
  pageUI.idle.hidden = Boolean(view) || isEmpty;
  pageUI.panes.classList.toggle('reading', Boolean(view));
  markCurrent(view?.id ?? '');
}

/** @param {Notice} notice */
function noticeOf({ id, text, isWarning }) {
  const words = element('p', { className: 'grow', id: `notice-${id}` }, isWarning ? element('strong', {}, 'Warning: ') : 'Note: ', text);
  const box = element('div', { className: `box line ${isWarning ? 'bad' : 'good'}` }, words);
  const dismiss = button('Dismiss', () => {
    (box.nextElementSibling?.querySelector('button') ?? pageUI.write).focus();
    ask('dismiss', id).then(refresh, showFailure);
  });
  dismiss.setAttribute('aria-describedby', words.id);
  box.append(dismiss);
  return box;
}

start();
