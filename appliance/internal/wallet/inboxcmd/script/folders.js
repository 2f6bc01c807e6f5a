// Lists a dropped folder, and checks its files. The command packs them into the ZIP.
/* global count, state, isFolder, positionOf, fileToSend, reasonOf */
/* exported DroppedFolder */
'use strict';

/**
 * @typedef {object} Member A file or a folder inside a dropped folder.
 * @property {string} path below the dropped folder
 * @property {number} modified in milliseconds, or 0
 * @property {Chosen} [content] of a file
 */

const CONCURRENT_READS = 32; // each mostly waits for the browser, and takes a buffer
const MAX_NAMED_FILES = 3; // in a note

/** Its public members are all that the page shows, so they stay small however many files it has. */
class DroppedFolder {
  id = crypto.randomUUID();
  /** @type {'listing' | 'checking' | 'ready'} */
  stage = 'listing';
  fileCount = 0;
  size = 0;
  keepsPositions = false;

  #root;
  #modified = 0;
  /** @type {Member[]} */
  #members = [];
  #discarded = new AbortController();
  #reading = Promise.resolve();

  /** @param {FileSystemDirectoryEntry} root */
  constructor(root) {
    this.#root = root;
    this.name = root.name;
  }

  /**
   * Lists the folder, and then looks for positions. It fails with the reason why the folder cannot be sent.
   * @param {() => void} onListed may throw such a reason too
   */
  read(onListed) {
    this.#reading = this.#read(onListed).catch((error) => {
      throw new Error(`The folder ${this.name} is not attached: ${reasonOf(error)}`);
    });
    return this.#reading;
  }

  /** @param {() => void} onListed */
  async #read(onListed) {
    this.#modified = await timeOfFolder(this.#root);
    await this.#list(this.#root, []);
    this.fileCount = this.#files().length;
    this.size = this.#files().reduce((sum, { content }) => sum + content.file.size, 0);
    this.stage = 'checking';
    onListed();
    await inBatches(this.#files(), this.#discarded.signal, async ({ content }) => {
      if (content.file.size > 0) content.position = await positionOf(content.file);
    });
    this.stage = 'ready';
  }

  /**
   * @param {FileSystemDirectoryEntry} folder
   * @param {string[]} names lead to it
   */
  async #list(folder, names) {
    const entries = await entriesOf(folder, state.maxFolderEntries).catch(() => { throw this.#unreadable(names.join('/')); });
    if (this.#members.length + entries.length > state.maxFolderEntries) {
      throw new Error(`it has more than ${state.maxFolderEntries.toLocaleString('en')} files and folders. Zip it, and attach the ZIP file.`);
    }
    if (entries.length > 0 && names.length >= state.maxFolderDepth) {
      throw new Error(`it is more than ${state.maxFolderDepth} levels deep. Zip it, and attach the ZIP file.`);
    }
    this.#discarded.signal.throwIfAborted();
    await Promise.all(entries.map(async (entry) => { // these calls take no buffer, and batches would leave the browser idle
      const path = [...names, entry.name].join('/');
      this.#members.push(await memberOf(entry, path).catch(() => { throw this.#unreadable(path); }));
    }));
    for (const inner of entries.filter(isFolder)) await this.#list(inner, [...names, inner.name]);
  }

  /** @param {string} path */
  #unreadable(path, advice = '') {
    return new Error(`${path ? `${this.name}/${path}` : this.name} cannot be read.${advice}`);
  }

  #files() {
    return this.#members.flatMap(({ path, content }) => content ? { path, content } : []);
  }

  /** Returns the files that are not to go exactly as they are. */
  cleanedFiles() {
    return this.keepsPositions ? [] : this.#files().map(({ content }) => content);
  }

  /** Ends the reading. */
  discard() {
    this.#discarded.abort();
  }

  /**
   * Returns the folder as the call prepare takes it, and the contents of its files in the same order.
   * @param {AbortSignal} signal
   */
  async toSend(signal) {
    await Promise.race([this.#reading, new Promise((resolve) => { signal.addEventListener('abort', resolve); })]);
    signal.throwIfAborted();
    const filled = this.#files().filter(({ content }) => content.file.size > 0);
    const sent = (/** @type {Chosen} */ content) => this.keepsPositions ? content.original : fileToSend(content);
    /** @type {Map<string, number>} */
    const checksums = new Map();
    await inBatches(filled, signal, async ({ path, content }) => {
      checksums.set(path, await checksumOf(sent(content), signal).catch(() => {
        signal.throwIfAborted();
        throw this.#unreadable(path, ' It may have been moved or changed. Remove the folder here, and drop it again.');
      }));
    });
    const entries = this.#members.map(({ path, modified, content }) => (
      { path, isFolder: !content, bytes: content?.file.size ?? 0, checksum: checksums.get(path) ?? 0, modified }));
    const contents = filled.map(({ content }) => sent(content));
    return { listing: { name: this.name, modified: this.#modified, entries }, contents };
  }

  /**
   * Returns what the page says of the positions in the folder.
   * @returns {PositionNote[]}
   */
  positionNotes() {
    if (this.stage === 'listing') return [];
    if (this.stage === 'checking') return [{ text: 'Looking for GPS positions…', isWarning: false }];
    const located = this.#files().filter(({ content }) => content.position?.without);
    const unclean = this.#files().filter(({ content }) => content.position?.isUnclean);
    const notes = unclean.length > 0 ? [{ text: `A GPS position or a name may be left in what cannot be cleaned: ${someOf(unclean)}.`, isWarning: true }] : [];
    if (located.length === 0) return notes;
    const toggle = () => { this.keepsPositions = !this.keepsPositions; };
    if (this.keepsPositions) {
      return [...notes, { text: `Any GPS position is kept in ${someOf(located)}.`, isWarning: true, choice: ['Remove the positions', toggle] }];
    }
    return [...notes, { text: `Any GPS position is removed from ${someOf(located)}, with other metadata.`, isWarning: false, choice: ['Keep the positions', toggle] }];
  }
}

const CRC_TABLE = Int32Array.from({ length: 256 }, (_, crc) => {
  for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? 0xedb88320 ^ (crc >>> 1) : crc >>> 1;
  return crc;
});

/**
 * Returns the CRC-32, which a ZIP has before the content.
 * @param {Blob} file
 * @param {AbortSignal} signal
 */
async function checksumOf(file, signal) {
  const pieceBytes = 1 << 20;
  let crc = -1;
  for (let start = 0; start < file.size; start += pieceBytes) {
    signal.throwIfAborted();
    crc = withBytes(crc, new Uint8Array(await file.slice(start, start + pieceBytes).arrayBuffer()));
  }
  return ~crc >>> 0;
}

/**
 * @param {number} crc
 * @param {Uint8Array} bytes
 */
function withBytes(crc, bytes) {
  for (let i = 0; i < bytes.length; i++) crc = (CRC_TABLE[(crc ^ (bytes[i] ?? 0)) & 0xff] ?? 0) ^ (crc >>> 8);
  return crc;
}

/** @param {{path: string}[]} files */
function someOf(files) {
  const named = files.map(({ path }) => path).sort().slice(0, MAX_NAMED_FILES).join(', ');
  return files.length > MAX_NAMED_FILES ? `${named} and ${count(files.length - MAX_NAMED_FILES, 'more file')}` : named;
}

/**
 * @template Item
 * @param {Item[]} items
 * @param {AbortSignal} signal
 * @param {(item: Item) => Promise<void>} work
 */
async function inBatches(items, signal, work) {
  for (let i = 0; i < items.length; i += CONCURRENT_READS) {
    signal.throwIfAborted();
    await Promise.all(items.slice(i, i + CONCURRENT_READS).map(work));
  }
}

/**
 * Returns what a folder has, but stops once that is more than limit. One read gives at most 100 entries in Chromium.
 * @param {FileSystemDirectoryEntry} folder
 * @param {number} limit
 */
async function entriesOf(folder, limit) {
  const reader = folder.createReader();
  const entries = [];
  while (entries.length <= limit) {
    /** @type {FileSystemEntry[]} */
    const more = await new Promise((resolve, reject) => { reader.readEntries(resolve, reject); });
    if (more.length === 0) break;
    for (const entry of more) entries.push(entry);
  }
  return entries;
}

/**
 * @param {FileSystemEntry} entry
 * @param {string} path
 * @returns {Promise<Member>}
 */
async function memberOf(entry, path) {
  if (isFolder(entry)) return { path, modified: await timeOfFolder(entry) };
  /** @type {File} */
  const file = await new Promise((resolve, reject) => { /** @type {FileSystemFileEntry} */ (entry).file(resolve, reject); });
  return { path, modified: file.lastModified, content: { original: file, file } };
}

/**
 * Returns 0 unless the browser has Chromium's getMetadata.
 * @param {FileSystemEntry & {getMetadata?: (take: (metadata: {modificationTime: Date}) => void, fail: () => void) => void}} folder
 * @returns {Promise<number>}
 */
function timeOfFolder(folder) {
  return new Promise((resolve) => {
    if (folder.getMetadata) folder.getMetadata(({ modificationTime }) => resolve(modificationTime.getTime()), () => resolve(0));
    else resolve(0);
  });
}
