// Lists the files of the open message, and shows its photos.
/* global element, count, size, part, button, request, reasonOf */
/* exported clearFiles, showFiles */
'use strict';

const filesUI = { list: part('files', HTMLElement), more: part('more-files', HTMLButtonElement) };

const FILES_AT_ONCE = 100;
const MAX_PIXELS = 100e6; // of one message; a small file can decode to gigabytes

function clearFiles() {
  filesUI.list.replaceChildren();
  filesUI.more.hidden = true;
}

/**
 * @param {Message} message
 * @param {AbortSignal} signal ends the loading of photos
 */
function showFiles({ row, files }, signal) {
  const budget = { pixels: MAX_PIXELS };
  let loading = Promise.resolve(); // one photo at a time, in their order
  const listMore = () => {
    const start = filesUI.list.children.length;
    for (const [i, file] of files.slice(start, start + FILES_AT_ONCE).entries()) {
      const place = { id: row.id, index: start + i };
      const status = element('p', { className: 'quiet', role: 'status' }, file.problem);
      const fail = (/** @type {unknown} */ error) => { status.textContent = reasonOf(error); };
      const item = element('li', { translate: false }, headOf(file, () => download(file, place).catch(fail)), status);
      filesUI.list.append(item);
      if (file.picture) loading = loading.then(async () => item.append(withinBudget(await loadPicture(file, place, signal), budget))).catch(fail);
    }
    const left = files.length - filesUI.list.children.length;
    filesUI.more.hidden = left === 0;
    filesUI.more.textContent = `List ${count(Math.min(left, FILES_AT_ONCE), 'more file')}`;
  };
  filesUI.more.onclick = () => {
    filesUI.list.lastElementChild?.querySelector('button')?.focus();
    listMore();
  };
  listMore();
}

/**
 * @param {Attachment} file
 * @param {() => void} save
 */
function headOf(file, save) {
  const names = element('div', { className: 'file-name grow' }, element('bdi', {}, file.name));
  if (file.problem) return names;
  names.append(element('p', { className: 'quiet' }, size(file.bytes), file.saveAs === file.name ? '' : `, as ${file.saveAs}`));
  return element('div', { className: 'line' }, names, Object.assign(button('Download', save), { ariaLabel: `Download ${file.saveAs}` }));
}

/**
 * Returns all of a file, or throws.
 * @param {Calls['file'][0]} place
 * @param {AbortSignal} [signal]
 */
async function contentOf(place, signal) {
  const response = await request('file', place, signal);
  return response.blob().catch(() => { throw new Error('The file has come incomplete, so nothing is saved or shown.'); });
}

/**
 * @param {Attachment} file
 * @param {Calls['file'][0]} place
 */
async function download(file, place) {
  const href = URL.createObjectURL(await contentOf(place));
  element('a', { href, download: file.saveAs }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

/**
 * Returns a picture that knows its dimensions. The browser decodes it only once it is in the document.
 * @param {Attachment} file
 * @param {Calls['file'][0]} place
 * @param {AbortSignal} signal
 * @returns {Promise<HTMLImageElement>}
 */
async function loadPicture(file, place, signal) {
  const bytes = await contentOf(place, signal);
  return new Promise((resolve, reject) => {
    const onerror = () => reject(new Error('This browser cannot show the picture.'));
    const image = element('img', { alt: `Enlarge the picture ${file.name}`, onerror });
    image.onload = () => resolve(image);
    const reader = Object.assign(new FileReader(), { onerror });
    reader.onload = () => { image.src = String(reader.result); };
    reader.readAsDataURL(new Blob([bytes], { type: file.picture }));
  });
}

/**
 * Returns the picture if the budget has room for it, and otherwise a button that shows it.
 * @param {HTMLImageElement} image
 * @param {{pixels: number}} budget
 */
function withinBudget(image, budget) {
  const pixels = image.naturalWidth * image.naturalHeight;
  if (pixels <= budget.pixels) {
    budget.pixels -= pixels;
    return enlargeable(image);
  }
  const show = button(`Show the picture (${count(Math.ceil(pixels / 1e6), 'megapixel')})`, () => {
    const picture = enlargeable(image);
    show.replaceWith(picture);
    picture.focus();
  });
  return show;
}

/** @param {HTMLImageElement} image */
function enlargeable(image) {
  const toggle = element('button', { type: 'button', className: 'picture', ariaPressed: 'false' }, image);
  toggle.onclick = () => { toggle.ariaPressed = String(toggle.ariaPressed !== 'true'); };
  return toggle;
}
