// Calls holdmail inbox. The Go types with the same names explain the members, and a test compares them.
/* global session */
/* exported ask, request, reasonOf */
'use strict';

/**
 * @typedef {'contact' | 'earlier' | 'former' | 'stranger' | 'unproved' | 'unopened' | 'lookingUp' | 'self'} Sender
 * @typedef {{id: string, number: number, unread: boolean, arrived: string, sender: Sender, name: string, start: string,
 *   isCut: boolean, files: number, state?: string}} Row
 * @typedef {{name: string, saveAs: string, bytes: number, picture: string, unshown: string, problem: string}} Attachment
 * @typedef {{row: Row, from: string, claim: string, written?: string, error: string, text: string, files: Attachment[]}} Message
 * @typedef {{id: string, to: string, written: string, state: string, isOpen: boolean, remark: string, text: string,
 *   notes: string[]}} OwnMessage
 * @typedef {{turns: {received?: Row, own?: OwnMessage}[], unreadBefore: string[], hasAllUnread: boolean, isComplete: boolean,
 *   hasEarlier: boolean, doubtful: number, problem: string}} Conversation
 * @typedef {{id: string, text: string, isCut: boolean}} TurnText
 * @typedef {{id: number, text: string, isWarning: boolean, time: string}} Notice
 * @typedef {{rows: Row[], matches: number, left: number, total: number, unread: number, open: Row | null, openGone: boolean,
 *   contacts: {name: string, did: string}[], version: number, problem: string,
 *   fetch: {pending: number, bytes: number, succeeded?: string, failed: boolean}, notices: Notice[], offline: boolean, link: string,
 *   maxDraftBytes: number, contactFlags: string}} State
 *
 * @typedef {object} Calls The argument and the result of each call.
 * @property {[{search: string, onlyNew: boolean, count: number, open: string}, State]} state
 * @property {[{}, {}]} fetch
 * @property {[string, Message]} message
 * @property {[string, OwnMessage]} copy
 * @property {[{id: string, index: number}, never]} file
 * @property {[{id: string, indexes: number[]}, never]} zip
 * @property {[{with: string, count: number, open: string, backTo: string}, Conversation]} conversation
 * @property {[string[], TurnText[]]} texts
 * @property {[string[], boolean]} mark
 * @property {[string[], boolean]} delete
 * @property {[{token: string, contact?: string, replyTo?: string, text: string, files: {name: string, content: string}[]},
 *   {state: 'sent' | 'waiting' | 'not sent', reason: string}]} send
 * @property {[{id: string, to: string}, {}]} cancel
 * @property {[{id: string, name: string}, {}]} name
 * @property {[number, {}]} dismiss
 */

const LOST = 'holdmail inbox does not respond. Look at its terminal: if it has ended, run it again, and open its new link.';
const sessionSecret = session();

/**
 * Returns the response to a call, or throws an error for the owner.
 * @template {keyof Calls} Name
 * @param {Name} name
 * @param {Calls[Name][0]} argument
 * @param {AbortSignal} [signal]
 */
async function request(name, argument, signal) {
  let response;
  try {
    const headers = { Authorization: `Bearer ${await sessionSecret}` };
    response = await fetch(name, { method: 'POST', headers, body: JSON.stringify(argument), signal });
  } catch {
    throw new Error(LOST);
  }
  if (response.status === 401) throw new Error('This link is used up or too old. For a new one, press Enter where holdmail inbox runs, or run it again.');
  if (!response.ok) throw new Error(await response.text());
  return response;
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
