// Makes smaller copies of photos.
/* exported isPhoto, shrink */
'use strict';

const MAX_PIXELS = 16_000_000; // Safari on iOS has no larger canvas
const HIGHER_QUALITIES = [0.85, 0.65];
const LOWEST_QUALITY = 0.45;

/**
 * Reports whether a JPEG could replace the file. It could not replace an animation or a drawing.
 * @param {File} file
 */
function isPhoto(file) {
  return /^image\/(?!gif|svg)/.test(file.type) || /\.hei[cf]$/i.test(file.name); // some systems know no type for HEIC
}

/**
 * Returns an upright JPEG of at most maxBytes. It throws if the browser cannot make a true copy.
 * @param {File} photo
 * @param {number} maxBytes
 */
async function shrink(photo, maxBytes) {
  if (!await isCanvasFaithful()) throw new Error('the canvas is falsified');
  const image = await createImageBitmap(photo); // this applies the orientation
  try {
    return new File([await compress(image, maxBytes)], `${photo.name.replace(/\.[^.]*$/, '')}.jpg`, { type: 'image/jpeg' });
  } finally {
    image.close();
  }
}

/**
 * Lowers the quality before the size, so that a photographed page stays legible.
 * @param {ImageBitmap} image
 * @param {number} maxBytes
 */
async function compress(image, maxBytes) {
  let scale = Math.min(1, Math.sqrt(MAX_PIXELS / (image.width * image.height)));
  for (const quality of HIGHER_QUALITIES) {
    const jpeg = await toJPEG(paint(image, scale), quality);
    if (jpeg.size <= maxBytes) return jpeg;
  }
  for (;;) { // toJPEG fails once no pixel is left
    const jpeg = await toJPEG(paint(image, scale), LOWEST_QUALITY);
    if (jpeg.size <= maxBytes) return jpeg;
    scale *= Math.max(0.85, 0.95 * Math.sqrt(maxBytes / jpeg.size));
  }
}

/** Reports whether a known colour survives a JPEG. Against fingerprinting, Tor Browser returns stripes instead. */
async function isCanvasFaithful() {
  const colour = [40, 120, 200];
  const tolerance = 12; // for the compression, and for the faint noise that other browsers add
  const side = 16;
  try {
    const image = await createImageBitmap(await toJPEG(newCanvas(side, side, `rgb(${colour.join()})`), 1));
    const { data } = paint(image, 1).getImageData(0, 0, side, side);
    return data.every((value, i) => Math.abs(value - (colour[i % 4] ?? 255)) <= tolerance);
  } catch {
    return false;
  }
}

/**
 * @param {ImageBitmap} image
 * @param {number} scale
 */
function paint(image, scale) {
  const context = newCanvas(image.width * scale, image.height * scale, 'white'); // transparent parts would turn black
  context.imageSmoothingQuality = 'high';
  context.drawImage(image, 0, 0, context.canvas.width, context.canvas.height);
  return context;
}

/**
 * @param {number} width
 * @param {number} height
 * @param {string} colour
 */
function newCanvas(width, height, colour) {
  const context = Object.assign(document.createElement('canvas'), { width, height }).getContext('2d');
  if (!context) throw new Error('no memory for a canvas');
  context.fillStyle = colour;
  context.fillRect(0, 0, width, height);
  return context;
}

/**
 * Encodes a canvas, and frees its memory.
 * @param {CanvasRenderingContext2D} context
 * @param {number} quality
 */
async function toJPEG({ canvas }, quality) {
  /** @type {Blob | null} */
  const jpeg = await new Promise((resolve) => { canvas.toBlob(resolve, 'image/jpeg', quality); });
  canvas.width = 0;
  if (!jpeg) throw new Error('the canvas cannot be encoded');
  return jpeg;
}
