// Hands a draft to the command, and never repeats it without the owner's consent.
/* global dataURLOf, readRange, UnreadableFile, Refusal, ask, askForCommand, reasonOf, refresh, changeDraft, warnOfDraft, isWithinLimit, limitText */
/* exported sendDraft */
'use strict';

/**
 * @typedef {object} Attempt
 * @property {string} token
 * @property {string} content stands for the text and the files
 * @property {string} run of the command, which sends the token only once
 */

const REPEAT = 'An earlier attempt may have gone out, so this message may arrive twice. Send it anyway?';

/**
 * @param {Draft} draft
 * @param {Recipient} recipient
 */
async function sendDraft(draft, recipient) {
  changeDraft(draft, 'sending', 'Sending…');
  try {
    if (!isWithinLimit(draft.text, draft.files.map(({ file }) => file))) throw new Error(`the message is too large. ${limitText()}`);
    const files = await Promise.all(draft.files.map(({ file }) => encoded(file)));
    const attempt = attemptFor(draft, (await askForCommand()).run);
    if (attempt) await submit(draft, attempt, { ...recipient, token: attempt.token, text: draft.text, files });
    else changeDraft(draft, 'editing');
  } catch (error) {
    const reason = error instanceof UnreadableFile ? unreadableText(error.file) : reasonOf(error);
    changeDraft(draft, 'failed', `Not sent: ${reason}`);
    warnOfDraft(draft, `was not sent: ${reason}`);
  }
  refresh();
}

/** @param {File} file */
async function encoded(file) {
  const url = await dataURLOf(new Blob([await readRange(file, 0, file.size)]), '');
  return { name: file.name, content: url.split(',')[1] ?? '' };
}

/** @param {File} file */
function unreadableText({ name }) {
  return `${name} cannot be read. It may be a folder, or have been moved or changed. Remove it here, and choose again.`;
}

/**
 * Returns the unconfirmed attempt if the command would recognize it. Otherwise it returns a new one, unless the owner declines.
 * @param {Draft} draft
 * @param {string} run
 * @returns {Attempt | undefined}
 */
function attemptFor({ text, files, unconfirmed }, run) {
  const content = JSON.stringify([text, ...files.map(({ id }) => id)]);
  if (unconfirmed?.content === content && unconfirmed.run === run) return unconfirmed;
  return unconfirmed && !confirm(REPEAT) ? undefined : { token: crypto.randomUUID(), content, run };
}

/**
 * Gives the draft the outcome of an attempt. It throws only if the command has refused the call.
 * @param {Draft} draft
 * @param {Attempt} attempt
 * @param {Calls['send'][0]} message
 */
async function submit(draft, attempt, message) {
  draft.token = attempt.token;
  let result;
  try {
    result = await ask('send', message);
  } catch (error) {
    if (error instanceof Refusal) throw error;
    changeDraft(draft, 'editing', '', { unconfirmed: attempt });
    warnOfDraft(draft, 'may not have gone out, because the response was lost. Its draft is kept.');
    return;
  }
  if (draft.unconfirmed === attempt) draft.unconfirmed = undefined;
  if (result.state === 'not sent') changeDraft(draft, 'refused', `Not sent: ${result.reason}`);
  else if (result.state === 'waiting') changeDraft(draft, 'editing', '', { text: '', files: [] }); // the state shows what waits
  else changeDraft(draft, 'sent', 'Sent. The recipient\'s relay has your message.', { text: '', files: [] });
}
