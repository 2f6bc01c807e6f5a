// Hands a draft to the command, and never repeats it without the owner's consent.
/* global readRange, readableFile, UnreadableFile, positionsChecked, mayGoUnclean, fileToSend, Refusal, ask, submit, reasonOf, refresh,
  attachmentsOf, keptDrafts, changeDraft, showDraft, warnOfDraft */
/* exported sendDraft, clearUpDoubts, followOutbox */
'use strict';

/**
 * @typedef {object} Attempt
 * @property {string} token
 * @property {string} content stands for the text and the files
 * @property {Promise<Outcome>} [outcome] is set once the page has asked for it, unless that has failed
 * @property {boolean} [hasGone] is true once the page knows that it has gone out
 *
 * @typedef {object} Transfer The files of a draft on their way to the command.
 * @property {number} fraction
 * @property {AbortController} stop
 */

const REPEAT = 'An earlier attempt may have gone out, so this message may arrive twice. Send it anyway?';
const REPEAT_CHANGED = 'An earlier version of this draft has gone out. Send this one too?';
const SENT = 'Sent. The recipient\'s relay has your message.';
const UNDER_WAY = 'Under way. The upload goes on while holdmail inbox runs.';
const WAITS = 'Not sent yet. Your message waits in the outbox.';
const SLOW_MILLISECONDS = 5000; // after which a text gets a button to stop it

/**
 * @param {Draft} draft
 * @param {Recipient} recipient
 */
async function sendDraft(draft, recipient) {
  const transfer = { fraction: 0, stop: new AbortController() };
  const { signal } = transfer.stop;
  const { folders } = draft; // if one of them is refused meanwhile, the message must not go without it
  changeDraft(draft, 'sending', 'Sending…');
  try {
    if (await isDue(draft)) {
      const offerStop = () => changeDraft(draft, 'sending', 'Sending…', { transfer });
      const slow = setTimeout(offerStop, attachmentsOf(draft).length > 0 ? 0 : SLOW_MILLISECONDS);
      await makeAttempt(draft, folders, recipient, transfer).finally(() => clearTimeout(slow));
    }
  } catch (error) {
    const reason = error instanceof UnreadableFile ? unreadableText(error.file) : reasonOf(error);
    if (signal.aborted) changeDraft(draft, 'editing', 'Stopped. Nothing was sent.');
    else changeDraft(draft, 'failed', `Not sent: ${reason}`);
    warnOfDraft(draft, signal.aborted ? 'was stopped.' : `was not sent: ${reason}`);
  }
  refresh();
}

/** @param {Draft} draft */
function fingerprintOf({ text, files, folders }) {
  return JSON.stringify([text, files.map(({ id, position }) => [id, position?.isKept]), folders.map(({ id, keepsPositions }) => [id, keepsPositions])]);
}

/**
 * Reports whether a draft needs a new attempt. If an earlier one may have gone out, the command or else the owner decides.
 * @param {Draft} draft
 */
async function isDue(draft) {
  const { unconfirmed } = draft;
  if (!unconfirmed) return true;
  const outcome = await outcomeOf(unconfirmed);
  if (outcome.state === 'not sent') {
    draft.unconfirmed = undefined;
    return true;
  }
  if (takeOutcome(draft, unconfirmed, outcome)) return false;
  if (confirm(unconfirmed.hasGone ? REPEAT_CHANGED : REPEAT)) return true;
  changeDraft(draft, 'editing');
  return false;
}

/**
 * Ends an attempt at the command, which then knows its outcome for good.
 * @param {Attempt} attempt
 */
function outcomeOf(attempt, isStopped = false) {
  attempt.outcome ??= ask(isStopped ? 'stop' : 'end', attempt.token);
  attempt.outcome.catch(() => { attempt.outcome = undefined; });
  return attempt.outcome;
}

/** Asks what has become of the attempts whose response was lost. The command must have just responded. */
function clearUpDoubts() {
  for (const draft of keptDrafts()) {
    const { unconfirmed } = draft;
    if (!unconfirmed || unconfirmed.hasGone) continue;
    outcomeOf(unconfirmed).then((outcome) => {
      if (draft.unconfirmed === unconfirmed && !['sending', 'shrinking'].includes(draft.state)) takeOutcome(draft, unconfirmed, outcome);
    }, () => {}); // the next update asks again
  }
}

/**
 * Gives the draft the outcome of a new attempt. It throws only if nothing has gone out.
 * @param {Draft} draft
 * @param {DroppedFolder[]} dropped
 * @param {Recipient} recipient
 * @param {Transfer} transfer
 */
async function makeAttempt(draft, dropped, recipient, transfer) {
  const { signal } = transfer.stop;
  const [files, folders] = await Promise.all([filesToSend(draft), Promise.all(dropped.map((folder) => folder.toSend(signal)))]);
  if (!mayGoUnclean([...draft.files, ...dropped.flatMap((folder) => folder.cleanedFiles())])) {
    changeDraft(draft, 'editing');
    return;
  }
  const listings = { files: files.map(({ listing }) => listing), folders: folders.map(({ listing }) => listing) };
  const { token, refusal, limit } = await ask('prepare', { ...recipient, text: draft.text, ...listings }, signal);
  draft.token = token;
  const attempt = { token, content: fingerprintOf(draft) };
  if (refusal) {
    takeOutcome(draft, attempt, { state: 'not sent', reason: refusal, limit });
    return;
  }
  const body = new Blob([...files, ...folders].flatMap(({ contents }) => contents));
  const outcome = await submit(token, body, signal, (fraction) => {
    transfer.fraction = fraction;
    showDraft();
  }).catch((error) => {
    if (error instanceof Refusal) throw error;
    changeDraft(draft, 'sending', signal.aborted ? 'Stopping…' : 'Sending…', { transfer: undefined });
    return outcomeOf(attempt, signal.aborted).catch(() => undefined);
  });
  if (outcome?.state === 'not sent') signal.throwIfAborted();
  if (outcome && takeOutcome(draft, attempt, outcome)) {
    if (signal.aborted) changeDraft(draft, draft.state, `It was too late to stop. ${draft.outcome}`);
    return;
  }
  changeDraft(draft, 'editing', signal.aborted ? 'Stopped.' : '', { unconfirmed: attempt });
  warnOfDraft(draft, 'may not have gone out, because the response was lost. Its draft is kept.');
}

/**
 * Returns each file as the call prepare takes it, with its content.
 * @param {Draft} draft
 */
async function filesToSend({ files }) {
  await positionsChecked();
  return Promise.all(files.map(async (upload) => {
    const file = await readable(fileToSend(upload));
    return { listing: { name: file.name, bytes: file.size, modified: upload.original.lastModified }, contents: [file] };
  }));
}

/**
 * Returns what the browser can read of a file. An empty one may be a folder, which only a read shows.
 * @param {File} file
 */
async function readable(file) {
  if (file.size === 0) return new File([await readRange(file, 0, 0)], file.name);
  return readableFile(file).catch(() => { throw new UnreadableFile(file); });
}

/** @param {File} file */
function unreadableText({ name }) {
  return `${name} cannot be read. It may have been moved or changed. Remove it here, and choose again. If it is a folder, drop it here.`;
}

/**
 * Shows the outcome of an attempt, and reports whether that has left no doubt about the draft as it is now.
 * @param {Draft} draft
 * @param {Attempt} attempt
 * @param {Outcome} outcome
 */
function takeOutcome(draft, attempt, { state, reason, limit }) {
  if (state === 'unknown') return false;
  draft.limit = limit;
  attempt.hasGone = state !== 'not sent';
  draft.banner?.remove(); // the doubt is over, and the command has its own notice for a failure
  if (attempt.hasGone && attempt.content !== fingerprintOf(draft)) {
    showDraft();
    return false;
  }
  if (attempt.hasGone || draft.unconfirmed === attempt) draft.unconfirmed = undefined;
  const emptied = { text: '', files: [], folders: [], token: attempt.token };
  if (state === 'not sent') changeDraft(draft, 'refused', `Not sent: ${reason}`);
  else if (state === 'waiting') changeDraft(draft, 'queued', reason ? WAITS : UNDER_WAY, emptied);
  else changeDraft(draft, 'sent', SENT, emptied);
  return true;
}

/**
 * Shows at the button what has become of a message in the outbox. While a try is due, the outcome stays as it is.
 * @param {Draft} draft
 * @param {State} state
 * @param {boolean} isComplete a visible page has asked for the state after the outbox took the message
 */
function followOutbox(draft, { waiting, sent }, isComplete) {
  const queued = waiting.find(({ key }) => key === draft.token);
  if (sent.some(({ key }) => key === draft.token)) changeDraft(draft, 'sent', SENT);
  else if (!queued && isComplete) changeDraft(draft, 'queued', 'Your message is no longer in the outbox.');
  else if (queued?.state === 'given up') changeDraft(draft, 'failed', `Given up: ${queued.cause}`);
  else if (queued?.state === 'sending') changeDraft(draft, 'queued', UNDER_WAY);
  else if (queued?.nextTry) changeDraft(draft, 'queued', `${WAITS} Cause: ${queued.cause}`);
}
