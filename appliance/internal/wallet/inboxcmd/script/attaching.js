// Keeps the files and folders of a draft, and makes smaller copies of its photos. It calls nobody.
/* global element, count, size, button, pictureOf, withinBudget, MAX_SHOWN_PIXELS, keepReadable, readableFile, isPhoto, shrink, state,
  findShrinkable, planShrinking, checkPosition, positionNoteOf, DroppedFolder, reasonOf, writingUI, attachmentsOf, keptDrafts, changeDraft, showDraft, warnOfDraft */
/* exported attachAll, shrinkPhotos, uploadOf, folderItemOf */
'use strict';

/**
 * @typedef {object} Upload
 * @property {string} id changes with file
 * @property {File} original
 * @property {File} file the original, or a smaller copy
 * @property {Position} [position]
 * @property {boolean} [canShrink] is set only for a large photo
 */

const MAX_THUMBNAIL_BYTES = 16 << 20;

/**
 * Reports whether a draft can fit with more files. A photo does not count yet, because a smaller copy may replace it.
 * @param {Draft} draft
 * @param {...File} more
 */
function isWithinLimit({ text, files, folders }, ...more) {
  const counted = [...files.map(({ file }) => file), ...more].filter((file) => !isPhoto(file));
  return sizeOfAll(text, [...counted, ...folders]) <= state.maxDraftBytes;
}

/**
 * @param {string} text
 * @param {{size: number}[]} attachments
 */
function sizeOfAll(text, attachments) {
  return attachments.reduce((sum, part) => sum + part.size, new Blob([text]).size);
}

function sizeLimitText() {
  return `No message can have more than ${state.maxDraftBytes / 1e6} MB.`;
}

/**
 * Attaches what the owner has chosen, unless it is too many.
 * @param {Draft} draft
 * @param {File[]} files
 * @param {FileSystemDirectoryEntry[]} folders
 */
function attachAll(draft, files, folders) {
  const total = attachmentsOf(draft).length + files.length + folders.length;
  if (total > state.maxAttachments) {
    const limit = `one message can have ${count(state.maxAttachments, 'attachment')}, and this one would have ${total.toLocaleString('en')}`;
    changeDraft(draft, 'failed', `Nothing was attached: ${limit}. Drop their folder instead, which counts as one.`);
    return;
  }
  for (const root of folders) attachFolder(draft, new DroppedFolder(root));
  attachFiles(draft, files);
}

/**
 * Shows a folder at once, and takes it out again if it cannot be sent.
 * @param {Draft} draft
 * @param {DroppedFolder} folder
 */
async function attachFolder(draft, folder) {
  draft.folders.push(folder);
  try {
    await folder.read(() => {
      if (!isWithinLimit(draft)) throw new Error(`it is too large, with ${Math.ceil(folder.size / 1e6)} MB. ${sizeLimitText()}`);
      showDraft();
    });
  } catch (error) {
    if (!draft.folders.includes(folder)) return; // the owner has removed it
    removeFolder(draft, folder);
    if (draft.state !== 'sending') refuseFolder(draft, reasonOf(error)); // Send fails with the same reason
  }
  showDraft();
}

/**
 * Keeps an earlier refusal in sight, because one drop may bring several.
 * @param {Draft} draft
 * @param {string} reason
 */
function refuseFolder(draft, reason) {
  const earlier = draft.state === 'failed' ? `${draft.outcome} ` : '';
  changeDraft(draft, draft.state === 'shrinking' ? 'shrinking' : 'failed', earlier + reason);
  warnOfDraft(draft, `has changed. ${reason}`);
}

/**
 * @param {Draft} draft
 * @param {DroppedFolder} folder
 */
function removeFolder(draft, folder) {
  draft.folders = draft.folders.filter((other) => other !== folder);
  folder.discard();
}

/**
 * Attaches the files that can fit.
 * @param {Draft} draft
 * @param {File[]} chosen
 */
async function attachFiles(draft, chosen) {
  const refused = [];
  for (const file of chosen) {
    if (!isWithinLimit(draft, file)) {
      refused.push(file.name);
      continue;
    }
    keepReadable([file], keptDrafts().flatMap(({ files }) => files.map(({ original }) => original)), state.maxDraftBytes);
    const upload = { id: crypto.randomUUID(), original: file, file };
    draft.files.push(upload);
    checkPosition(upload).then(showDraft);
  }
  if (refused.length > 0) changeDraft(draft, 'failed', `Too large, so not attached: ${refused.join(', ')}. ${sizeLimitText()}`);
  else changeDraft(draft, 'editing');
  await findShrinkable(draft.files.filter(({ file }) => chosen.includes(file)), draft.limit || state.maxDraftBytes);
  showDraft();
}

/** @param {Draft} draft */
function shrinkingPlanOf({ text, files, folders, limit }) {
  return planShrinking(files, sizeOfAll(text, [...files.map(({ file }) => file), ...folders]), limit || state.maxDraftBytes);
}

/** @param {Draft} draft */
async function shrinkPhotos(draft) {
  const { photos, copyBytes } = shrinkingPlanOf(draft);
  for (const [i, photo] of photos.entries()) {
    changeDraft(draft, 'shrinking', `Making photo ${i + 1} of ${photos.length} smaller…`);
    try {
      replaceFile(photo, await shrink(await readableFile(photo.original), copyBytes));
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
 * Returns a button that changes an attachment.
 * @param {Draft} draft
 * @param {string} name of the attachment
 * @param {string} label
 * @param {() => void} change
 */
function actionOf(draft, name, label, change) {
  return Object.assign(button(label, () => {
    writingUI.attach.focus(); // the button is about to go
    change();
    changeDraft(draft, 'editing');
  }), { ariaLabel: `${label} ${name}` });
}

/**
 * @param {Draft} draft
 * @param {string} name of the attachment
 * @param {PositionNote} note
 */
function noteElementsOf(draft, name, { text, isWarning, choice }) {
  const paragraph = element('p', { className: isWarning ? 'quiet position warning' : 'quiet position' }, text);
  return choice ? [paragraph, actionOf(draft, name, ...choice)] : [paragraph];
}

/**
 * @param {Draft} draft
 * @param {DroppedFolder} folder
 */
function folderItemOf(draft, folder) {
  const { name, stage } = folder;
  const summary = stage === 'listing' ? 'Reading the folder…' : `Folder with ${count(folder.fileCount, 'file')}, ${size(folder.size)}`;
  const names = element('div', { className: 'file-name grow' }, element('bdi', {}, name), element('p', { className: 'quiet' }, summary));
  return element('li', {}, element('div', { className: 'line' }, names, actionOf(draft, name, 'Remove', () => removeFolder(draft, folder))),
    ...folder.positionNotes().flatMap((note) => noteElementsOf(draft, name, note)));
}

/**
 * @param {Draft} draft
 * @param {Upload} upload
 */
function uploadOf(draft, upload) {
  const { file, original } = upload;
  const names = element('div', { className: 'file-name grow' }, element('bdi', {}, file.name),
    element('p', { className: 'quiet' }, size(file.size), file === original ? '' : `, was ${size(original.size)}`));
  const item = element('li', {}, element('div', { className: 'line' }, names,
    file === original ? '' : actionOf(draft, file.name, 'Use the original', () => replaceFile(upload, original)),
    actionOf(draft, file.name, 'Remove', () => { draft.files = draft.files.filter((other) => other !== upload); })));
  const note = positionNoteOf(upload);
  if (note) item.append(...noteElementsOf(draft, file.name, note));
  if (/^image\/(jpeg|png|gif|webp)$/.test(file.type) && file.size <= MAX_THUMBNAIL_BYTES) {
    readableFile(file).then((content) => pictureOf(content, file.type, file.name))
      .then((image) => item.append(withinBudget(image, { pixels: MAX_SHOWN_PIXELS })), () => {}); // the file can be sent all the same
  }
  return item;
}
