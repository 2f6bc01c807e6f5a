// Takes the files that a sender drops or pastes, and keeps their contents.
/* exported takeDropsAndPastes, copyOf */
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
