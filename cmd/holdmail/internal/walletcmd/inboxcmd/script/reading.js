// Runs the pane beside the list, which has the open message or a new one.
/* global element, count, part, setText, showItems, button, code, textOf, fullDate, senderOf, ask, reasonOf, refresh, showPanes,
  showFailure, state, focusRow, clearFiles, showFiles, ConversationView, writeTo, hideWriting, moveDraft */
/* exported view, startReading, openMessage, updateView, deleteMessages */
'use strict';

/**
 * @typedef {object} View
 * @property {string} id of the message, or '' while the owner writes a new one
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
  deleting: part('deleting', HTMLElement),
  caution: part('caution', HTMLElement),
  text: part('text', HTMLElement),
  recipient: part('recipient', HTMLElement),
  contact: part('contact', HTMLSelectElement),
  advice: part('advice', HTMLElement),
};

// For some characters, the time to lay out a block grows with the square of its length. A block ends at a line or word if it can.
const TEXT_BLOCK = /.{1,10000}$|.{0,9999}\n|.{0,9999} |.{1,10000}/gsu;
const LAYOUT_MILLISECONDS = 500;
const OFFLINE = 'Nothing can be sent, because holdmail inbox runs with --offline.';

/** @type {View | undefined} */
let view;
/** @type {Map<string, string>} The keys are names. */
let contactDIDs = new Map();
/** Marking may wait for a read. One call at a time leaves the browser's other connections free. */
let marking = Promise.resolve();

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
  readingUI.delete.addEventListener('click', () => view && deleteMessages([view.id]));
}

/** @param {View | undefined} next */
function changeView(next) {
  view?.closer.abort();
  view = next;
  for (const used of [readingUI.details, readingUI.caution, readingUI.text, readingUI.advice]) used.replaceChildren();
  readingUI.delete.hidden = !next?.id;
  readingUI.recipient.hidden = next?.id !== '';
  clearFiles();
  hideWriting();
  showPanes();
}

function backToList(isDeleted = false) {
  const id = view?.id ?? '';
  const hadFocus = readingUI.pane.contains(document.activeElement);
  changeView(undefined);
  if (hadFocus || !isDeleted) focusRow(id, isDeleted);
}

/**
 * Shows a message, and only then marks it as read. A proved sender's unread messages are marked together.
 * @param {Row} row
 */
async function openMessage(row) {
  /** @type {View} */
  const opened = { id: row.id, closer: new AbortController() };
  const { signal } = opened.closer;
  changeView(opened);
  readingUI.title.replaceChildren(...senderOf(row));
  readingUI.details.textContent = 'Opening…';
  readingUI.title.focus({ preventScroll: true });
  scrollTo(0, 0);
  try {
    const message = await ask('message', row.id, signal);
    opened.message = message;
    showHead(message);
    showText(message.text.match(TEXT_BLOCK) ?? []);
    showFiles(message, signal);
    if (message.from) {
      opened.conversation = new ConversationView(message.from, row.id, signal);
      opened.conversation.keepText(message);
      opened.conversation.onShown = (unread) => markRead([row.id, ...unread]);
      await opened.conversation.update(-1);
    } else {
      await markRead([row.id]);
    }
    if (message.error && !message.row.number) { // the advice in the error needs the number
      message.error = (await ask('message', row.id, signal)).error || message.error;
      showHead(message);
    }
  } catch (error) {
    if (signal.aborted) return;
    readingUI.details.textContent = '';
    setText(readingUI.caution, reasonOf(error));
  }
}

/** @param {string[]} ids */
function markRead(ids) {
  marking = marking.then(() => ask('mark', [...new Set(ids)])).then(refresh, showFailure);
  return marking;
}

/**
 * Appends blocks of a text for as long as the browser lays them out quickly. A button appends more.
 * @param {string[]} blocks
 */
function showText(blocks) {
  const end = performance.now() + LAYOUT_MILLISECONDS;
  while (blocks.length > 0 && performance.now() < end) {
    readingUI.text.append(textOf(blocks.shift() ?? ''));
    readingUI.text.getBoundingClientRect(); // this waits for the layout
  }
  if (blocks.length === 0) return;
  const more = button('Show more of the text', () => {
    more.remove();
    showText(blocks);
  });
  readingUI.text.append(more);
}

/**
 * Shows the parts of a message that depend on its number and on the contacts.
 * @param {Message} message
 */
function showHead(message) {
  const { row, from, written } = message;
  const date = written ? `${fullDate(written)} by the sender's clock, arrived ${fullDate(row.arrived)}` : fullDate(row.arrived);
  readingUI.title.replaceChildren(...senderOf(row.sender === 'stranger' ? { ...row, name: 'Not a contact' } : row));
  setText(readingUI.details, `${row.number ? `Message ${row.number}` : 'New message'} · ${date}`);
  setText(readingUI.caution, cautionOf(message));
  readingUI.advice.replaceChildren(...adviceOf(message));
  if (row.sender !== 'contact' && row.sender !== 'stranger') hideWriting();
  else if (state.offline) readingUI.advice.append(' ', OFFLINE);
  else writeTo(from, { replyTo: row.id });
}

/** @param {Message} message */
function cautionOf({ row, claim, error }) {
  if (row.sender === 'former') {
    return `This is from a former address of ${row.name}, and was first read after you changed that contact. Somebody else may have its key.`;
  }
  return [error && `Not opened: ${error}. Choose it again for another attempt.`, claim && `From: ${claim}`].filter(Boolean).join(' ');
}

/** @param {Message} message */
function adviceOf({ row, from }) {
  switch (row.sender) {
    case 'unproved':
      return ['You cannot answer here, because the sender is not proved. A message from the form has no address to reply to, and anybody can type any name.'];
    case 'earlier':
    case 'former':
      return ['No reply goes to a former address. Use "Write" to reach the present one.'];
    case 'stranger':
      return ['The sender has the address ', code(from), ' To give it a name, run ', code(`holdmail contact add NAME ${row.number || from}${state.contactFlags}`)];
    default:
      return [];
  }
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
  else writeTo(contact.did, { contact: contact.name });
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

/**
 * Asks once, and reports whether the messages are deleted.
 * @param {string[]} ids
 */
async function deleteMessages(ids) {
  const what = ids.length === 1 ? 'this message and its files' : `${count(ids.length, 'message')} and their files`;
  if (readingUI.deleting.textContent || !confirm(`Delete ${what}? This cannot be undone.`)) return false;
  setText(readingUI.deleting, 'Deleting…'); // it may wait for a read
  const deleted = await ask('delete', ids).catch(showFailure);
  setText(readingUI.deleting, '');
  refresh();
  return deleted;
}
