// Runs the box for a reply or a new message. Drafts exist only in the memory of this tab.
/* global part, setText, ask, reasonOf, refresh */
/* exported startWriting, writeTo, hideWriting, moveDraft */
'use strict';

/**
 * @typedef {object} Draft
 * @property {string} text
 * @property {boolean} isSending
 * @property {string} outcome
 * @property {'' | 'good' | 'bad'} tone
 * @property {{text: string, token: string}} [attempt] a send without a result; the command sends its token only once
 */

const writingUI = {
  form: part('writing', HTMLFormElement),
  label: part('draft-label', HTMLElement),
  text: part('draft', HTMLTextAreaElement),
  send: part('send', HTMLButtonElement),
  outcome: part('outcome', HTMLElement),
};

/** @type {Map<string, Draft>} The keys are the DIDs of the recipients. */
const drafts = new Map();
/** @type {{draft: Draft, recipient: Recipient} | undefined} */
let writing;

function startWriting() {
  writingUI.text.addEventListener('input', () => {
    if (!writing) return;
    Object.assign(writing.draft, { text: writingUI.text.value, outcome: '' });
    showDraft();
  });
  writingUI.form.addEventListener('submit', (event) => {
    event.preventDefault();
    writingUI.text.focus();
    if (writing?.draft.text.trim() && !writing.draft.isSending) sendDraft(writing.draft, writing.recipient);
  });
  addEventListener('beforeunload', (event) => {
    if ([...drafts.values()].some(({ text }) => text.trim())) event.preventDefault();
  });
}

/**
 * @param {string} did
 * @param {Recipient} recipient
 */
function writeTo(did, recipient) {
  const draft = drafts.get(did) ?? { text: '', isSending: false, outcome: '', tone: '' };
  drafts.set(did, draft);
  writing = { draft, recipient };
  setText(writingUI.label, 'replyTo' in recipient ? 'Your reply' : 'Your message');
  writingUI.form.hidden = false;
  showDraft();
}

/**
 * Lets a draft follow its contact to a new DID.
 * @param {string} from
 * @param {string} to
 */
function moveDraft(from, to) {
  const draft = drafts.get(from);
  if (from === to || !draft?.text) return;
  draft.text = [draft.text, drafts.get(to)?.text].filter(Boolean).join('\n');
  drafts.set(to, draft).delete(from);
}

function hideWriting() {
  if (writing?.draft.text === '') writing.draft.outcome = '';
  writing = undefined;
  writingUI.form.hidden = true;
}

function showDraft() {
  if (!writing) return;
  const { text, isSending, outcome, tone } = writing.draft;
  if (writingUI.text.value !== text) writingUI.text.value = text;
  writingUI.text.readOnly = isSending;
  writingUI.send.ariaDisabled = String(isSending);
  writingUI.outcome.className = `box ${tone}`;
  setText(writingUI.outcome, outcome);
}

/**
 * @param {Draft} draft
 * @param {Recipient} recipient
 */
async function sendDraft(draft, recipient) {
  if (draft.attempt?.text !== draft.text) draft.attempt = { text: draft.text, token: crypto.randomUUID() };
  Object.assign(draft, { isSending: true, outcome: 'Sending…', tone: '' });
  showDraft();
  try {
    const { state, reason } = await ask('send', { ...recipient, ...draft.attempt });
    draft.attempt = undefined;
    Object.assign(draft, {
      'sent': { text: '', tone: 'good', outcome: 'Sent. The recipient\'s relay has your message.' },
      'waiting': { text: '', tone: '', outcome: 'The first attempt has failed, so the outbox has taken your message.' },
      'not sent': { tone: 'bad', outcome: `Not sent: ${reason}` },
    }[state]);
  } catch (error) {
    Object.assign(draft, { tone: 'bad', outcome: `Your message may have gone out. From this page, the same text will not arrive twice. ${reasonOf(error)}` });
  }
  draft.isSending = false;
  showDraft();
  refresh();
}
