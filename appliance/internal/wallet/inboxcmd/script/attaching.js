// Keeps the files of a draft, and makes smaller copies of its photos. It calls nobody.
/* global element, size, button, pictureOf, withinBudget, MAX_SHOWN_PIXELS, keepReadable, readableFile, isPhoto, isCanvasFaithful, shrink, state,
  checkPosition, positionNoteOf, writingUI, keptDrafts, changeDraft, showDraft */
/* exported attachFiles, shrinkPhotos, uploadOf */
'use strict';

/**
 * @typedef {object} Upload
 * @property {string} id changes with file
 * @property {File} original
 * @property {File} file the original, or a smaller copy
 * @property {Position} [position]
 * @property {boolean} canShrink is true only for a large photo
 */

const PHOTO_BYTES = 500_000; // by default, five fit into a message
const MAX_THUMBNAIL_BYTES = 16 << 20;

/**
 * @param {string} text
 * @param {File[]} files
 */
function isWithinLimit(text, files) {
  return files.reduce((sum, file) => sum + file.size, new Blob([text]).size) <= state.maxDraftBytes;
}

/**
 * Attaches the files that can fit. A photo does not count yet, because a smaller copy may replace it.
 * @param {Draft} draft
 * @param {File[]} chosen
 */
async function attachFiles(draft, chosen) {
  const refused = [];
  for (const file of chosen) {
    if (!isWithinLimit(draft.text, [...draft.files.map((upload) => upload.file), file].filter((other) => !isPhoto(other)))) {
      refused.push(file.name);
      continue;
    }
    keepReadable([file], keptDrafts().flatMap(({ files }) => files.map(({ original }) => original)), state.maxDraftBytes);
    const upload = { id: crypto.randomUUID(), original: file, file, canShrink: false };
    draft.files.push(upload);
    checkPosition(upload).then(showDraft);
  }
  if (refused.length > 0) changeDraft(draft, 'failed', `Too large, so not attached: ${refused.join(', ')}. No message can have more than ${state.maxDraftBytes / 1e6} MB.`);
  else changeDraft(draft, 'editing');
  const large = draft.files.filter(({ file }) => chosen.includes(file) && isPhoto(file) && file.size > PHOTO_BYTES);
  if (large.length === 0 || !await isCanvasFaithful()) return;
  for (const photo of large) photo.canShrink = true;
  showDraft();
}

/** @param {Draft} draft */
function largePhotosOf({ files }) {
  return files.filter(({ canShrink, file, original }) => canShrink && file === original);
}

/** @param {Draft} draft */
async function shrinkPhotos(draft) {
  const photos = largePhotosOf(draft);
  for (const [i, photo] of photos.entries()) {
    changeDraft(draft, 'shrinking', `Making photo ${i + 1} of ${photos.length} smaller…`);
    try {
      replaceFile(photo, await shrink(await readableFile(photo.original), PHOTO_BYTES));
    } catch {
      photo.canShrink = false;
    }
  }
  const unchanged = photos.filter(({ canShrink }) => !canShrink).map(({ file }) => file.name);
  if (unchanged.length > 0) changeDraft(draft, 'failed', `This browser cannot make every photo smaller. Left unchanged: ${unchanged.join(', ')}`);
  else changeDraft(draft, 'editing', 'The photos are smaller now. Check them before you send. Your originals have not changed.');
}

/**
 * @param {Upload} upload
 * @param {File} file
 */
function replaceFile(upload, file) {
  Object.assign(upload, { file, id: crypto.randomUUID() });
}

/**
 * @param {Draft} draft
 * @param {Upload} upload
 */
function uploadOf(draft, upload) {
  const { file, original } = upload;
  const action = (/** @type {string} */ label, /** @type {() => void} */ change) => Object.assign(button(label, () => {
    writingUI.attach.focus(); // the button is about to go
    change();
    changeDraft(draft, 'editing');
  }), { ariaLabel: `${label} ${file.name}` });
  const names = element('div', { className: 'file-name grow' }, element('bdi', {}, file.name),
    element('p', { className: 'quiet' }, size(file.size), file === original ? '' : `, was ${size(original.size)}`));
  const item = element('li', {}, element('div', { className: 'line' }, names,
    file === original ? '' : action('Use the original', () => replaceFile(upload, original)),
    action('Remove', () => { draft.files = draft.files.filter((other) => other !== upload); })));
  const note = positionNoteOf(upload);
  if (note) item.append(element('p', { className: note.isWarning ? 'quiet position warning' : 'quiet position' }, note.text));
  if (note?.choice) item.append(action(...note.choice));
  if (/^image\/(jpeg|png|gif|webp)$/.test(file.type) && file.size <= MAX_THUMBNAIL_BYTES) {
    readableFile(file).then((content) => pictureOf(content, file.type, file.name))
      .then((image) => item.append(withinBudget(image, { pixels: MAX_SHOWN_PIXELS })), () => {}); // the file can be sent all the same
  }
  return item;
}
