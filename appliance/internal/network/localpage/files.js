// Takes the files and folders that a sender drops or pastes, and reads and keeps their contents.
/* global isPhoto, applyPatches */
/* exported takeDropsAndPastes, keepReadable, closeAllBut, readRange, readableFile, readerOf, patched */
'use strict';

/**
 * A browser refuses to read a file whose time has changed since it was chosen, and Android's pickers may change it.
 * @type {WeakMap<File, Promise<ArrayBuffer>>}
 */
const copies = new WeakMap();
/** @type {Map<File, OpenFile>} A file that is open stays readable without a copy. */
const openFiles = new Map();
/** @type {WeakMap<File, {original: File, patches: Patch[]}>} A patched file is read through its original, which may have a copy or be open. */
const sources = new WeakMap();
const WINDOW_BYTES = 64 << 10;
const MAX_OPEN_FILES = 16; // each takes buffers of a few megabytes
const TAIL_BYTES = 64 << 10;
const MAX_COPIED_BYTES = 100e6; // a phone ends a page that takes much memory
const MAX_COPIED_FILE_BYTES = 32e6; // a long video is read piece by piece

/**
 * Copies the photos and the small files that a sender has just chosen, and holds the others open.
 * @param {File[]} files
 * @param {File[]} earlier the files that the page has already
 * @param {number} maxBytes of a message
 */
function keepReadable(files, earlier, maxBytes) {
  let room = earlier.reduce((rest, file) => rest - (copies.has(file) ? file.size : 0), MAX_COPIED_BYTES);
  for (const file of files) {
    if (file.size <= room && (file.size <= Math.min(maxBytes, MAX_COPIED_FILE_BYTES) || isPhoto(file))) {
      room -= file.size;
      copyOf(file); // Send reports a failure
    } else {
      holdOpen(file);
    }
  }
}

/**
 * Returns the content of a file, which it reads only until that has succeeded once.
 * @param {File} file
 */
function copyOf(file) {
  const copy = copies.get(file) ?? file.arrayBuffer().catch(() => readIfOpen(file, 0, file.size));
  copies.set(file, copy);
  copy.catch(() => copies.delete(file));
  return copy;
}

/**
 * Keeps a file readable on Android. Elsewhere a new time means a new content, which would arrive mixed with the old one,
 * and Safari may read the whole stream into memory.
 * @param {File} file
 */
function holdOpen(file) {
  if (navigator.userAgent.includes('Android') && openFiles.size < MAX_OPEN_FILES) openFiles.set(file, new OpenFile(file));
}

/** @param {File[]} kept */
function closeAllBut(kept) {
  for (const [file, open] of openFiles) {
    if (kept.includes(file)) continue;
    open.close();
    openFiles.delete(file);
  }
}

/**
 * Reads a range that the browser has refused. It comes second, because a stream gives each byte only once.
 * @param {File} file
 * @param {number} start
 * @param {number} end
 */
function readIfOpen(file, start, end) {
  return openFiles.get(file)?.read(start, end) ?? Promise.reject(new UnreadableFile(file));
}

/** The stream of a file. A browser checks the file's time only at the first read, so its last bytes must show a new content. */
class OpenFile {
  #size;
  #tail;
  #reader;
  #chunk;
  #position = 0; // of the chunk

  /** @param {File} file */
  constructor(file) {
    this.#size = file.size;
    this.#tail = file.slice(-TAIL_BYTES).arrayBuffer().then((bytes) => new Uint8Array(bytes), () => new Uint8Array());
    this.#reader = file.stream().getReader();
    this.#chunk = this.#nextChunk();
  }

  /**
   * Returns a range. It throws if an earlier call has passed its start, or if the file's content has changed.
   * @param {number} start
   * @param {number} end
   */
  async read(start, end) {
    const bytes = new Uint8Array(end - start);
    for (let filled = 0; filled < bytes.length;) {
      const [chunk, from] = [await this.#chunk, start + filled - this.#position];
      if (!chunk || from < 0) throw new Error('the stream lacks the range');
      const piece = chunk.subarray(from, end - this.#position);
      bytes.set(piece, filled);
      filled += piece.length;
      if (filled < bytes.length) {
        this.#position += chunk.length;
        this.#chunk = this.#nextChunk();
      }
    }
    const tail = end === this.#size ? (await this.#tail).subarray(-bytes.length) : new Uint8Array();
    if (tail.some((byte, i) => byte !== bytes[bytes.length - tail.length + i])) throw new Error('the file was rewritten');
    return bytes.buffer;
  }

  close() {
    this.#reader.cancel().catch(() => undefined); // the stream may have failed
  }

  #nextChunk() {
    return this.#reader.read().then(({ value }) => value, () => undefined);
  }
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
 * @returns {Promise<Block>}
 */
async function readRange(file, start, end) {
  const source = sources.get(file);
  if (source) {
    const piece = (await readRange(source.original, start, end)).slice();
    applyPatches(source.patches, piece, start);
    return piece;
  }
  const fromCopy = async () => new Uint8Array(await copyOf(file)).subarray(start, end);
  const fromFile = async () => new Uint8Array(await file.slice(start, end).arrayBuffer().catch(() => readIfOpen(file, start, end)));
  const bytes = await (copies.has(file) || end - start === file.size ? fromCopy() : fromFile()).catch(() => undefined);
  if (bytes?.length !== end - start) throw new UnreadableFile(file);
  return bytes;
}

/**
 * Returns the file itself if the browser can read it and the page has no copy, and otherwise a file with its content.
 * @param {File} file
 * @returns {Promise<File>}
 */
async function readableFile(file) {
  const source = sources.get(file);
  if (source) return patched(await readableFile(source.original), source.patches);
  const isReadable = !copies.has(file) && await file.slice(0, 1).arrayBuffer().then(() => true, () => false);
  return isReadable ? file : new File([await copyOf(file)], file.name, { type: file.type });
}

/**
 * Returns a function that reads ranges of a file in any order, or nothing if it fails. It leaves the stream of an open file
 * for the upload.
 * @param {File} file
 */
function readerOf(file) {
  let [held, heldFrom] = [new Uint8Array(), 0];
  return async (/** @type {number} */ start, /** @type {number} */ end) => {
    if (start < heldFrom || end > heldFrom + held.length) {
      const copy = await copies.get(file)?.catch(() => undefined);
      const buffer = copy ?? await file.slice(start, Math.max(end, start + WINDOW_BYTES)).arrayBuffer().catch(() => new ArrayBuffer(0));
      [held, heldFrom] = [new Uint8Array(buffer), copy ? 0 : start];
    }
    const bytes = held.subarray(start - heldFrom, end - heldFrom);
    return bytes.length === end - start ? bytes : undefined;
  };
}

/**
 * Returns a file in which some bytes of the original are replaced. It refers to the others, and does not read them.
 * @param {File} original
 * @param {Patch[]} patches
 */
function patched(original, patches) {
  let content = original.slice();
  for (const { offset, bytes } of patches) content = new Blob([content.slice(0, offset), bytes, content.slice(offset + bytes.length)]);
  const file = new File([content], original.name, { type: original.type });
  sources.set(file, { original, patches });
  return file;
}

/**
 * @param {FileSystemEntry} entry
 * @returns {entry is FileSystemDirectoryEntry}
 */
function isFolder(entry) {
  return entry.isDirectory;
}

/**
 * Tells the folders of a drop or a paste from its files. That works only during the event.
 * @param {DataTransfer} transfer
 */
function filesAndFoldersOf({ items }) {
  const [files, folders] = [/** @type {File[]} */ ([]), /** @type {FileSystemDirectoryEntry[]} */ ([])];
  for (const item of items) {
    const [entry, file] = [item.webkitGetAsEntry(), item.getAsFile()];
    if (entry && isFolder(entry)) folders.push(entry);
    else if (file) files.push(file);
  }
  return { files, folders };
}

/**
 * @param {(files: File[], folders: FileSystemDirectoryEntry[]) => void} add
 * @param {() => boolean} isLocked
 */
function takeDropsAndPastes(add, isLocked) {
  for (const type of /** @type {const} */ (['dragenter', 'dragover', 'drop'])) {
    addEventListener(type, (event) => {
      if (!event.dataTransfer?.types.includes('Files')) return;
      event.preventDefault(); // also while locked, or the browser would leave the draft to show the file
      event.dataTransfer.dropEffect = isLocked() ? 'none' : 'copy';
      if (type !== 'drop' || isLocked()) return;
      const { files, folders } = filesAndFoldersOf(event.dataTransfer);
      add(files, folders);
    });
  }
  addEventListener('paste', (event) => {
    const clipboard = event.clipboardData;
    if (!clipboard?.files.length || isLocked()) return;
    const { files, folders } = filesAndFoldersOf(clipboard);
    if (folders.length === 0 && clipboard.getData('text/plain')) return; // a spreadsheet adds a picture of its text
    event.preventDefault();
    add(files, folders);
  });
}
