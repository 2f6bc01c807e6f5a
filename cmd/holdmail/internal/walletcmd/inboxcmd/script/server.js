// Calls holdmail inbox. The Go types with the same names explain the members.
/* global session */
/* exported ask, request, reasonOf */
'use strict';

/**
 * @typedef {'contact' | 'earlier' | 'former' | 'stranger' | 'unproved' | 'unopened' | 'lookingUp'} Sender
 * @typedef {{id: string, number: number, unread: boolean, arrived: string, sender: Sender, name: string, start: string,
 *   isCut: boolean, files: number}} Row
 * @typedef {{name: string, saveAs: string, bytes: number, picture: string, problem: string}} Attachment
 * @typedef {{row: Row, from: string, claim: string, written?: string, error: string, text: string, files: Attachment[]}} Message
 * @typedef {{written: string, state: string, remark: string, text: string, notes: string[]}} OwnMessage
 * @typedef {{received: Row, own?: undefined} | {own: OwnMessage, received?: undefined}} Turn
 * @typedef {{turns: Turn[], hasAllUnread: boolean, isComplete: boolean, hasEarlier: boolean, doubtful: number,
 *   problem: string}} Conversation
 * @typedef {{id: number, text: string, isWarning: boolean}} Notice
 * @typedef {{rows: Row[], matches: number, left: number, total: number, unread: number, open: Row | null, openGone: boolean,
 *   contacts: {name: string, did: string}[], version: number, fetch: {pending: number, succeeded?: string, failed: boolean},
 *   notices: Notice[], offline: boolean, link: string, attachCommand: string, contactFlags: string}} State
 * @typedef {{contact: string} | {replyTo: string}} Recipient
 *
 * @typedef {object} Calls The argument and the result of each call.
 * @property {[{search: string, count: number, open: string}, State]} state
 * @property {[{}, {}]} fetch
 * @property {[string, Message]} message
 * @property {[{id: string, index: number}, never]} file
 * @property {[{with: string, count: number}, Conversation]} conversation
 * @property {[string[], boolean]} mark
 * @property {[string[], boolean]} delete
 * @property {[Recipient & {token: string, text: string}, {state: 'sent' | 'waiting' | 'not sent', reason: string}]} send
 * @property {[number, {}]} dismiss
 */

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
    throw new Error('holdmail inbox does not respond. Look at its terminal: if it has ended, run it again, and open its new link.');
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
  const result = await (await request(name, argument, signal)).json();
  signal?.throwIfAborted();
  return result;
}

/** @param {unknown} error */
function reasonOf(error) {
  return error instanceof Error ? error.message : String(error);
}
