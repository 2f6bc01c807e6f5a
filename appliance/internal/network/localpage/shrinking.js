// Decides which photos of a draft can be made smaller, and how small they must become.
/* global isPhoto, isCanvasFaithful, readerOf, readableFile */
/* exported findShrinkable, planShrinking */
'use strict';

/** @typedef {{original: File, file: File, canShrink?: boolean}} Shrinkable file is the original, or a smaller copy */

const PHOTO_BYTES = 500_000; // by default, five fit into a message, and into a sender's share
const SHARE_OF_COPIES = 0.9; // of the room, whose rest is for their names and for more text
const MAX_SQUEEZE = 5; // a copy that is smaller than the usual one by a larger factor is hardly legible

/** @param {number} limit of a message, in bytes */
function usualCopyBytes(limit) {
  return Math.min(PHOTO_BYTES, SHARE_OF_COPIES * limit);
}

/** @param {number} limit of a message, in bytes */
function leastCopyBytes(limit) {
  return usualCopyBytes(limit) / MAX_SQUEEZE;
}

/**
 * Sets canShrink for the new photos that are larger than the least legible copy.
 * @param {Shrinkable[]} added
 * @param {number} limit of a message, in bytes
 */
async function findShrinkable(added, limit) {
  const large = added.filter(({ file }) => isPhoto(file) && file.size > leastCopyBytes(limit));
  const isFaithful = large.length > 0 && await isCanvasFaithful();
  const shrinkable = new Set();
  for (const photo of large) {
    if (isFaithful && await isDecodable(photo.original)) shrinkable.add(photo);
  }
  for (const photo of large) photo.canShrink = shrinkable.has(photo); // all at once, so that no plan leaves some out
}

/**
 * Reports whether this browser knows the format of a photo. A JPEG or PNG is not tried, because decoding takes much memory.
 * @param {File} photo
 */
async function isDecodable(photo) {
  const [jpeg, png] = ['255,216', '137,80'];
  try {
    const start = await readerOf(photo)(0, 2);
    if (![jpeg, png].includes(String(start))) (await createImageBitmap(await readableFile(photo))).close();
    return true;
  } catch {
    return false;
  }
}

/**
 * Returns the photos to shrink, and the size of copies with which the draft fits. If no legible copies fit, it returns no photos.
 * In a draft that fits, only originals above the usual size count. Otherwise all photos do, even earlier copies.
 * @template {Shrinkable} T
 * @param {T[]} attachments
 * @param {number} bytes of the draft
 * @param {number} limit of a message, in bytes
 * @returns {{photos: T[], copyBytes: number}}
 */
function planShrinking(attachments, bytes, limit) {
  const isLargeOriginal = (/** @type {T} */ { file, original }) => file === original && file.size > usualCopyBytes(limit);
  const photos = attachments.filter(({ canShrink }) => canShrink).filter((photo) => bytes > limit || isLargeOriginal(photo));
  const room = limit - photos.reduce((others, { file }) => others - file.size, bytes);
  const copyBytes = Math.min(PHOTO_BYTES, SHARE_OF_COPIES * room / photos.length);
  const larger = photos.filter(({ file }) => file.size > copyBytes);
  if (larger.length < photos.length) return planShrinking(larger, bytes, limit); // the others stay, and leave more room for these
  return { photos: copyBytes >= leastCopyBytes(limit) ? photos : [], copyBytes };
}
