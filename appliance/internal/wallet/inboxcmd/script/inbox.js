// Starts the page, and keeps it up to date with the mail folder. While it is visible, the command watches the relays.
/* global element, size, pause, part, setText, textOf, fullDate, ask, reasonOf, isOfLink, changeSession, obstacleOfLink, listQuery, startList, showList,
  needsIDs, startSteadyRows, holdList, showOutbox, tellOfSent, clearNoteOfSent, markCurrent, startWriting, keptDrafts, draftInSight, queuedToken,
  followOutbox, clearFailuresOfLink, clearUpDoubts, showNotices, view, startReading, updateView */
/* exported state, showPanes */
'use strict';

const pageUI = {
  fetched: part('fetched', HTMLElement),
  received: part('received', HTMLElement), // beside the status, which a screen reader would repeat for each megabyte
  actions: part('actions', HTMLElement),
  write: part('write', HTMLButtonElement),
  fetch: part('fetch', HTMLButtonElement),
  problem: part('problem', HTMLElement),
  renewed: part('renewed', HTMLElement),
  stranded: part('stranded', HTMLElement),
  panes: part('panes', HTMLElement),
  idle: part('idle', HTMLElement),
  empty: part('empty', HTMLElement),
  own: part('own', HTMLElement),
  link: part('link', HTMLElement),
  local: part('local', HTMLElement),
  invite: part('invite', HTMLElement),
  copy: part('copy', HTMLButtonElement),
  reading: part('reading', HTMLElement),
};

const POLL_MILLISECONDS = 2000;
const SLOWEST_POLL_MILLISECONDS = 60_000; // ssh prints a line for each call that it cannot pass on
const SILENCE_MILLISECONDS = 10_000;
const LONG_FETCH_BYTES = 1 << 20;
const SILENT = 'holdmail inbox does not respond, and the page is still waiting for it. Look at its terminal: the connection may be lost.';
const SAME_TAB = 'Your drafts stay if you open a new link with the same port in this tab.';
const STRANDED = 'Your drafts are kept below, but cannot be sent. Copy what you need, and reload the page.';

/** @type {State} The page shows no control before it has one. */
let state;
/** Ends the pause before the next update. */
let wake = () => {};
let failedPolls = 0;
/** The command has not yet confirmed a request to fetch. */
let asksForMail = false;

async function start() {
  startList();
  startSteadyRows();
  startReading();
  startWriting();
  pageUI.fetch.addEventListener('click', fetchMail);
  pageUI.copy.addEventListener('click', () => copyLink().catch(showFailure));
  addEventListener('click', resumePolls);
  addEventListener('focus', resumePolls);
  onhashchange = followLink;
  addEventListener('submit', () => {
    setText(pageUI.renewed, '');
    clearNoteOfSent(); // it would look like the outcome of this message
  });
  for (;;) {
    const woken = new Promise((resolve) => { wake = () => resolve(undefined); });
    const milliseconds = await update().catch(backOff);
    if (milliseconds > 0) await Promise.race([woken, pause(milliseconds)]);
  }
}

/** Takes a new link in this tab. A reload would lose the drafts. */
async function followLink() {
  if (!location.hash) return;
  if (keptDrafts().length === 0) {
    location.reload();
    return;
  }
  const changed = changeSession(state);
  if (view) history.replaceState('pane', ''); // the link has made an entry of its own
  try {
    await changed;
  } catch (error) {
    showFailure(error);
    return;
  }
  const obstacle = await obstacleOfLink();
  setText(pageUI.renewed, obstacle ? '' : 'The page is connected again, and your drafts are kept.');
  pageUI.stranded.replaceChildren(...obstacle ? keptDrafts().map(strandedDraftOf) : []);
  if (!obstacle) clearFailuresOfLink();
  failedPolls = 0;
  view?.conversation?.update(-1);
  refresh();
}

/**
 * Shows a draft whose message the page can no longer open.
 * @param {Draft} draft
 */
function strandedDraftOf({ name, text, files, folders }) {
  return element('li', { className: 'box' }, element('strong', {}, 'Draft for ', element('bdi', {}, name)), textOf(text),
    ...files.map(({ original }) => element('p', { className: 'quiet file-name' }, `File: ${original.name}`)),
    ...folders.map((folder) => element('p', { className: 'quiet file-name' }, `Folder: ${folder.name}`)));
}

function refresh() {
  wake();
}

/**
 * Shows why a poll has failed, and returns the milliseconds until the next.
 * @param {unknown} error
 */
function backOff(error) {
  showFailure(error);
  return Math.min(POLL_MILLISECONDS * 2 ** failedPolls++, SLOWEST_POLL_MILLISECONDS);
}

function resumePolls() {
  if (failedPolls === 0) return;
  failedPolls = 0;
  refresh();
}

async function fetchMail() {
  if (asksForMail) return;
  asksForMail = true;
  setText(pageUI.fetched, 'Fetching…');
  await ask('fetch', {}).catch((error) => {
    setText(pageUI.fetched, 'Nothing was fetched.');
    showFailure(error);
  });
  asksForMail = false;
  refresh();
}

async function copyLink() {
  getSelection()?.selectAllChildren(pageUI.link); // the keyboard can then copy it if the browser refuses
  await navigator.clipboard.writeText(state.ownLink.url);
  setText(pageUI.copy, 'Copied');
  setTimeout(setText, 3000, pageUI.copy, 'Copy your link');
}

/**
 * Shows an error until the command responds again.
 * @param {unknown} error
 */
function showFailure(error) {
  const advice = pageUI.stranded.hasChildNodes() ? STRANDED : SAME_TAB;
  const losesDrafts = isOfLink(error) && keptDrafts().length > 0;
  setText(pageUI.problem, losesDrafts ? `${reasonOf(error)} ${advice}` : reasonOf(error));
  return undefined;
}

/** Shows the present state, and returns the milliseconds until the next update. */
async function update() {
  const query = { ...listQuery, open: view?.id ?? '', withIDs: needsIDs(), isVisible: !document.hidden };
  const wasAsking = asksForMail;
  const wasQueued = queuedToken();
  const silence = setTimeout(showFailure, SILENCE_MILLISECONDS, SILENT);
  const next = await ask('state', query).finally(() => clearTimeout(silence));
  failedPolls = 0;
  const restoreList = holdList();
  setText(pageUI.problem, next.problem);
  const draft = draftInSight();
  const queued = queuedToken();
  if (draft && queued) followOutbox(draft, next, query.isVisible && queued === wasQueued);
  tellOfSent(next.sent.filter(({ key }) => key !== queued));
  const isOutdated = query.search !== listQuery.search || query.onlyNew !== listQuery.onlyNew || (needsIDs() && !query.withIDs);
  if (isOutdated) return 0;
  const isFirst = !state;
  state = next;
  document.title = state.unread > 0 ? `Inbox (${state.unread})` : 'Inbox';
  setText(pageUI.fetched, fetchText(wasAsking || asksForMail));
  setText(pageUI.received, state.fetch.bytes < LONG_FETCH_BYTES ? '' : size(state.fetch.bytes));
  setText(pageUI.link, state.ownLink.url);
  pageUI.local.hidden = !state.ownLink.isLocal;
  pageUI.invite.hidden = state.ownLink.isLocal;
  pageUI.fetch.hidden = state.offline;
  pageUI.own.hidden = pageUI.actions.hidden = pageUI.panes.hidden = false;
  clearUpDoubts();
  showNotices(state);
  showOutbox(state);
  restoreList();
  updateView(query.open);
  showList(state);
  showPanes();
  if (state.left > 0) return 0;
  return isFirst || state.fetch.pending > 0 || state.rows.some(({ sender }) => sender === 'lookingUp') ? 500 : POLL_MILLISECONDS;
}

/** @param {boolean} isAsking */
function fetchText(isAsking) {
  const { pending, succeeded, failed } = state.fetch;
  if (state.offline) return 'Offline: only the mail on this computer';
  if (isAsking || pending > 0) return 'Fetching…';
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

start();
