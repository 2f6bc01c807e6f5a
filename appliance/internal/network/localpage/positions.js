// Keeps a picture or video from telling where it was taken, unless its sender wants that.
/* global scanForPositions, readerOf, patched */
/* exported checkPosition, positionsChecked, fileToSend, positionNoteOf */
'use strict';

/**
 * @typedef {object} Chosen A file of a draft.
 * @property {File} original
 * @property {File} file the original, or a smaller copy, which has no metadata
 * @property {Position} [position] is set once the original has been checked
 *
 * @typedef {object} Position
 * @property {File} [without] the original without its position, if it has one
 * @property {boolean} isUnchecked a position may be left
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
    const { patches, isUnchecked } = await scanForPositions(file, readerOf(file));
    return { without: patches.length > 0 ? patched(file, patches) : undefined, isUnchecked, isKept: false };
  } catch { // as for lack of memory
    return { isUnchecked: true, isKept: false };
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
 * Returns what a page says of a file's position, and the label and the effect of any button for it.
 * @param {Chosen} chosen
 * @returns {PositionNote | undefined}
 */
function positionNoteOf({ original, file, position }) {
  const removed = { text: 'The GPS position is removed.', isWarning: false };
  if (!position) return undefined;
  if (file !== original) return position.without && removed;
  if (!position.without) {
    return position.isUnchecked ? { text: 'This file could not be checked for a GPS position, and may tell where it was taken.', isWarning: true } : undefined;
  }
  const toggle = () => { position.isKept = !position.isKept; };
  if (position.isKept) return { text: 'The GPS position is kept, so this file tells where it was taken.', isWarning: true, choice: ['Remove the position', toggle] };
  const partly = { text: 'A GPS position is removed. The rest could not be checked, and may tell where it was taken.', isWarning: true };
  return { ...position.isUnchecked ? partly : removed, choice: ['Keep the position', toggle] };
}
