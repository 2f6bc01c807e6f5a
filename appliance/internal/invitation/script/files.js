// Takes the files that a sender drops or pastes, and reads and keeps their contents.
/* exported takeDropsAndPastes, copyOf, readRange */
'use strict';

/**
 * A browser refuses to read a file whose time has changed since it was chosen, and Android's pickers may change it.
 * @type {WeakMap<File, Promise<ArrayBuffer>>}
 */
const copies = new WeakMap();

/**
 * Returns the content of a file, which it reads only until that has succeeded once.
 * @param {File} file
 */
function copyOf(file) {
  const copy = copies.get(file) ?? file.arrayBuffer();
  copies.set(file, copy);
  copy.catch(() => copies.delete(file));
  return copy;
}

class UnreadableFile extends Error {
  /** @param {File} file */
  constructor(file) {
    super();
    this.file = file;
  }
}

/**
 * Returns a range of a file, from its copy if it has one. It throws an UnreadableFile unless it gets the whole range.
 * @param {File} file
 * @param {number} start
 * @param {number} end
 */
async function readRange(file, start, end) {
  const fromCopy = async () => new Uint8Array(await copyOf(file)).subarray(start, end);
  const fromFile = async () => new Uint8Array(await file.slice(start, end).arrayBuffer());
  const bytes = await (copies.has(file) || end - start === file.size ? fromCopy() : fromFile()).catch(() => undefined);
  if (bytes?.length !== end - start) throw new UnreadableFile(file);
  return bytes;
}

/**
 * @param {(files: File[]) => void} add
 * @param {() => boolean} isLocked
 */
function takeDropsAndPastes(add, isLocked) {
  for (const type of /** @type {const} */ (['dragenter', 'dragover', 'drop'])) {
    addEventListener(type, (event) => {
      if (!event.dataTransfer?.types.includes('Files')) return;
      event.preventDefault(); // also while locked, or the browser would leave the draft to show the file
      event.dataTransfer.dropEffect = isLocked() ? 'none' : 'copy';
      if (type === 'drop' && !isLocked()) add([...event.dataTransfer.files]);
    });
  }
  addEventListener('paste', (event) => {
    const clipboard = event.clipboardData;
    if (!clipboard?.files.length || clipboard.getData('text/plain') || isLocked()) return; // a spreadsheet adds a picture of its text
    event.preventDefault();
    add([...clipboard.files]);
  });
}
