// Runs the box for a reply or a new message. Drafts exist only in the memory of this tab.
/* global element, size, part, setText, showItems, button, dataURLOf, state, ask, reasonOf, refresh */
/* exported startWriting, writeTo, hideWriting, moveDraft, clearOutcome, RETRIES */
'use strict';

/**
 * @typedef {{contact: string} | {replyTo: string}} Recipient
 * @typedef {{id: string, name: string, bytes: number, content: Promise<string>}} Upload The content is in base64.
 *
 * @typedef {object} Draft
 * @property {string} text
 * @property {Upload[]} files
 * @property {boolean} isSending
 * @property {string} outcome
 * @property {'' | 'good' | 'bad'} tone
 * @property {{content: string, token: string}} [attempt] a send without a result; the command sends its token only once
 */

const writingUI = {
  form: part('writing', HTMLFormElement),
  label: part('draft-label', HTMLElement),
  text: part('draft', HTMLTextAreaElement),
  files: part('uploads', HTMLElement),
  attach: part('attach', HTMLButtonElement),
  chooser: part('chooser', HTMLInputElement),
  send: part('send', HTMLButtonElement),
  outcome: part('outcome', HTMLElement),
};

const RETRIES = 'only while holdmail inbox, read or send is running';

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
    if (writing && hasContent(writing.draft) && !writing.draft.isSending) sendDraft(writing.draft, writing.recipient);
  });
  writingUI.form.addEventListener('keydown', (event) => {
    if (event.key !== 'Enter' || !(event.ctrlKey || event.metaKey) || event.isComposing) return;
    event.preventDefault();
    if (!event.repeat) writingUI.form.requestSubmit();
  });
  writingUI.attach.addEventListener('click', () => writingUI.chooser.click());
  writingUI.chooser.addEventListener('change', () => {
    if (writing) attachFiles(writing.draft, Array.from(writingUI.chooser.files ?? []));
    writingUI.chooser.value = '';
  });
  addEventListener('beforeunload', (event) => {
    if ([...drafts.values()].some(hasContent)) event.preventDefault();
  });
}

/** @param {Draft} draft */
function hasContent({ text, files }) {
  return text.trim() !== '' || files.length > 0;
}

/** @param {Draft} draft */
function bytesOf({ text, files }) {
  return files.reduce((sum, { bytes }) => sum + bytes, new Blob([text]).size);
}

/**
 * Reads the files at once, so that a token always stands for the same bytes.
 * @param {Draft} draft
 * @param {File[]} chosen
 */
function attachFiles(draft, chosen) {
  const refused = [];
  for (const file of chosen) {
    if (bytesOf(draft) + file.size > state.maxDraftBytes) {
      refused.push(file.name);
      continue;
    }
    const id = crypto.randomUUID();
    const content = dataURLOf(file, '').then((url) => url.split(',')[1] ?? '');
    content.catch(() => removeFile(draft, id, `${file.name} cannot be read, so it is not attached.`));
    draft.files.push({ id, name: file.name, bytes: file.size, content });
  }
  const refusal = `Too large, so not attached: ${refused.join(', ')}. Text and files are limited to ${size(state.maxDraftBytes)} in total. The recipient's link may take more.`;
  Object.assign(draft, { tone: 'bad', outcome: refused.length > 0 ? refusal : '' });
  showDraft();
}

/**
 * @param {Draft} draft
 * @param {string} id
 */
function removeFile(draft, id, outcome = '') {
  Object.assign(draft, { files: draft.files.filter((file) => file.id !== id), tone: 'bad', outcome });
  showDraft();
}

/** @param {{id: string, name: string, bytes: number, isSending: boolean}} file */
function uploadOf({ id, name, bytes, isSending }) {
  const remove = button('Remove', () => {
    writingUI.attach.focus();
    if (writing) removeFile(writing.draft, id);
  });
  return element('li', { className: 'line' }, element('bdi', { className: 'file-name grow' }, name), element('span', { className: 'quiet' }, size(bytes)),
    Object.assign(remove, { ariaLabel: `Remove ${name}`, disabled: isSending }));
}

/**
 * @param {string} did
 * @param {Recipient} recipient
 */
function writeTo(did, recipient) {
  const draft = drafts.get(did) ?? { text: '', files: [], isSending: false, outcome: '', tone: '' };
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
  if (from === to || !draft || !hasContent(draft)) return;
  draft.files.push(...drafts.get(to)?.files ?? []);
  draft.text = [draft.text, drafts.get(to)?.text].filter(Boolean).join('\n');
  drafts.set(to, draft).delete(from);
}

/**
 * Removes the outcome of a message that has left its draft.
 * @param {string} did
 */
function clearOutcome(did) {
  const draft = drafts.get(did);
  if (draft && !hasContent(draft)) draft.outcome = '';
  showDraft();
}

function hideWriting() {
  if (writing && !hasContent(writing.draft)) writing.draft.outcome = '';
  writing = undefined;
  writingUI.form.hidden = true;
}

function showDraft() {
  if (!writing) return;
  const { text, files, isSending, outcome, tone } = writing.draft;
  if (writingUI.text.value !== text) writingUI.text.value = text;
  showItems(writingUI.files, files.map(({ id, name, bytes }) => ({ id, name, bytes, isSending })), uploadOf);
  writingUI.text.readOnly = writingUI.attach.disabled = writingUI.chooser.disabled = isSending;
  writingUI.send.ariaDisabled = String(isSending);
  writingUI.outcome.className = `box ${tone}`;
  setText(writingUI.outcome, outcome);
}

/**
 * @param {Draft} draft
 * @param {Recipient} recipient
 */
async function sendDraft(draft, recipient) {
  const { text } = draft;
  const content = JSON.stringify([text, ...draft.files.map(({ id }) => id)]);
  if (draft.attempt?.content !== content) draft.attempt = { content, token: crypto.randomUUID() };
  Object.assign(draft, { isSending: true, outcome: 'Sending…', tone: '' });
  showDraft();
  try {
    const files = await Promise.all(draft.files.map(async (file) => ({ name: file.name, content: await file.content }))).catch(() => null);
    if (!files) return; // attachFiles reports the file
    const result = await ask('send', { ...recipient, token: draft.attempt.token, text, files });
    draft.attempt = undefined;
    Object.assign(draft, {
      'sent': { text: '', files: [], tone: 'good', outcome: 'Sent. The recipient\'s relay has your message.' },
      'waiting': { text: '', files: [], tone: '', outcome: `The first attempt has failed, so the outbox has taken your message. It is tried again ${RETRIES}.` },
      'not sent': { tone: 'bad', outcome: `Not sent: ${result.reason}` },
    }[result.state]);
  } catch (error) {
    Object.assign(draft, { tone: 'bad', outcome: `Your message may have gone out. From this page, the unchanged message will not arrive twice. ${reasonOf(error)}` });
  } finally {
    draft.isSending = false;
    showDraft();
    refresh();
  }
}
