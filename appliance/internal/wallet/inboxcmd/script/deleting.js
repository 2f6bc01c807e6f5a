// Asks before it deletes, and deletes only what the question has counted.
/* global count, pause, part, setText, ask, refresh, showFailure */
/* exported deleteChoice */
'use strict';

const deletingUI = { status: part('deleting', HTMLElement) };

const MAX_NAMED_STRANGERS = 10; // a browser cuts a long question

/**
 * Asks once, and reports whether the messages are deleted.
 * @param {Calls['count'][0]} choice
 */
async function deleteChoice(choice) {
  if (deletingUI.status.textContent) return false;
  try {
    setText(deletingUI.status, 'Counting…');
    let tally = await ask('count', choice);
    while (!tally.isComplete) tally = await pause(50).then(() => ask('count', choice));
    if (tally.ids.length === 0) {
      alert(`Nothing is deleted. ${waitingText(tally)}`);
      return false;
    }
    if (!confirm(questionOf(tally))) return false;
    setText(deletingUI.status, 'Deleting…'); // it may wait for a read
    return await ask('delete', tally.ids);
  } catch (error) {
    showFailure(error);
    return false;
  } finally {
    setText(deletingUI.status, '');
    refresh();
  }
}

/**
 * Names all contacts, and the strangers with the most messages.
 * @param {Tally} tally
 */
function questionOf(tally) {
  const shares = [...tally.shares].sort((a, b) => b.messages - a.messages);
  const strangers = shares.filter(({ sender }) => sender === 'stranger' || sender === 'unproved');
  const unnamed = strangers.splice(MAX_NAMED_STRANGERS);
  const lines = [...shares.filter(({ sender }) => sender !== 'stranger' && sender !== 'unproved'), ...strangers]
    .map((share) => `${share.messages.toLocaleString('en')} from ${originOf(share)}`);
  if (unnamed.length > 0) lines.push(`${unnamed.reduce((sum, { messages }) => sum + messages, 0)} from ${count(unnamed.length, 'other stranger')}`);
  const what = count(tally.ids.length, 'message and its files', 'messages and their files');
  return [`Delete ${what}? This cannot be undone.`, lines.join('\n'), waitingText(tally)].filter(Boolean).join('\n\n');
}

/**
 * Like senderOf, in words. The proof comes first if a stranger has chosen the name.
 * @param {Share} share
 */
function originOf({ sender, name }) {
  switch (sender) {
    case 'contact': return name;
    case 'earlier': return `an earlier address of ${name}`;
    case 'former': return `a former address of ${name}`;
    case 'stranger': return `the proved stranger ${name}`;
    case 'unproved': return name ? `somebody who is not proved, named “${name}”` : 'anonymous senders';
    case 'unopened': return 'unknown senders, whose mail does not open';
    case 'lookingUp': return 'unknown senders, whose keys are being looked up';
    case 'self': return `you to ${name}`;
  }
}

/** @param {Tally} tally */
function waitingText({ waiting }) {
  return waiting > 0 ? `${count(waiting, 'message of yours stays, because it waits', 'messages of yours stay, because they wait')} in the outbox.` : '';
}
