// Opens a message in the pane beside the list, and marks it as read.
/* global element, part, setText, showItems, button, code, textOf, fullDate, senderOf, ask, reasonOf, refresh, showFailure, state, showFiles,
  ConversationView, writeTo, hideWriting, view, readingUI, changeView, OFFLINE */
/* exported namingUI, openMessage, showOwnHead, nameSender, blockSender, markAs */
'use strict';

const namingUI = { form: part('naming', HTMLFormElement), name: part('name', HTMLInputElement), outcome: part('named', HTMLElement) };

// For some characters, the time to lay out a block grows with the square of its length. A block ends at a line or word if it can.
const TEXT_BLOCK = /.{1,10000}$|.{0,9999}\n|.{0,9999} |.{1,10000}/gsu;
const LAYOUT_MILLISECONDS = 500;

/** Marking may wait for a read. One call at a time leaves the browser's other connections free. */
let marking = Promise.resolve();

/** @param {Row} row */
async function openMessage(row) {
  /** @type {View} */
  const opened = { id: row.id, isOwn: row.sender === 'self', closer: new AbortController() };
  const { signal } = opened.closer;
  changeView(opened);
  readingUI.title.replaceChildren(...senderOf(row));
  readingUI.details.textContent = 'Opening…';
  readingUI.title.focus({ preventScroll: true });
  scrollTo(0, 0);
  try {
    await (opened.isOwn ? showOwn(opened, row) : showReceived(opened));
  } catch (error) {
    if (signal.aborted) return;
    readingUI.details.textContent = '';
    setText(readingUI.caution, reasonOf(error));
  }
}

/**
 * Shows a message, and only then marks it as read. A proved sender's earlier messages are marked with it, so that their numbers
 * keep their order.
 * @param {View} opened
 */
async function showReceived(opened) {
  const { id, closer: { signal } } = opened;
  const message = await ask('message', id, signal);
  opened.message = message;
  showHead(message);
  showText(message.text.match(TEXT_BLOCK) ?? []);
  showFiles(message, signal);
  if (message.from) {
    opened.conversation = new ConversationView(message.from, id, signal);
    opened.conversation.onShown = (earlier) => markAs('mark', [...earlier, id]);
    await opened.conversation.update(-1);
  } else {
    await markAs('mark', [id]);
  }
  if (message.error && !message.row.number) { // the advice in the error needs the number
    message.error = (await ask('message', id, signal)).error || message.error;
    showHead(message);
  }
}

/**
 * Shows the owner's message, and marks nothing.
 * @param {View} opened
 * @param {Row} row
 */
async function showOwn(opened, row) {
  const { id, closer: { signal } } = opened;
  const { to, written, text, notes } = await ask('copy', id, signal);
  setText(readingUI.details, `Your message · ${fullDate(written)}`);
  showText(text.match(TEXT_BLOCK) ?? []);
  readingUI.advice.append(...notes.flatMap((note) => [element('bdi', { translate: false }, note), element('br', {})]));
  showOwnHead(row);
  opened.conversation = new ConversationView(to, id, signal);
  await opened.conversation.update(-1);
}

/**
 * Shows the parts of the owner's message that depend on the outbox and on the contacts.
 * @param {Row} row
 */
function showOwnHead(row) {
  showItems(readingUI.title, [row], () => element('span', { className: 'line' }, ...senderOf(row)));
  const contact = state.contacts.find(({ name }) => name === row.name);
  if (contact && !state.offline) writeTo(contact.did, contact.name);
}

/**
 * @param {'mark' | 'unread'} call
 * @param {string[]} ids
 */
function markAs(call, ids) {
  marking = marking.then(() => ask(call, ids)).then(refresh, showFailure);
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
  readingUI.title.replaceChildren(...senderOf(row));
  setText(readingUI.details, `${row.number ? `Message ${row.number}` : 'New message'} · ${date}`);
  setText(readingUI.caution, cautionOf(message));
  readingUI.advice.replaceChildren(...adviceOf(message));
  namingUI.form.hidden = row.sender !== 'stranger';
  readingUI.block.hidden = !['contact', 'stranger', 'earlier', 'former'].includes(row.sender);
  if (row.sender !== 'contact' && row.sender !== 'stranger') hideWriting();
  else if (state.offline) readingUI.advice.append(' ', OFFLINE);
  else writeTo(from, row.name, row.id);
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
      return ['You cannot answer here, because the sender is not proved. A message from the form has no address to reply to, and anybody can type any name. '
        + 'If junk comes this way, have your short link renamed.'];
    case 'earlier':
    case 'former':
      return ['No reply goes to a former address. Use "Write" to reach the present one.'];
    case 'stranger':
      return ['The sender is not a contact, and has the address ', code(from), ' Give it a name below, or run ', code(`holdmail contact add NAME ${row.number || from}${state.contactFlags}`)];
    default:
      return [];
  }
}

async function blockSender() {
  const opened = view;
  if (!opened || !confirm('Drop all new mail from this sender unseen? "holdmail contact remove" ends that.')) return;
  const outcome = await ask('block', opened.id).then(() => 'The sender is blocked.', reasonOf);
  refresh();
  if (view === opened) setText(readingUI.blocked, outcome);
}

/** @param {SubmitEvent} event */
async function nameSender(event) {
  event.preventDefault();
  const opened = view;
  if (!opened) return;
  setText(namingUI.outcome, 'Saving…');
  const failure = await ask('name', { id: opened.id, name: namingUI.name.value }).then(() => '', reasonOf);
  refresh();
  if (view !== opened) return;
  setText(namingUI.outcome, failure);
  if (!failure) readingUI.title.focus();
}
