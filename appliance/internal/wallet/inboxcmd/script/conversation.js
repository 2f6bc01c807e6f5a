// Shows the conversation with a proved sender or a contact.
/* global element, size, count, pause, part, setText, showItems, button, tag, stateTag, textOf, fullDate, senderOf, ask, reasonOf, refresh,
  openMessage, deleteChoice */
/* exported ConversationView */
'use strict';

const conversationUI = {
  whole: part('conversation', HTMLElement),
  others: part('others', HTMLElement),
  turns: part('turns', HTMLElement),
  status: part('turns-status', HTMLElement),
  earlier: part('earlier', HTMLButtonElement),
  delete: part('delete-conversation', HTMLButtonElement),
};

const LOOKING = 'Looking for earlier messages…';
const FIRST_TURNS = 50;
const TEXTS_AT_ONCE = 50;
// A stranger can choose characters that take a browser seconds to lay out.
const MAX_STRANGER_LENGTH = 20_000; // of all whole texts

/**
 * The messages that were marked with a later one, oldest first. They keep the word "new" while the owner opens only messages of
 * the group that was new then, because a turn leads to its files.
 * @type {{group: Set<string>, unopened: Set<string>}}
 */
let markedAlong = { group: new Set(), unopened: new Set() };

class ConversationView {
  count = FIRST_TURNS;
  /** The state's version that the turns show, or -1 if they may change at any time. */
  version = -1;
  isLoading = false;
  /** @type {Map<string, TurnText>} The texts that are longer than their rows, by the id of the message. */
  texts = new Map();
  textLength = 0;
  /** @type {((unread: string[]) => void) | undefined} Gets the earlier unread messages once, when the first update has found them all. */
  onShown;
  /** @type {Set<string>} The letters that are being cancelled. */
  cancellations = new Set();
  /** @type {Conversation | undefined} */
  result;

  /**
   * @param {string} did
   * @param {string} openID the message above the conversation, or ''
   * @param {AbortSignal} signal removes the conversation
   */
  constructor(did, openID, signal) {
    this.did = did;
    this.openID = openID;
    this.signal = signal;
    if (!markedAlong.group.has(openID)) markedAlong = { group: new Set([openID]), unopened: new Set() };
    markedAlong.unopened.delete(openID);
    signal.addEventListener('abort', () => {
      conversationUI.whole.hidden = true;
      conversationUI.turns.replaceChildren();
      conversationUI.others.replaceChildren();
    });
    conversationUI.delete.onclick = () => deleteChoice({ ids: [], with: did });
    conversationUI.earlier.onclick = () => {
      this.count *= 2;
      setText(conversationUI.status, LOOKING);
      this.update(-1);
    };
  }

  /** @param {number} version */
  async update(version) {
    if (this.isLoading || (version >= 0 && version === this.version)) return;
    this.isLoading = true;
    this.version = version;
    try {
      while (!await this.step()) await pause(50);
    } catch (error) {
      this.version = -1;
      this.onShown = undefined; // the owner may have left by the time of the next update
      if (this.signal.aborted) return;
      conversationUI.whole.hidden = false;
      setText(conversationUI.status, reasonOf(error));
    } finally {
      this.isLoading = false;
    }
  }

  /** Shows what the command has found so far, and reports whether that is all. */
  async step() {
    const asked = this.count;
    const [backTo = ''] = markedAlong.unopened;
    const result = await ask('conversation', { with: this.did, count: asked, open: this.openID, backTo }, this.signal);
    this.result = result;
    if (result.hasAllUnread && this.onShown) {
      for (const { received } of result.turns) if (received?.unread) markedAlong.group.add(received.id);
      for (const id of result.unreadBefore) markedAlong.unopened.add(id);
      this.onShown(result.unreadBefore);
      this.onShown = undefined;
    }
    this.show();
    await this.loadTexts(result.turns.flatMap(({ received }) => received ?? []));
    this.show();
    if (result.turns.some(({ own }) => own?.state === 'sending')) this.version = -1; // no file changes if its command is killed
    const wantsMore = this.count > asked;
    this.count = Math.max(this.count, result.turns.length); // the turns stay once they are read
    return result.isComplete && !wantsMore;
  }

  /** @param {Row[]} rows */
  async loadTexts(rows) {
    const missing = rows.filter(({ id, isCut }) => isCut && !this.texts.has(id));
    const isTrusted = (/** @type {Row} */ { sender }) => sender === 'contact' || sender === 'earlier';
    await this.loadUpTo(MAX_STRANGER_LENGTH, missing.filter((row) => !isTrusted(row)));
    await this.loadUpTo(Infinity, missing.filter(isTrusted));
  }

  /**
   * @param {number} limit of the length of all texts
   * @param {Row[]} rows
   */
  async loadUpTo(limit, rows) {
    while (rows.length > 0 && this.textLength < limit) {
      for (const whole of await ask('texts', rows.splice(0, TEXTS_AT_ONCE).map(({ id }) => id), this.signal)) {
        if (this.textLength >= limit) return;
        this.textLength += whole.text.length;
        this.texts.set(whole.id, whole);
      }
    }
  }

  show() {
    if (!this.result || this.signal.aborted) return;
    const { turns, isComplete, hasEarlier, doubtful } = this.result;
    let { problem } = this.result;
    if (doubtful > 0) problem += ` Only in the list: ${count(doubtful, 'message')} that may be from this sender, but could not be proved or opened.`;
    const items = turns.map(({ received, own }) => ({ row: received && this.filledIn(received), own, isCancelling: own && this.cancellations.has(own.letter) }));
    showItems(conversationUI.turns, items, ({ row, own, isCancelling }) => own ? this.ownTurnOf(own, isCancelling) : this.turnOf(/** @type {Row} */ (row)));
    if (this.openID && !this.onShown) showItems(conversationUI.others, othersIn(items.flatMap(({ row }) => row ?? []), this.openID), pointerTo);
    setText(conversationUI.status, isComplete ? problem : LOOKING);
    conversationUI.earlier.hidden = !hasEarlier;
    conversationUI.whole.hidden = isComplete && !problem && turns.every(({ received }) => received?.id === this.openID);
  }

  /**
   * Returns a row as its turn shows it.
   * @param {Row} row
   * @returns {Row}
   */
  filledIn(row) {
    const { text, isCut } = this.texts.get(row.id) ?? { text: row.start, isCut: row.isCut };
    return { ...row, start: text, isCut, unread: row.unread || markedAlong.unopened.has(row.id) };
  }

  /** @param {Row} row */
  turnOf(row) {
    const item = element('li', {}, turnHead(row.arrived, ...senderOf(row), row.unread ? tag('new', 'new') : ''), textOf(row.start));
    if (row.id === this.openID) return item;
    let label = row.number ? `Open message ${row.number}` : 'Open the message';
    if (row.files > 0) label += ` with ${count(row.files, 'file')}`;
    if (row.isCut) label += ' for the rest of its text';
    item.append(Object.assign(button(label, () => openMessage(row)), { id: `turn-${row.id}` }));
    return item;
  }

  /** @param {OwnMessage} message */
  ownTurnOf({ id, written, state, letter, remark, text, notes, upload }, isCancelling = false) {
    const lines = ['sent', 'sending', 'waiting'].includes(state) ? notes : [`State: ${remark}`, ...notes];
    return element('li', { className: 'own' },
      turnHead(written, element('span', { className: 'name' }, 'You'), stateTag(state)),
      textOf(text),
      ...lines.map((line) => element('p', { className: 'quiet', translate: false }, line)),
      upload && letter ? progressOf(upload) : '',
      letter ? Object.assign(button('Cancel this message', () => this.cancel(letter)), { id: `cancel-${id}` }) : '',
      isCancelling ? element('p', { className: 'quiet', role: 'alert' }, 'Cancelling…') : '');
  }

  /** @param {string} letter */
  async cancel(letter) {
    if (this.cancellations.has(letter)) return;
    this.cancellations.add(letter); // it waits for an attempt that is under way
    this.show();
    await ask('withdraw', letter).catch(() => {}); // the next update has the warning
    this.cancellations.delete(letter);
    this.show();
    refresh();
  }
}

/** @param {NonNullable<OwnMessage['upload']>} upload */
function progressOf({ done, bytes }) {
  return element('label', { className: 'line quiet' },
    element('progress', { className: 'grow', max: bytes, value: done }), `${size(done)} of ${size(bytes)} uploaded`);
}

/**
 * Counts the new messages beside the open one, and names the oldest of each kind.
 * @param {Row[]} rows newest first
 * @param {string} openID
 */
function othersIn(rows, openID) {
  const marked = rows.filter(({ id }) => markedAlong.unopened.has(id));
  const unread = rows.filter(({ id, unread }) => unread && id !== openID && !markedAlong.unopened.has(id));
  return [
    { oldest: marked.at(-1)?.id, label: `${count(marked.length, 'other new message')} from this sender, now marked as read` },
    { oldest: unread.at(-1)?.id, label: `${count(unread.length, 'more message')} in this conversation, still new` },
  ].filter(({ oldest }) => oldest);
}

/** @param {{oldest?: string, label: string}} others */
function pointerTo({ oldest, label }) {
  return button(`${label} ↓`, () => {
    const opener = document.getElementById(`turn-${oldest}`);
    opener?.focus({ preventScroll: true });
    opener?.parentElement?.scrollIntoView({ block: 'nearest' });
  });
}

/**
 * @param {string} time
 * @param {...(Node | string)} sender
 */
function turnHead(time, ...sender) {
  return element('div', { className: 'line' }, ...sender, element('time', { className: 'quiet' }, fullDate(time)));
}
