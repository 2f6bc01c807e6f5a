// Runs the form. The draft exists only in the memory of this page.
/* global seal, utf8, fromBase64, toBase64, toBase64URL, deposit, isPhoto, isCanvasFaithful, shrink */
'use strict';

/**
 * @typedef {object} Attachment
 * @property {File} original
 * @property {File} file what is sent: the original, or a smaller copy
 * @property {boolean} canShrink
 * @property {string} [preview] the data URL of the copy
 *
 * @typedef {object} Sealed
 * @property {string} content in JSON
 * @property {string} envelope
 * @property {boolean} mayHaveArrived
 */

const ui = {
  noForm: byID('no-form', HTMLElement),
  reason: byID('reason', HTMLElement),
  wallets: byID('wallets', HTMLDetailsElement),
  writing: byID('writing', HTMLElement),
  form: byID('form', HTMLFormElement),
  draft: byID('draft', HTMLFieldSetElement),
  text: byID('text', HTMLTextAreaElement),
  empty: byID('empty', HTMLElement),
  files: byID('files', HTMLInputElement),
  size: byID('size', HTMLElement),
  attachments: byID('attachments', HTMLElement),
  shrinking: byID('shrinking', HTMLElement),
  shrink: byID('shrink', HTMLButtonElement),
  name: byID('name', HTMLInputElement),
  send: byID('send', HTMLButtonElement),
  upload: byID('upload', HTMLElement),
  progress: byID('progress', HTMLProgressElement),
  percent: byID('percent', HTMLElement),
  stop: byID('stop', HTMLButtonElement),
  status: byID('status', HTMLElement),
};

/** @type {Recipient & {endpoints: string[], uploadLimit: number}} */
const offer = JSON.parse(new TextDecoder().decode(fromBase64(ui.writing.dataset.offer ?? '')));

// A file is encoded in base64 twice, and the headers have the address twice. "holdmail send" also stops at 16 MiB.
const MAX_BYTES = Math.min(offer.uploadLimit * 9 / 16 - 2 * offer.kid.length - 600, 16 << 20);
const MAX_FILES = 100; // "holdmail read" saves no more unless it is asked to
const PHOTO_BYTES = Math.min(500_000, 0.9 * MAX_BYTES); // by default, five fit into a message, and into a sender's share
const LIMIT = formatSize(MAX_BYTES, Math.floor);
const FAILED = 'Your message did not get through';

/** @type {Attachment[]} */
let attachments = [];
/** @type {WeakMap<File, string>} The files that have been read. Another attempt does not need them on the disk. */
const encodedFiles = new WeakMap();
/** @type {Sealed | undefined} The last attempt. The recipient recognises a repeat only by its bytes. */
let sealed;

/** An error whose message tells the sender what to change. */
class DraftError extends Error {}

async function start() {
  const obstacle = await findObstacle();
  if (obstacle) {
    ui.reason.textContent = obstacle;
    return;
  }
  ui.form.addEventListener('submit', (event) => {
    event.preventDefault();
    submit();
  });
  ui.form.addEventListener('input', draftChanged);
  ui.files.addEventListener('change', addFiles);
  ui.shrink.addEventListener('click', () => whileLocked(shrinkPhotos));
  addEventListener('beforeunload', (event) => {
    if (!isEmpty()) event.preventDefault();
  });
  showSize();
  ui.noForm.hidden = true;
  ui.wallets.open = false;
  ui.writing.hidden = false;
}

/** Returns why the form cannot be used here, or ''. */
async function findObstacle() {
  if (!offer.endpoints.some(isThisPage)) {
    return 'The address in this link does not name this page. Ask the person who gave it to you for a new link.';
  }
  if (!isSecureContext) {
    return 'Your browser cannot encrypt here, because the link does not use HTTPS. Tell the person who gave it to you. An onion link needs Tor Browser.';
  }
  try {
    await seal({ body: { content: '' }, attachments: [] }, offer);
    return '';
  } catch {
    return 'This browser lacks the encryption that the form needs. Update it, or open the link in another browser.';
  }
}

/** @param {string} endpoint */
function isThisPage(endpoint) {
  const place = (/** @type {URL | Location} */ url) => url.origin + url.pathname.replace(/\/+$/, '');
  try {
    return place(new URL(endpoint)) === place(location);
  } catch {
    return false;
  }
}

function isEmpty() {
  return ui.text.value.trim() === '' && attachments.length === 0;
}

/** Returns the text as it was typed, because it may be a password. The name is also its last line, for wallets that show only the text. */
function draftBody() {
  const name = ui.name.value.trim();
  return { content: [ui.text.value, name].filter(Boolean).join('\n'), name: name || undefined };
}

function draftBytes() {
  const { content, name = '' } = draftBody();
  return attachments.reduce((sum, { file }) => sum + file.size, utf8(content + name).length);
}

function draftChanged() {
  ui.empty.textContent = '';
  if (!sealed) { // the advice after a failed attempt stays while the sender follows it
    ui.status.replaceChildren();
  }
  showSize();
}

async function addFiles() {
  const added = [...ui.files.files ?? []].map((file) => ({ original: file, file, canShrink: false }));
  ui.files.value = ''; // otherwise a file that was removed could not be chosen again
  attachments.push(...added);
  showAttachments();
  const large = added.filter(({ file }) => isPhoto(file) && file.size > PHOTO_BYTES);
  if (large.length > 0 && await isCanvasFaithful()) {
    for (const attachment of large) attachment.canShrink = true;
    showAttachments();
  }
}

function largePhotos() {
  return attachments.filter(({ canShrink, file, original }) => canShrink && file === original);
}

async function shrinkPhotos() {
  const photos = largePhotos();
  for (const [i, photo] of photos.entries()) {
    showStatus('', `Making photo ${i + 1} of ${photos.length} smaller…`);
    try {
      const copy = await shrink(photo.original, PHOTO_BYTES);
      photo.preview = `data:image/jpeg;base64,${toBase64(await copy.arrayBuffer())}`;
      photo.file = copy;
    } catch {
      photo.canShrink = false;
    }
    showAttachments();
  }
  const unchanged = photos.filter(({ canShrink }) => !canShrink).map(({ file }) => file.name);
  if (unchanged.length > 0) {
    showStatus('bad', 'This browser cannot make every photo smaller', `Left unchanged: ${unchanged.join(', ')}`);
  } else {
    showStatus('', 'The photos are smaller now', 'Check them before you send; you can zoom in. Your originals have not changed.');
  }
}

function submit() {
  if (isEmpty()) {
    ui.empty.textContent = 'Write something, or add a file.';
    ui.text.focus();
  } else if (!ui.draft.disabled) {
    whileLocked(send);
  }
}

/** @param {() => Promise<void>} work */
async function whileLocked(work) {
  ui.send.focus({ preventScroll: true }); // a disabled field would drop the focus
  ui.send.setAttribute('aria-disabled', 'true');
  ui.draft.disabled = true;
  try {
    await work();
  } catch (error) {
    showStatus('bad', FAILED, error instanceof DraftError ? error.message : 'This browser could not encrypt it. Try fewer files, or another browser.');
  } finally {
    ui.draft.disabled = false;
    ui.send.removeAttribute('aria-disabled');
  }
}

async function send() {
  showStatus('', 'Encrypting…');
  sealed = await sealDraft();
  const { result, advice } = await upload(sealed.envelope);
  sealed.mayHaveArrived ||= result === 'unknown';
  if (result === 'stored') {
    sealed = undefined;
    attachments = [];
    ui.text.value = '';
    showAttachments();
    showStatus('good', 'Sent', advice);
  } else if (sealed.mayHaveArrived) {
    const which = result === 'refused' ? 'An earlier attempt may have arrived, but this one did not' : 'Your message may have arrived';
    showStatus('bad', which, `${advice} From this page, the same message will not arrive twice. A changed one counts as new.`);
  } else {
    showStatus('bad', FAILED, `${advice} Your draft stays while this page is open.`);
  }
}

/** Returns the last envelope if the draft is unchanged, and otherwise a new one. */
async function sealDraft() {
  const remedy = largePhotos().length > 0 ? 'Make the photos smaller' : 'Choose smaller files';
  const tooLarge = new DraftError(`It is too large: the limit for one message is ${LIMIT}. ${remedy}, or send some of them in another message.`);
  if (draftBytes() > MAX_BYTES) throw tooLarge;
  if (attachments.length > MAX_FILES) throw new DraftError(`One message can have ${MAX_FILES} files. Remove some, and try again.`);

  const draft = { body: draftBody(), attachments: await Promise.all(attachments.map(readAttachment)) };
  const content = JSON.stringify(draft);
  if (sealed?.content === content) return sealed;
  const envelope = await seal(draft, offer);
  if (envelope.length > offer.uploadLimit) throw tooLarge; // the names of the files count too
  return { content, envelope, mayHaveArrived: false };
}

/**
 * @param {Attachment} attachment
 * @param {number} index
 */
async function readAttachment({ file }, index) {
  try {
    const base64 = encodedFiles.get(file) ?? toBase64URL(await file.arrayBuffer());
    encodedFiles.set(file, base64);
    return { id: String(index + 1), filename: file.name, media_type: file.type || 'application/octet-stream', data: { base64 } };
  } catch {
    throw new DraftError(`The file ${file.name} cannot be read. It may be a folder, or have been moved or changed. Remove it here, and choose again.`);
  }
}

/** @param {string} envelope */
async function upload(envelope) {
  const stopper = new AbortController();
  ui.stop.onclick = () => {
    ui.send.focus();
    stopper.abort();
  };
  showProgress(0);
  ui.upload.hidden = false;
  showStatus('', 'Sending…', 'Keep this page open.');
  const outcome = await deposit(envelope, showProgress, stopper.signal);
  ui.upload.hidden = true;
  return outcome;
}

/** @param {number} fraction */
function showProgress(fraction) {
  ui.progress.value = Math.floor(100 * fraction);
  ui.percent.textContent = `${ui.progress.value}%`;
}

/**
 * @param {'' | 'good' | 'bad'} tone
 * @param {string} title
 */
function showStatus(tone, title, detail = '') {
  ui.status.className = tone;
  ui.status.replaceChildren(create('strong', { textContent: title }), ' ', detail);
  ui.status.scrollIntoView({ block: 'nearest' });
}

function showSize() {
  const bytes = draftBytes();
  const isOver = bytes > MAX_BYTES;
  let text = `One message can have up to ${LIMIT}.`;
  if (isOver) {
    text += ` This one is too large, with ${formatSize(bytes, Math.ceil)}.`;
  } else if (attachments.length > 0) {
    text += ` This one has ${formatSize(bytes)}.`;
  }
  if (ui.size.textContent !== text) ui.size.textContent = text; // a screen reader announces each assignment
  ui.size.classList.toggle('over', isOver);
}

function showAttachments() {
  ui.attachments.replaceChildren(...attachments.map(rowOf));
  ui.shrinking.hidden = largePhotos().length === 0;
  showSize();
}

/** @param {Attachment} attachment */
function rowOf(attachment) {
  const { file, original, preview } = attachment;
  const size = formatSize(file.size) + (file === original ? '' : `, was ${formatSize(original.size)}`);
  const row = create('li', {},
    create('div', {}, create('span', { textContent: file.name }), create('span', { className: 'quiet', textContent: size })),
    rowButton('Remove', file, () => { attachments = attachments.filter((other) => other !== attachment); }));
  if (file !== original) {
    row.append(
      create('img', { src: preview, alt: `The smaller copy of ${original.name}` }),
      rowButton('Use the original', original, () => { attachment.file = original; }));
  }
  return row;
}

/**
 * @param {string} label
 * @param {File} file
 * @param {() => void} change
 */
function rowButton(label, file, change) {
  const onclick = () => {
    change();
    draftChanged();
    showAttachments();
    ui.files.focus({ preventScroll: true }); // the button is gone
  };
  return create('button', { type: 'button', textContent: label, ariaLabel: `${label}: ${file.name}`, onclick });
}

/** @param {number} bytes */
function formatSize(bytes, round = Math.round) {
  return bytes < 1e6 ? `${Math.max(1, round(bytes / 1e3))} kB` : `${round(bytes / 1e5) / 10} MB`;
}

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Partial<HTMLElementTagNameMap[Tag]>} properties
 * @param {...Node} children
 */
function create(tag, properties, ...children) {
  const element = Object.assign(document.createElement(tag), properties);
  element.append(...children);
  return element;
}

/**
 * @template {HTMLElement} T
 * @param {string} id
 * @param {new () => T} type
 */
function byID(id, type) {
  const element = document.getElementById(id);
  if (!(element instanceof type)) throw new Error(`the page lacks the element ${id}`);
  return element;
}

start();
