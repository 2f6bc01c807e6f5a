// Keeps a picture or video from telling where it was taken and by whom, unless its sender wants that.
/* global scanForPositions, readerOf, patched */
/* exported checkPosition, positionsChecked, fileToSend, positionNoteOf, mayGoUnclean */
'use strict';

/**
 * @typedef {object} Chosen A file of a draft.
 * @property {File} original
 * @property {File} file the original, or a smaller copy, which has no metadata
 * @property {Position} [position] is set once the original has been checked
 *
 * @typedef {object} Position
 * @property {File} [without] the original without its metadata, if it has any
 * @property {boolean} isUnclean metadata may be left
 * @property {boolean} [isAccepted] the sender has agreed to that
 * @property {boolean} isKept
 *
 * @typedef {{text: string, isWarning: boolean, choice?: [string, () => void]}} PositionNote
 */

/** @type {Promise<unknown>} The checks run one after the other, so that a hundred files take little memory. */
let lastCheck = Promise.resolve();

/** @param {Chosen} chosen */
function checkPosition(chosen) {
  lastCheck = lastCheck.then(async () => { chosen.position = await positionOf(chosen.original); });
  return lastCheck;
}

/**
 * @param {File} file
 * @returns {Promise<Position>}
 */
async function positionOf(file) {
  try {
    const { patches, isUnclean } = await scanForPositions(file, readerOf(file));
    return { without: patches.length > 0 ? patched(file, patches) : undefined, isUnclean, isKept: false };
  } catch { // as for lack of memory
    return { isUnclean: true, isKept: false };
  }
}

/** Waits until fileToSend is valid for all files so far. */
function positionsChecked() {
  return lastCheck;
}

/** @param {Chosen} chosen */
function fileToSend({ original, file, position }) {
  return file === original && position?.without && !position.isKept ? position.without : file;
}

/**
 * Asks once whether the files that cannot be cleaned may go, and reports whether all may.
 * @param {Chosen[]} files which have been checked
 */
function mayGoUnclean(files) {
  const open = files.flatMap(({ original, file, position }) =>
    file === original && position?.isUnclean && !position.isKept && !position.isAccepted ? { name: file.name, position } : []);
  const names = open.slice(0, 3).map(({ name }) => name).join(', ') + (open.length > 3 ? ` and ${open.length - 3} more` : '');
  if (open.length > 0 && !confirm(`${names} cannot be cleaned, and may tell where it was taken and by whom. Send it anyway?`)) return false;
  for (const { position } of open) position.isAccepted = true;
  return true;
}

/**
 * Returns what a page says of a file's position, and the label and the effect of any button for it.
 * @param {Chosen} chosen
 * @returns {PositionNote | undefined}
 */
function positionNoteOf({ original, file, position }) {
  const removed = { text: 'Any GPS position is removed, with other metadata.', isWarning: false };
  const unclean = { text: 'This file cannot be cleaned, and may tell where it was taken and by whom.', isWarning: true };
  if (!position) return undefined;
  if (file !== original) return position.without && removed;
  if (!position.without) return position.isUnclean ? unclean : undefined;
  const toggle = () => { position.isKept = !position.isKept; };
  if (position.isKept) return { text: 'Any GPS position is kept, with all other metadata.', isWarning: true, choice: ['Remove the position', toggle] };
  return { ...position.isUnclean ? unclean : removed, choice: ['Keep the position', toggle] };
}
