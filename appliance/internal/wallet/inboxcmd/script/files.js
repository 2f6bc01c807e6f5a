// Lists the files of the open message, and shows its photos and videos.
/* global element, count, size, part, button, dataURLOf, request, reasonOf, refresh */
/* exported clearFiles, showFiles, pictureOf, withinBudget */
'use strict';

const filesUI = { zip: part('zip', HTMLElement), list: part('files', HTMLElement), more: part('more-files', HTMLButtonElement) };

const FILES_AT_ONCE = 100;
const MAX_LEFT_OUT = 5; // names beside the button for the ZIP
const DOWNLOADING = 'Downloading…';
const MAX_SHOWN_PIXELS = 100e6; // of one message; a small file can decode to gigabytes
const VIDEO_PIXELS = 25e6; // what a video counts as
const MAX_LOADED_VIDEO_BYTES = 16 << 20; // a larger one waits for a click

function clearFiles() {
  filesUI.zip.replaceChildren();
  filesUI.list.replaceChildren();
  filesUI.more.hidden = true;
}

/**
 * @param {Message} message
 * @param {AbortSignal} signal ends the loading of photos and videos
 */
function showFiles(message, signal) {
  const { row, files } = message;
  offerZIP(message);
  const budget = { pixels: MAX_SHOWN_PIXELS };
  let loading = Promise.resolve(); // one photo at a time, in their order
  const listMore = () => {
    const start = filesUI.list.children.length;
    for (const [i, file] of files.slice(start, start + FILES_AT_ONCE).entries()) {
      const place = { id: row.id, index: start + i };
      const status = element('p', { className: 'quiet', role: 'status' }, file.problem);
      const fail = (/** @type {unknown} */ error) => { status.textContent = reasonOf(error); };
      const item = element('li', { translate: false }, headOf(file, () => download(file.saveAs, status, () => request('file', place))), status);
      if (file.unshown && !file.problem) item.append(element('p', { className: 'quiet' }, `The picture is not shown, because ${file.unshown}.`));
      filesUI.list.append(item);
      if (file.video && !file.problem) offerVideo(item, file, place, budget, signal);
      if (!file.picture) continue;
      loading = loading.then(async () => {
        const content = await contentOf(await request('file', place, signal));
        item.append(withinBudget(await pictureOf(content, file.picture, file.name), budget));
      }).catch(fail);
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
 * Adds a player to an item if the video is small and the budget has room for it, and otherwise a button that plays it.
 * @param {HTMLElement} item
 * @param {Attachment} file
 * @param {Calls['file'][0]} place
 * @param {{pixels: number}} budget
 * @param {AbortSignal} signal frees the video
 */
function offerVideo(item, file, place, budget, signal) {
  const status = element('p', { className: 'quiet', role: 'status' });
  const play = Object.assign(button('Play', () => load(true)), { ariaLabel: `Play ${file.saveAs}` });
  const load = async (/** @type {boolean} */ autoplay) => {
    play.hidden = true;
    status.textContent = 'Loading the video…';
    try {
      const content = await contentOf(await request('file', place, signal));
      signal.throwIfAborted();
      const src = URL.createObjectURL(content.slice(0, content.size, file.video));
      signal.addEventListener('abort', () => URL.revokeObjectURL(src));
      const player = element('video', { src, autoplay, controls: true, playsInline: true, preload: 'metadata', ariaLabel: file.name });
      player.onerror = () => {
        player.remove();
        status.textContent = 'This browser cannot play the video. Download it instead.';
      };
      play.replaceWith(player);
      status.textContent = '';
      if (autoplay) player.focus();
    } catch (error) {
      play.hidden = false;
      status.textContent = reasonOf(error);
    }
  };
  item.append(play, status);
  if (file.bytes > MAX_LOADED_VIDEO_BYTES || budget.pixels < VIDEO_PIXELS) return;
  budget.pixels -= VIDEO_PIXELS;
  load(false);
}

/** @param {Message} message */
function offerZIP(message) {
  const { row: { id }, files } = message;
  const indexes = files.flatMap((file, i) => file.problem ? [] : i);
  if (files.length < 2 || indexes.length === 0) return;
  const status = element('p', { className: 'quiet', role: 'status' });
  const save = () => download(`message-${message.row.number || 'new'}.zip`, status, () => request('zip', { id, indexes }));
  filesUI.zip.append(button(`Get ${count(indexes.length, 'file')} as one ZIP`, save), status);
  const leftOut = files.filter((file) => file.problem).map((file) => file.saveAs);
  if (leftOut.length === 0) return;
  const names = leftOut.slice(0, MAX_LEFT_OUT).join(', ') + (leftOut.length > MAX_LEFT_OUT ? ', …' : '');
  filesUI.zip.append(element('p', { className: 'quiet file-name' }, `The ZIP leaves out ${count(leftOut.length, 'incomplete file')}: `, element('bdi', {}, names)));
}

/**
 * Returns all of a download, or throws.
 * @param {Response} response
 */
function contentOf(response) {
  return response.blob().catch(() => {
    refresh();
    throw new Error('The file has come incomplete, so nothing is saved or shown. The top of the page names any damage.');
  });
}

/**
 * @param {string} name
 * @param {HTMLElement} status
 * @param {() => Promise<Response>} start
 */
async function download(name, status, start) {
  if (status.textContent === DOWNLOADING) return;
  status.textContent = DOWNLOADING;
  try {
    const href = URL.createObjectURL(await contentOf(await start()));
    element('a', { href, download: name }).click();
    setTimeout(() => URL.revokeObjectURL(href), 60_000);
    status.textContent = '';
  } catch (error) {
    status.textContent = reasonOf(error);
  }
}

/**
 * Returns a picture that knows its dimensions. The browser decodes it only once it is in the document.
 * @param {Blob} content
 * @param {string} type
 * @param {string} name
 * @returns {Promise<HTMLImageElement>}
 */
async function pictureOf(content, type, name) {
  const src = await dataURLOf(content, type);
  return new Promise((resolve, reject) => {
    const onerror = () => reject(new Error('This browser cannot show the picture.'));
    const image = element('img', { alt: `Enlarge the picture ${name}`, src, onerror, draggable: false }); // a drop would attach it
    image.onload = () => resolve(image);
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

/**
 * Returns a thumbnail that a click enlarges.
 * @param {HTMLImageElement} image
 */
function enlargeable(image) {
  const toggle = element('button', { type: 'button', className: 'picture', ariaPressed: 'false' }, image);
  toggle.onclick = () => {
    toggle.ariaPressed = String(toggle.ariaPressed !== 'true');
    toggle.scrollIntoView({ block: 'nearest' });
  };
  return toggle;
}
