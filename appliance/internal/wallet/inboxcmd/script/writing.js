// Runs the box for a reply or a new message. Drafts exist only in the memory of this tab.
/* global element, part, setText, showItems, takeDropsAndPastes, closeAllBut, attachAll, shrinkingPlanOf, shrinkPhotos,
  uploadOf, folderItemOf, DroppedFolder, sendDraft, refresh */
/* exported startWriting, writeTo, hideWriting, moveDraft, draftInSight, queuedToken, clearFailuresOfLink, changeDraft */
'use strict';

/**
 * @typedef {{contact: string} | {replyTo: string}} Recipient
 *
 * @typedef {object} Draft
 * @property {string} name of the recipient
 * @property {string} text
 * @property {Upload[]} files
 * @property {DroppedFolder[]} folders
 * @property {'editing' | 'shrinking' | 'sending' | 'queued' | 'sent' | 'refused' | 'failed'} state 'queued' means that the outbox
 *   has taken the message. 'refused' is an outcome from the command, and 'failed' is any other failure.
 * @property {string} outcome explains the state
 * @property {string} [token] of the last attempt
 * @property {number} [limit] as in the outcome of the last attempt
 * @property {Transfer} [transfer] until the command has all files
 * @property {Attempt} [unconfirmed] an attempt that may have gone out. It outlasts an empty draft, whose text undo can bring back.
 * @property {HTMLElement} [banner] reports a failure until the draft is in sight
 */

const writingUI = {
  form: part('writing', HTMLFormElement),
  label: part('draft-label', HTMLElement),
  growing: part('growing', HTMLElement),
  text: part('draft', HTMLTextAreaElement),
  attached: part('attached', HTMLFieldSetElement),
  files: part('uploads', HTMLElement),
  shrinking: part('shrinking', HTMLElement),
  attach: part('attach', HTMLButtonElement),
  chooser: part('chooser', HTMLInputElement),
  send: part('send', HTMLButtonElement),
  transfer: part('transfer', HTMLElement),
  bar: part('bar', HTMLProgressElement),
  stop: part('stop', HTMLButtonElement),
  outcome: part('outcome', HTMLElement),
};

const UNCONFIRMED = 'Your message may have gone out, but the response was lost. The page asks before it could arrive twice.';
const MAX_GROWING_LENGTH = 10_000; // of a text that fills the box at its full height

/** @type {Map<string, Draft>} The keys are the DIDs of the recipients. */
const drafts = new Map();
/** @type {{draft: Draft, recipient: Recipient} | undefined} */
let writing;
/** @type {Draft | undefined} The draft whose edits the box can undo. */
let draftOfBox;

function startWriting() {
  writingUI.growing.addEventListener('input', () => {
    if (writing) changeDraft(writing.draft, 'editing', '', { text: writingUI.text.value });
  });
  writingUI.form.addEventListener('submit', (event) => {
    event.preventDefault();
    writingUI.text.focus();
    if (writing && hasContent(writing.draft) && !isLocked()) sendDraft(writing.draft, writing.recipient);
  });
  writingUI.form.addEventListener('keydown', (event) => {
    if (event.key !== 'Enter' || !(event.ctrlKey || event.metaKey) || event.isComposing) return;
    event.preventDefault();
    if (!event.repeat) writingUI.form.requestSubmit();
  });
  takeDropsAndPastes(attach, isLocked);
  writingUI.attach.addEventListener('click', () => writingUI.chooser.click());
  writingUI.chooser.addEventListener('change', () => {
    attach([...writingUI.chooser.files ?? []], []);
    writingUI.chooser.value = '';
  });
  part('shrink', HTMLButtonElement).addEventListener('click', () => {
    writingUI.text.focus(); // the button is about to go
    if (writing) shrinkPhotos(writing.draft);
  });
  writingUI.stop.addEventListener('click', () => {
    writingUI.text.focus(); // the button is about to go
    writing?.draft.transfer?.stop.abort();
  });
  addEventListener('beforeunload', (event) => {
    if (keptDrafts().length > 0) event.preventDefault();
  });
}

/**
 * @param {File[]} files
 * @param {FileSystemDirectoryEntry[]} folders
 */
function attach(files, folders) {
  if (writing) attachAll(writing.draft, files, folders);
}

/** @param {Draft} draft */
function attachmentsOf({ files, folders }) {
  return [...files, ...folders];
}

/** @param {Draft} draft */
function hasContent(draft) {
  return draft.text.trim() !== '' || attachmentsOf(draft).length > 0;
}

function keptDrafts() {
  return [...drafts.values()].filter(hasContent);
}

function draftInSight() {
  return writing?.draft;
}

/** Returns the key of the message in the outbox whose outcome stands at the button. */
function queuedToken() {
  return writing?.draft.state === 'queued' ? writing.draft.token : undefined;
}

function isLocked() {
  return !writing || writing.draft.state === 'shrinking' || writing.draft.state === 'sending';
}

/**
 * Changes a draft, which may be out of sight by now.
 * @param {Draft} draft
 * @param {Draft['state']} state
 * @param {Partial<Draft>} changes
 */
function changeDraft(draft, state, outcome = '', changes = {}) {
  Object.assign(draft, { state, outcome }, changes);
  if (state !== 'sending') draft.transfer = undefined;
  closeAllBut(keptDrafts().flatMap(({ files }) => files.map(({ original }) => original)));
  showDraft();
}

/**
 * @param {string} did
 * @param {string} name of the contact, or of the sender of replyTo
 * @param {string} [replyTo] the id of a message
 */
function writeTo(did, name, replyTo) {
  const draft = drafts.get(did) ?? { name, text: '', files: [], folders: [], state: 'editing', outcome: '' };
  draft.banner?.remove();
  if (draft.state === 'refused' && draft !== writing?.draft) refresh(); // the command's notice goes too
  draft.name = name;
  drafts.set(did, draft);
  writing = { draft, recipient: replyTo ? { replyTo } : { contact: name } };
  setText(writingUI.label, replyTo ? 'Your reply' : 'Your message');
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
  draft.folders.push(...drafts.get(to)?.folders ?? []);
  draft.text = [draft.text, drafts.get(to)?.text].filter(Boolean).join('\n');
  drafts.set(to, draft).delete(from);
}

/** Removes the advice to get a new link. */
function clearFailuresOfLink() {
  for (const draft of drafts.values()) {
    if (draft.state === 'failed') changeDraft(draft, 'editing');
  }
}

function hideWriting() {
  if (writing && !hasContent(writing.draft)) changeDraft(writing.draft, 'editing');
  writing = undefined;
  writingUI.form.hidden = true;
}

function showDraft() {
  if (!writing) return;
  const { draft } = writing;
  if (draft !== draftOfBox || draft.text !== writingUI.text.value) renewBox(draft);
  writingUI.growing.dataset.text = draft.text.slice(0, MAX_GROWING_LENGTH);
  showItems(writingUI.files, attachmentsOf(draft), (item) => item instanceof DroppedFolder ? folderItemOf(draft, item) : uploadOf(draft, item));
  writingUI.shrinking.hidden = shrinkingPlanOf(draft).photos.length === 0;
  writingUI.text.readOnly = writingUI.attached.disabled = writingUI.attach.disabled = writingUI.chooser.disabled = isLocked();
  writingUI.send.ariaDisabled = String(isLocked());
  writingUI.transfer.hidden = !draft.transfer;
  writingUI.bar.hidden = attachmentsOf(draft).length === 0;
  writingUI.bar.value = draft.transfer?.fraction ?? 0;
  const doubt = hasContent(draft) && !isLocked() ? doubtOf(draft) : '';
  writingUI.outcome.classList.toggle('good', draft.state === 'sent');
  writingUI.outcome.classList.toggle('bad', draft.state === 'refused' || draft.state === 'failed' || doubt !== '');
  setText(writingUI.outcome, [draft.outcome, doubt].filter(Boolean).join(' '));
}

/** @param {Draft} draft */
function doubtOf({ unconfirmed, outcome }) {
  if (!unconfirmed) return '';
  if (unconfirmed.hasGone) return 'An earlier version of this draft has gone out.';
  return outcome ? 'An earlier attempt may have gone out.' : UNCONFIRMED;
}

/**
 * Replaces the box, because a browser keeps the edits of an element for undo even when a script sets its value.
 * @param {Draft} draft
 */
function renewBox(draft) {
  const old = writingUI.text;
  const hadFocus = document.activeElement === old;
  writingUI.text = element('textarea', {});
  for (const { name, value } of old.attributes) writingUI.text.setAttribute(name, value);
  writingUI.text.value = draft.text;
  old.replaceWith(writingUI.text);
  if (hadFocus) writingUI.text.focus({ preventScroll: true });
  draftOfBox = draft;
}
