// Shows the conversation with a proved sender or a contact.
/* global element, count, pause, part, setText, showItems, button, tag, textOf, fullDate, senderOf, ask, reasonOf, openMessage */
/* exported ConversationView */
'use strict';

const conversationUI = {
  whole: part('conversation', HTMLElement),
  turns: part('turns', HTMLElement),
  status: part('turns-status', HTMLElement),
  earlier: part('earlier', HTMLButtonElement),
};

const FIRST_TURNS = 50;
// A stranger can choose characters that take a browser seconds to lay out.
const MAX_TURN_LENGTH = 10_000;
const MAX_STRANGER_LENGTH = 20_000; // of all whole texts

class ConversationView {
  count = FIRST_TURNS;
  /** The state's version that the turns show, or -1 if they may change at any time. */
  version = -1;
  isLoading = false;
  /** @type {Map<string, string>} The texts that are longer than their rows, by the id of the message. */
  texts = new Map();
  textLength = 0;
  /** @type {((unread: string[]) => void) | undefined} Gets the unread messages once, when the first update has shown them all. */
  onShown;

  /**
   * @param {string} did
   * @param {string} openID the message above the conversation, or ''
   * @param {AbortSignal} signal removes the conversation
   */
  constructor(did, openID, signal) {
    this.did = did;
    this.openID = openID;
    this.signal = signal;
    signal.addEventListener('abort', () => {
      conversationUI.whole.hidden = true;
      conversationUI.turns.replaceChildren();
    });
    conversationUI.earlier.onclick = () => {
      this.count *= 2;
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
    const result = await ask('conversation', { with: this.did, count: asked }, this.signal);
    const rows = result.turns.flatMap(({ received }) => received ?? []);
    this.show(result);
    if (result.hasAllUnread) {
      this.onShown?.(rows.filter(({ unread }) => unread).map(({ id }) => id));
      this.onShown = undefined;
    }
    for (const { id, isCut, sender } of rows) {
      const hasRoom = sender === 'contact' || sender === 'earlier' || this.textLength < MAX_STRANGER_LENGTH;
      if (isCut && hasRoom && !this.texts.has(id)) this.keepText(await ask('message', id, this.signal));
    }
    this.show(result);
    if (result.turns.some(({ own }) => own?.state === 'sending')) this.version = -1; // no file changes if its command is killed
    const wantsMore = this.count > asked;
    this.count = Math.max(this.count, result.turns.length); // the turns stay once they are read
    return result.isComplete && !wantsMore;
  }

  /** @param {Message} message */
  keepText({ row, text }) {
    this.textLength += text.length;
    this.texts.set(row.id, structuredClone(text.slice(0, MAX_TURN_LENGTH + 1))); // a slice alone would keep the whole text in memory
  }

  /** @param {Conversation} result */
  show({ turns, isComplete, hasEarlier, doubtful, problem }) {
    if (doubtful > 0) problem += ` Only in the list: ${count(doubtful, 'message')} that may be from this sender, but could not be proved or opened.`;
    const withTexts = turns.map((turn) => ({ turn, text: turn.received && this.texts.get(turn.received.id) }));
    showItems(conversationUI.turns, withTexts, ({ turn, text }) => turn.own ? ownTurnOf(turn.own) : this.turnOf(turn.received, text));
    setText(conversationUI.status, isComplete ? problem : 'Looking for earlier messages…');
    conversationUI.earlier.hidden = !hasEarlier;
    conversationUI.whole.hidden = isComplete && !problem && turns.every(({ received }) => received?.id === this.openID);
  }

  /** @param {Row} row */
  turnOf(row, text = row.start) {
    const item = element('li', {}, turnHead(row.arrived, ...senderOf(row), row.unread ? tag('new', 'new') : ''), textOf(text.slice(0, MAX_TURN_LENGTH)));
    if (row.id === this.openID) return item;
    let label = row.number ? `Open message ${row.number}` : 'Open the message';
    if (row.files > 0) label += ` with ${count(row.files, 'file')}`;
    if (text.length > MAX_TURN_LENGTH || (row.isCut && !this.texts.has(row.id))) label += ' for the rest of its text';
    item.append(Object.assign(button(label, () => openMessage(row)), { id: `turn-${row.id}` }));
    return item;
  }
}

/** @param {OwnMessage} message */
function ownTurnOf({ written, state, remark, text, notes }) {
  const lines = remark ? [`State: ${remark}`, ...notes] : notes;
  return element('li', { className: 'own' },
    turnHead(written, element('span', { className: 'name' }, 'You'), tag(state, remark ? 'bad' : 'good')),
    textOf(text),
    ...lines.map((line) => element('p', { className: 'quiet', translate: false }, line)));
}

/**
 * @param {string} time
 * @param {...(Node | string)} sender
 */
function turnHead(time, ...sender) {
  return element('div', { className: 'line' }, ...sender, element('time', { className: 'quiet' }, fullDate(time)));
}
