// Calls holdmail inbox. The Go types with the same names explain the members, and a test compares them.
/* global session, lostLink */
/* exported ask, request, reasonOf, submit, changeSession, obstacleOfLink, isOfLink */
'use strict';

/**
 * @typedef {'contact' | 'earlier' | 'former' | 'stranger' | 'unproved' | 'unopened' | 'lookingUp' | 'self'} Sender
 * @typedef {{id: string, number: number, unread: boolean, arrived: string, sender: Sender, name: string, start: string,
 *   isCut: boolean, files: number, state?: string}} Row
 * @typedef {{name: string, saveAs: string, bytes: number, picture: string, video: string, unshown: string, problem: string}} Attachment
 * @typedef {{row: Row, from: string, claim: string, written?: string, error: string, text: string, files: Attachment[]}} Message
 * @typedef {{id: string, to: string, written: string, state: string, letter: string, remark: string, text: string,
 *   notes: string[], upload?: {done: number, bytes: number}}} OwnMessage
 * @typedef {{turns: {received?: Row, own?: OwnMessage}[], unreadBefore: string[], hasAllUnread: boolean, isComplete: boolean,
 *   hasEarlier: boolean, doubtful: number, problem: string}} Conversation
 * @typedef {{id: string, text: string, isCut: boolean}} TurnText
 * @typedef {{state: 'sent' | 'waiting' | 'not sent' | 'unknown', reason: string, limit: number}} Outcome
 * @typedef {{id: number, text: string, isWarning: boolean, time: string, token?: string}} Notice
 * @typedef {{key: string, state: string, name: string, start: string, nextTry?: string, until: string, cause: string, canTry: boolean}} Queued
 * @typedef {{sender: Sender, name: string, messages: number}} Share
 * @typedef {{isComplete: boolean, ids: string[], shares: Share[], waiting: number}} Tally
 * @typedef {{rows: Row[], matches: number, ids: string[], hint: string, left: number, total: number, unread: number, open: Row | null, openGone: boolean,
 *   contacts: {name: string, did: string}[], version: number, problem: string,
 *   fetch: {pending: number, bytes: number, succeeded?: string, failed: boolean}, notices: Notice[], waiting: Queued[], sent: Queued[],
 *   command: {version: string, run: string}, offline: boolean, link: string, ownLink: {url: string, isLocal: boolean},
 *   maxDraftBytes: number, maxAttachments: number, maxFolderEntries: number, maxFolderDepth: number, contactFlags: string}} State
 * @typedef {{name: string, bytes: number, modified: number}} DraftFile
 * @typedef {{name: string, modified: number, entries: {path: string, isFolder: boolean, bytes: number, checksum: number, modified: number}[]}} DraftFolder
 *
 * @typedef {object} Calls The argument and the result of each call.
 * @property {[{search: string, onlyNew: boolean, count: number, open: string, withIDs: boolean, isVisible: boolean}, State]} state
 * @property {[{}, {}]} fetch
 * @property {[string, Message]} message
 * @property {[string, OwnMessage]} copy
 * @property {[{id: string, index: number}, never]} file
 * @property {[{id: string, indexes: number[]}, never]} zip
 * @property {[{with: string, count: number, open: string, backTo: string}, Conversation]} conversation
 * @property {[string[], TurnText[]]} texts
 * @property {[string[], boolean]} mark
 * @property {[string[], boolean]} unread
 * @property {[{ids: string[], with: string}, Tally]} count
 * @property {[string[], boolean]} delete
 * @property {[{contact?: string, replyTo?: string, text: string, files: DraftFile[], folders: DraftFolder[]}, {token: string, refusal: string, limit: number}]} prepare
 * @property {[string, Outcome]} end
 * @property {[string, Outcome]} stop
 * @property {[string, {}]} try
 * @property {[string, {}]} withdraw
 * @property {[string, {}]} accept
 * @property {[{id: string, name: string}, {}]} name
 * @property {[string, {}]} block
 * @property {[number, {}]} dismiss
 */

const LOST = lostLink('holdmail inbox');
const USED_UP = 'This link is used up, too old, or from before a restart. For a new link, press Enter where holdmail inbox runs, or run it again.';
const OTHER_IDENTITY = 'The new link belongs to another identity.';
const OTHER_VERSION = 'The new link belongs to another version of holdmail.';
const NO_ROWS = { search: '', onlyNew: false, count: 0, open: '', withIDs: false, isVisible: false };

/** The command has certainly not carried out the call. */
class Refusal extends Error {}

/** @type {Promise<{secret: string | null, obstacle?: string}>} While the link has an obstacle, the page makes no call. */
let link = session().then((secret) => ({ secret }), () => ({ secret: null }));
/** @type {Set<() => void>} Each ends the wait for a response. */
const openCalls = new Set();

/**
 * Uses the link in the address bar for all further calls, unless it leads to another identity or version.
 * @param {State} known the last state that the page has shown
 * @returns {Promise<void>} fails if the link does not work
 */
async function changeSession(known) {
  const before = link;
  const checked = session().catch(() => { throw new Error(LOST); }).then(async (secret) => {
    /** @type {Partial<State>} */
    const found = await (await post(secret, 'state', NO_ROWS)).json();
    if (found.command?.run !== known.command.run) openCalls.forEach((end) => end()); // a broken tunnel may never end them
    if (found.command?.version !== known.command.version) return { secret, obstacle: OTHER_VERSION };
    return found.link === known.link ? { secret } : { secret, obstacle: OTHER_IDENTITY };
  });
  link = checked.catch(() => before);
  await checked;
}

async function obstacleOfLink() {
  return (await link).obstacle ?? '';
}

/**
 * Returns the response to a call, or throws an error for the owner.
 * @template {keyof Calls} Name
 * @param {Name} name
 * @param {Calls[Name][0]} argument
 * @param {AbortSignal} [signal]
 */
async function request(name, argument, signal) {
  const { secret, obstacle } = await link;
  if (obstacle) throw new Refusal(obstacle);
  return post(secret, name, argument, signal);
}

/**
 * Like request, with the secret of a session.
 * @template {keyof Calls} Name
 * @param {string | null} secret
 * @param {Name} name
 * @param {Calls[Name][0]} argument
 * @param {AbortSignal} [signal]
 */
async function post(secret, name, argument, signal) {
  /** @type {Response} */
  const response = await new Promise((resolve, reject) => {
    const end = () => reject(new Error(LOST));
    openCalls.add(end);
    fetch(name, { method: 'POST', headers: { Authorization: `Bearer ${secret}` }, body: JSON.stringify(argument), signal })
      .then(resolve, end).finally(() => openCalls.delete(end));
  });
  if (response.ok) return response;
  throw errorOf(response.status, await response.text());
}

/**
 * @param {number} status
 * @param {string} text
 */
function errorOf(status, text) {
  return status < 500 ? new Refusal(status === 401 ? USED_UP : text) : new Error(text);
}

/**
 * Carries the files of a prepared draft to the command, which then sends the message. Unlike fetch, it can report its progress.
 * @param {string} token
 * @param {Blob} files one after the other
 * @param {AbortSignal} signal
 * @param {(fraction: number) => void} onProgress
 * @returns {Promise<Outcome>}
 */
async function submit(token, files, signal, onProgress) {
  const { secret, obstacle } = await link;
  if (obstacle) throw new Refusal(obstacle);
  signal.throwIfAborted();
  const call = new XMLHttpRequest();
  const end = () => call.abort();
  await new Promise((resolve) => {
    call.onloadend = resolve;
    call.upload.onprogress = ({ loaded }) => onProgress(loaded / Math.max(files.size, 1));
    call.open('POST', 'submit');
    call.setRequestHeader('Authorization', `Bearer ${secret}`);
    call.setRequestHeader('Holdmail-Token', token);
    signal.addEventListener('abort', end);
    openCalls.add(end);
    call.send(files);
  }).finally(() => openCalls.delete(end));
  if (call.status === 0) throw new Error(LOST);
  if (call.status !== 200) throw errorOf(call.status, call.responseText);
  return JSON.parse(call.responseText);
}

/**
 * Like request, for a result in JSON.
 * @template {keyof Calls} Name
 * @param {Name} name
 * @param {Calls[Name][0]} argument
 * @param {AbortSignal} [signal]
 * @returns {Promise<Calls[Name][1]>}
 */
async function ask(name, argument, signal) {
  const result = await (await request(name, argument, signal)).json().catch(() => { throw new Error(LOST); });
  signal?.throwIfAborted();
  return result;
}

/** @param {unknown} error */
function reasonOf(error) {
  return error instanceof Error ? error.message : String(error);
}

/**
 * Reports whether an error may call for a new link.
 * @param {unknown} error
 */
function isOfLink(error) {
  return [LOST, USED_UP, OTHER_IDENTITY, OTHER_VERSION].includes(reasonOf(error));
}
