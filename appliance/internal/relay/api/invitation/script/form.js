// Runs the form. The draft exists only in the memory of this page.
/* global seal, fromBase64, toBase64, Transfer, renewLimits, messageLimit, sizeOf, whileAwake, shrink, findShrinkable, planShrinking, Waiting, guardDoubleTaps */
/* global keepReadable, closeAllBut, readableFile, UnreadableFile, takeDropsAndPastes, checkPosition, positionsChecked, fileToSend, positionNoteOf, mayGoUnclean */
/* exported depositURL */
'use strict';

/**
 * @typedef {object} Attachment
 * @property {File} original
 * @property {File} file the original, or a smaller copy
 * @property {Position} [position]
 * @property {HTMLElement} [note] on the position, in the file's row
 * @property {boolean} [canShrink] is set only for a large photo
 * @property {string} [preview] the data URL of the copy
 */

const ui = {
  noForm: byID('no-form', HTMLElement),
  reason: byID('reason', HTMLElement),
  caution: byID('caution', HTMLElement),
  writing: byID('writing', HTMLElement),
  form: byID('form', HTMLFormElement),
  draft: byID('draft', HTMLFieldSetElement),
  text: byID('text', HTMLTextAreaElement),
  empty: byID('empty', HTMLElement),
  files: byID('files', HTMLInputElement),
  refused: byID('refused', HTMLElement),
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

/** @type {Offer & {endpoints: string[], shortLink?: string}} */
const offer = JSON.parse(new TextDecoder().decode(fromBase64(ui.writing.dataset.offer ?? '')));

const MAX_FILES = 100; // "holdmail read" saves no more unless it is asked to
const SEND = ui.send.textContent;
const SCREENSHOT = 'Replace each large photo with a screenshot of it';

/** @type {Attachment[]} */
let attachments = [];
let lastID = 0;
/** @type {Transfer[]} They last until a receipt. Each but the last may have arrived, and so keeps its draft. */
let transfers = [];
/** The last attempt has ended in a refusal, and not in an outage, during which the relay may offer no room. */
let wasRefused = false;

async function start() {
  if (offer.shortLink && !offer.endpoints.some(isThisPage)) {
    location.replace(offer.shortLink);
    return;
  }
  const obstacle = await findObstacle();
  if (obstacle) {
    ui.reason.textContent = obstacle;
    return;
  }
  ui.form.addEventListener('submit', (event) => event.preventDefault()); // Enter in the name would reload the page
  ui.send.addEventListener('click', submit);
  ui.form.addEventListener('input', draftChanged);
  ui.files.addEventListener('change', () => {
    takeChoice([...ui.files.files ?? []], []);
    ui.files.value = ''; // otherwise a file that was removed could not be chosen again
  });
  takeDropsAndPastes(takeChoice, () => ui.draft.disabled);
  ui.shrink.addEventListener('click', () => whileLocked(shrinkPhotos));
  guardDoubleTaps();
  addEventListener('beforeunload', (event) => {
    if (!isEmpty()) event.preventDefault();
  });
  showHints();
  ui.noForm.hidden = true;
  ui.caution.hidden = false;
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
    return 'This browser lacks the encryption that the form needs. On an iPhone or iPad, update the system. Elsewhere, update the browser, or try another.';
  }
}

/** Returns the URL that takes the envelopes. A long link is at that URL. */
function depositURL() {
  return offer.endpoints.find((endpoint) => offer.shortLink && isThisPage(endpoint)) ?? location.origin + location.pathname;
}

/** @param {string} endpoint */
function isThisPage(endpoint) {
  const place = (/** @type {URL | Location} */ url) => url.origin + (offer.shortLink ? '' : url.pathname.replace(/\/+$/, ''));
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

/** @returns {Draft} */
function currentDraft() {
  return { body: draftBody(), files: attachments.map(fileToSend) };
}

function draftBytes() {
  return sizeOf(currentDraft());
}

function draftChanged() {
  ui.empty.textContent = ui.refused.textContent = '';
  const isAdvice = transfers.length > 0 && ui.status.className === 'bad'; // after a failed attempt, it stays while the sender follows it
  if (!isAdvice) ui.status.replaceChildren();
  showHints();
}

/**
 * Adds the files unless they are too many, and says what it has left out.
 * @param {File[]} files
 * @param {FileSystemDirectoryEntry[]} folders
 */
function takeChoice(files, folders) {
  const total = attachments.length + files.length;
  addFiles(total > MAX_FILES ? [] : files);
  if (total > MAX_FILES) {
    ui.refused.append(`Nothing was added: one message can have ${MAX_FILES} files, and this one would have ${total}. Zip them, and add the ZIP file. `);
  }
  if (folders.length > 0) ui.refused.append('This form takes no folder. Zip ', namesOf(...folders), ', and add the ZIP file.');
  if (ui.refused.hasChildNodes()) ui.refused.scrollIntoView({ block: 'nearest' });
}

/** @param {File[]} files */
async function addFiles(files) {
  keepReadable(files, attachments.map(({ original }) => original), messageLimit(offer));
  /** @type {Attachment[]} */
  const added = files.map((file) => ({ original: file, file }));
  attachments.push(...added);
  ui.attachments.append(...added.map(rowOf)); // the other rows stay, because one may have the focus
  for (const attachment of added) checkPosition(attachment).then(() => showPosition(attachment));
  draftChanged();
  await findShrinkable(added, messageLimit(offer));
  showHints();
}

/** Reports whether the draft is too large because of photos that cannot be shrunk. */
function needsScreenshot() {
  const excess = draftBytes() - messageLimit(offer);
  return excess > 0 && excess < attachments.reduce((sum, { canShrink, file }) => sum + (canShrink === false ? file.size : 0), 0);
}

function shrinkingPlan() {
  return planShrinking(attachments, draftBytes(), messageLimit(offer));
}

async function shrinkPhotos() {
  const { photos, copyBytes } = shrinkingPlan();
  for (const [i, photo] of photos.entries()) {
    showStatus('', `Making photo ${i + 1} of ${photos.length} smaller…`);
    try {
      const copy = await shrink(await readableFile(photo.original), copyBytes);
      photo.preview = `data:image/jpeg;base64,${toBase64(await copy.arrayBuffer())}`;
      photo.file = copy;
    } catch {
      photo.canShrink = false;
    }
    showAttachments();
  }
  const unchanged = photos.filter(({ canShrink }) => !canShrink).map(({ file }) => file);
  if (unchanged.length > 0) { // otherwise the plan has made the draft fit
    showStatus('bad', 'This browser cannot make every photo smaller', 'Left unchanged: ', namesOf(...unchanged), `. ${findFlaw('The message is still')}`);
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
  ui.refused.textContent = '';
  try {
    await work();
  } catch (error) {
    if (error instanceof UnreadableFile) {
      showStatus('bad', refusalTitle(), 'The file ', namesOf(error.file), ' cannot be read. It may have been moved or changed. Remove it here, and choose again. If it is a folder, zip it first.');
    } else {
      showStatus('bad', refusalTitle(), 'This browser could not encrypt it. Try fewer files, or another device.');
    }
  } finally {
    ui.draft.disabled = false;
    ui.send.removeAttribute('aria-disabled');
    if (document.activeElement === ui.send) ui.status.focus({ preventScroll: true }); // or the next blank would press Send
  }
}

async function send() {
  const { result, advice, obstacle, transfer } = await whileAwake(upload);
  wasRefused = result === 'refused' && !obstacle;
  if (result === 'stored') {
    transfers = [];
    attachments = [];
    ui.text.value = '';
    showAttachments();
    showStatus('good', 'Sent', advice);
  } else {
    const outlook = transfer ? outlookOf(transfer, currentDraft()) : '';
    showStatus('bad', result === 'unknown' ? 'Your message may have arrived' : refusalTitle(), `${advice} ${outlook}`);
  }
}

function refusalTitle() {
  return transfers[0]?.mayHaveArrived ? 'An earlier attempt may have arrived, but this one did not' : 'Your message did not get through';
}

/**
 * Returns what the sender must change before the draft can be sent, or ''.
 * @param {string} opening the words before "too large"
 */
function findFlaw(opening) {
  if (draftBytes() <= messageLimit(offer)) return '';
  const otherwise = needsScreenshot() ? SCREENSHOT : 'Choose smaller files';
  const remedy = shrinkingPlan().photos.length > 0 ? 'Make the photos smaller' : otherwise;
  return `${opening} too large: the limit for one message is ${formatLimit()}. ${remedy}, or send some files in another message.`;
}

/**
 * Returns what another attempt would do after a failure.
 * @param {Transfer} failed
 * @param {Draft} draft
 */
function outlookOf(failed, draft) {
  const once = 'From this page, the same message will not arrive twice. A changed one counts as new.';
  if (failed.isStale) return `The next attempt begins again. ${failed.mayHaveArrived ? once : ''}`;
  if (failed.mayHaveArrived) return once;
  return `Your draft stays while this page is open.${failed.progressOf(draft) > 0 ? ' The next attempt goes on where this one has stopped.' : ''}`;
}

/** @param {Draft} draft */
async function transferOf(draft) {
  for (const transfer of transfers) {
    if (!transfer.mayHaveArrived || await transfer.has(draft)) return transfer;
  }
  const transfer = new Transfer(offer);
  transfers.push(transfer);
  return transfer;
}

/**
 * Makes one attempt, with a progress bar and a button that stops it. A draft that is too large gets no transfer.
 * @returns {Promise<Outcome & {transfer?: Transfer}>}
 */
async function upload() {
  const stopper = new AbortController();
  ui.stop.onclick = () => {
    ui.send.focus();
    stopper.abort();
  };
  ui.upload.hidden = ui.stop.hidden = false;
  const waiting = new Waiting(showSending);
  const onProgress = (/** @type {number} */ fraction) => {
    showProgress(fraction);
    waiting.setProgress(fraction);
  };
  try {
    if (wasRefused || draftBytes() > messageLimit(offer)) await renewLimits(offer, stopper.signal);
    const flaw = findFlaw('It is');
    if (flaw) return { result: 'refused', advice: flaw };
    await positionsChecked();
    if (!stopper.signal.aborted && !mayGoUnclean(attachments)) stopper.abort();
    const transfer = await transferOf(currentDraft());
    const outcome = await transfer.send(currentDraft(), { signal: stopper.signal, onProgress, onWait: (obstacle) => waiting.setObstacle(obstacle) });
    return { ...outcome, transfer };
  } finally {
    waiting.close();
    ui.stop.hidden = true;
    showHints(); // the limit may have changed
  }
}

/** @param {string} obstacle what the page waits for, or '' */
function showSending(obstacle) {
  const detail = obstacle ? `${obstacle} Keep this page open, and it goes on by itself.` : 'Keep this page open.';
  if (!ui.status.textContent?.endsWith(detail)) showStatus('', 'Sending…', detail); // a screen reader announces each change
}

/** Between attempts, shows whether the next one would go on where the last has stopped. */
function showNextAttempt() {
  if (!ui.stop.hidden) return;
  const fraction = Math.max(0, ...transfers.map((transfer) => transfer.progressOf(currentDraft())));
  showProgress(fraction);
  ui.upload.hidden = fraction === 0;
  ui.send.textContent = fraction === 0 ? SEND : 'Continue';
}

/** @param {number} fraction */
function showProgress(fraction) {
  ui.progress.value = Math.floor(100 * fraction);
  ui.percent.textContent = `${ui.progress.value}%`;
}

/**
 * @param {'' | 'good' | 'bad'} tone
 * @param {string} title
 * @param {...(string | Node)} detail
 */
function showStatus(tone, title, ...detail) {
  ui.status.className = tone;
  ui.status.replaceChildren(create('strong', { textContent: title }), ' ', ...detail);
  ui.status.scrollIntoView({ block: 'nearest' });
}

function showHints() {
  const bytes = draftBytes();
  const isOver = bytes > messageLimit(offer);
  let text = `One message can have up to ${formatLimit()}.`;
  if (isOver) {
    text += ` This one is too large, with ${formatSize(bytes)}.`;
    if (needsScreenshot()) text += ` ${SCREENSHOT}.`;
  } else if (attachments.length > 0) {
    text += ` This one has ${formatSize(bytes)}.`;
  }
  if (ui.size.textContent !== text) ui.size.textContent = text; // a screen reader announces each assignment
  ui.size.classList.toggle('over', isOver);
  ui.shrinking.hidden = shrinkingPlan().photos.length === 0;
  showNextAttempt();
}

function showAttachments() {
  closeAllBut(attachments.map(({ original }) => original));
  ui.attachments.replaceChildren(...attachments.map(rowOf));
  showHints();
}

/** @param {Attachment} attachment */
function rowOf(attachment) {
  const { file, original, preview } = attachment;
  const name = namesOf(file);
  const size = (file.size === 0 ? 'empty' : formatSize(file.size)) + (file === original ? '' : `, was ${formatSize(original.size)}`);
  const row = create('li', {},
    create('div', {}, name, create('span', { className: 'quiet', textContent: size })),
    rowButton('Remove', name, () => { attachments = attachments.filter((other) => other !== attachment); }),
    attachment.note = create('div', { className: 'position', ariaLive: 'polite' }));
  showPosition(attachment);
  if (file !== original) {
    const originalName = Object.assign(namesOf(original), { hidden: true });
    row.append(
      originalName,
      about(name, create('img', { src: preview, alt: 'The smaller copy', draggable: false })),
      rowButton('Use the original', originalName, () => { attachment.file = original; }));
  }
  return row;
}

/** @param {Attachment} attachment */
function showPosition(attachment) {
  const note = positionNoteOf(attachment);
  if (!note) return;
  const name = Object.assign(namesOf(attachment.file), { hidden: true });
  attachment.note?.replaceChildren(create('p', { className: note.isWarning ? 'quiet warning' : 'quiet', textContent: note.text }));
  if (note.choice) attachment.note?.append(name, rowButton(note.choice[0], name, note.choice[1]));
}

/**
 * @param {string} label
 * @param {HTMLElement} name
 * @param {() => void} change
 */
function rowButton(label, name, change) {
  const onclick = () => {
    change();
    draftChanged();
    showAttachments();
    ui.files.focus({ preventScroll: true }); // the button is gone
  };
  return about(name, create('button', { type: 'button', textContent: label, onclick }));
}

/**
 * Returns the only kind of element in which names of files may stand. A translator sends all other text to its server.
 * @param {...{name: string}} files
 */
function namesOf(...files) {
  const names = create('span', { id: `part-${++lastID}`, textContent: files.map(({ name }) => name).join(', ') });
  names.setAttribute('translate', 'no');
  return names;
}

/**
 * Makes a screen reader say the name of a file after the element's own label.
 * @param {HTMLElement} name
 * @param {HTMLElement} element
 */
function about(name, element) {
  element.id = `part-${++lastID}`;
  element.setAttribute('aria-labelledby', `${element.id} ${name.id}`);
  return element;
}

function formatLimit() {
  return formatSize(messageLimit(offer));
}

/**
 * Rounds away from the limit, so that a size looks larger than the limit only if it is, and then always.
 * @param {number} bytes
 */
function formatSize(bytes) {
  const round = bytes > messageLimit(offer) ? Math.ceil : Math.floor;
  return bytes < 1e6 ? `${Math.max(Math.sign(bytes), round(bytes / 1e3))} kB` : `${round(bytes / 1e5) / 10} MB`;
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
