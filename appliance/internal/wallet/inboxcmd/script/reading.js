// Runs the pane beside the list, which has the open message or a new one.
/* global element, part, showItems, code, ask, refresh, showPanes, state, listQuery, focusRow, clearFiles,
  showFiles, ConversationView, writeTo, hideWriting, moveDraft, namingUI, nameSender, blockSender, showHead, showOwnHead, markAs, deleteChoice */
/* exported view, startReading, updateView */
'use strict';

/**
 * @typedef {object} View
 * @property {string} id of the message, or '' while the owner writes a new one
 * @property {boolean} [isOwn] the message is the owner's
 * @property {AbortController} closer
 * @property {Message} [message]
 * @property {ConversationView} [conversation]
 * @property {number} [version] of the state at which the files were last asked for
 */

const readingUI = {
  pane: part('reading', HTMLElement),
  title: part('title', HTMLElement),
  details: part('details', HTMLElement),
  delete: part('delete', HTMLButtonElement),
  block: part('block', HTMLButtonElement),
  blocked: part('blocked', HTMLElement),
  unread: part('unread', HTMLButtonElement),
  caution: part('caution', HTMLElement),
  text: part('text', HTMLElement),
  recipient: part('recipient', HTMLElement),
  contact: part('contact', HTMLSelectElement),
  advice: part('advice', HTMLElement),
};

const OFFLINE = 'Nothing can be sent, because holdmail inbox runs with --offline.';

/** @type {View | undefined} */
let view;
/** @type {Map<string, string>} The keys are names. */
let contactDIDs = new Map();
/** The page has called history.back, which takes effect later. */
let isGoingBack = false;

function startReading() {
  part('write', HTMLButtonElement).addEventListener('click', () => {
    if (state.contacts.length === 1) readingUI.contact.selectedIndex = 1;
    startMessage();
    (readingUI.recipient.hidden ? readingUI.title : readingUI.contact).focus();
  });
  part('back', HTMLButtonElement).addEventListener('click', () => backToList());
  readingUI.pane.addEventListener('keydown', (event) => {
    if (event.key === 'Escape' && !event.isComposing) backToList();
  });
  readingUI.contact.addEventListener('change', startMessage);
  readingUI.delete.addEventListener('click', () => view && deleteChoice({ ids: [view.id], with: '' }));
  readingUI.unread.addEventListener('click', () => {
    if (view) markAs('unread', [view.id]);
    backToList();
  });
  readingUI.block.addEventListener('click', blockSender);
  namingUI.form.addEventListener('submit', nameSender);
  addEventListener('popstate', () => {
    if (location.hash) return; // a new link leaves the pane open
    if (isGoingBack) {
      isGoingBack = false;
      updateHistory();
    } else if (view) {
      backToList();
    }
  });
}

/** Keeps one entry in the browser's history while the pane is open, so that Back leads to the list. The entry names no message. */
function updateHistory() {
  if (isGoingBack) return;
  if (view && !history.state) history.pushState('pane', '');
  isGoingBack = !view && Boolean(history.state);
  if (isGoingBack) history.back();
}

/** @param {View | undefined} next */
function changeView(next) {
  view?.closer.abort();
  view = next;
  updateHistory();
  for (const used of [readingUI.details, readingUI.caution, readingUI.blocked, readingUI.text, readingUI.advice, namingUI.outcome]) used.replaceChildren();
  namingUI.form.reset();
  namingUI.form.hidden = true;
  readingUI.block.hidden = true;
  readingUI.delete.hidden = !next?.id;
  readingUI.unread.hidden = !next?.id || Boolean(next.isOwn);
  readingUI.recipient.hidden = next?.id !== '';
  clearFiles();
  hideWriting();
  showPanes();
  if (listQuery.onlyNew) refresh(); // the row of the closed message must leave before the owner aims at the next
}

function backToList(isDeleted = false) {
  const id = view?.id ?? '';
  const hadFocus = readingUI.pane.contains(document.activeElement);
  changeView(undefined);
  if (hadFocus || !isDeleted) focusRow(id, isDeleted || listQuery.onlyNew);
}

/** Shows the box for a message to the chosen contact. It marks nothing as read, because the arrow keys pass each contact. */
function startMessage() {
  /** @type {View} */
  const started = { id: '', closer: new AbortController() };
  changeView(started);
  readingUI.title.replaceChildren('Write to a contact');
  readingUI.recipient.hidden = state.contacts.length === 0;
  const contact = state.contacts.find(({ name }) => name === readingUI.contact.value);
  if (state.contacts.length === 0) {
    readingUI.advice.append('You have no contacts yet. To add one, run ', code(`holdmail contact add NAME DID${state.contactFlags}`));
  }
  if (!contact) return;
  if (state.offline) readingUI.advice.append(OFFLINE);
  else writeTo(contact.did, contact.name);
  started.conversation = new ConversationView(contact.did, '', started.closer.signal);
  started.conversation.update(-1);
}

/**
 * Follows a new state.
 * @param {string} id of the message that was open when the state was asked for
 */
function updateView(id) {
  updateContacts();
  if (view?.id !== id) return;
  if (state.openGone) {
    backToList(true);
    return;
  }
  const { message, conversation } = view;
  const row = message?.error && state.open ? { ...message.row, number: state.open.number } : state.open;
  if (message && row && JSON.stringify(row) !== JSON.stringify(message.row)) {
    message.row = row;
    showHead(message);
  }
  if (view.isOwn && state.open) showOwnHead(state.open);
  conversation?.update(state.version);
  updateFiles(view).catch(() => {}); // the next poll reports a command that has ended
}

/**
 * Offers the files of the open message that late parts have completed.
 * @param {View} opened
 */
async function updateFiles(opened) {
  const { message, closer: { signal } } = opened;
  if (!message?.files.some((file) => file.problem) || opened.version === state.version) return;
  opened.version = state.version;
  const { files } = await ask('message', opened.id, signal);
  if (files.every((file, i) => file.problem === message.files[i]?.problem)) return;
  message.files = files;
  clearFiles();
  showFiles(message, signal);
}

/** Never chooses a recipient, because the owner may be typing. */
function updateContacts() {
  const chosen = readingUI.contact.value;
  const before = contactDIDs;
  contactDIDs = new Map(state.contacts.map(({ name, did }) => [name, did]));
  for (const [name, did] of contactDIDs) moveDraft(before.get(name) ?? did, did);
  showItems(readingUI.contact, ['', ...contactDIDs.keys()], (value) => element('option', { value }, value || 'Choose a contact'));
  const hasChanged = readingUI.contact.value !== chosen || before.get(chosen) !== contactDIDs.get(chosen);
  const hasFirstContact = before.size === 0 && contactDIDs.size > 0;
  if (view?.id === '' && (hasChanged || hasFirstContact)) startMessage();
}
