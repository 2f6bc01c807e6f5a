// Shows the list of messages, with its search and its selection.
/* global element, count, part, setText, showItems, tag, shortDate, senderOf, refresh, openMessage, deleteChoice, pointedRow, keepSteady,
  releaseRows */
/* exported listQuery, startList, needsIDs, showList, markCurrent, focusRow */
'use strict';

const listUI = {
  search: part('search', HTMLInputElement),
  all: part('all', HTMLInputElement),
  summary: part('summary', HTMLElement),
  onlyNew: part('only-new', HTMLButtonElement),
  delete: part('delete-selected', HTMLButtonElement),
  progress: part('progress', HTMLProgressElement),
  scroll: part('scroll', HTMLElement),
  rows: part('rows', HTMLElement),
  more: part('more', HTMLButtonElement),
};

const FIRST_ROWS = 50;
const listQuery = { search: '', onlyNew: false, count: FIRST_ROWS };

/** @type {Set<string>} The ids of the selected matches, loaded or not. Mail that comes later is not among them. */
let selected = new Set();
/** The owner has chosen "Select all", and the command has not yet named all matches. */
let wantsAll = false;
/** @type {Pick<State, 'rows' | 'matches'>} */
let listed = { rows: [], matches: 0 };

function startList() {
  listUI.search.addEventListener('input', () => changeQuery({ search: listUI.search.value.trim() }));
  listUI.onlyNew.addEventListener('click', () => changeQuery({ onlyNew: !listQuery.onlyNew }));
  listUI.more.addEventListener('click', () => {
    listUI.rows.lastElementChild?.querySelector('button')?.focus();
    changeQuery({ count: 2 * listQuery.count });
  });
  listUI.all.addEventListener('change', () => {
    wantsAll = listUI.all.checked;
    selected.clear();
    showSelection();
    refresh();
  });
  listUI.rows.addEventListener('change', ({ target }) => {
    if (!(target instanceof HTMLInputElement)) return;
    if (target.checked) selected.add(target.value);
    else selected.delete(target.value);
    wantsAll = false;
    showSelection();
  });
  listUI.rows.addEventListener('keydown', moveFocus);
  listUI.delete.addEventListener('click', async () => {
    if (await deleteChoice({ ids: [...selected], with: '' })) listUI.all.focus();
  });
}

/** @param {Partial<typeof listQuery>} change */
function changeQuery(change) {
  Object.assign(listQuery, { count: FIRST_ROWS }, change);
  if (!change.count) {
    wantsAll = false;
    releaseRows();
    listUI.scroll.scrollTop = 0;
  }
  listUI.onlyNew.ariaPressed = String(listQuery.onlyNew);
  setText(listUI.summary, busyText());
  refresh();
}

function busyText() {
  return listQuery.search ? 'Searching…' : 'Loading…';
}

/** @param {State} state */
function showList(state) {
  if (state.left === 0) { // a message that has left the list is no longer selected
    selected = new Set(state.ids.filter((id) => wantsAll || selected.has(id)));
    wantsAll = false;
  }
  listed = { rows: [...state.rows, ...pushedOut(state)], matches: state.matches };
  const dated = listed.rows.map((row) => ({ row, date: shortDate(row.arrived) }));
  keepSteady(() => showItems(listUI.rows, dated, ({ row, date }) => rowOf(row, date)));
  showSelection();
  setText(listUI.summary, summaryOf(state));
  setText(listUI.onlyNew, count(state.unread, 'new', 'new'));
  listUI.onlyNew.hidden = state.unread === 0 && !listQuery.onlyNew;
  listUI.more.hidden = state.matches <= listQuery.count;
  listUI.progress.hidden = !listQuery.search || state.left === 0;
  listUI.progress.value = 1 - state.left / Math.max(1, state.total);
}

/**
 * Returns the rows down to the one under the pointer, if new mail has pushed them beyond the end of the list.
 * @param {State} state
 */
function pushedOut({ rows, matches }) {
  const end = listed.rows.findIndex(({ id }) => id === rows.at(-1)?.id);
  const pointed = pointedRow();
  return end < 0 || matches <= rows.length ? [] : listed.rows.slice(end + 1, listed.rows.findIndex(({ id }) => id === pointed) + 1);
}

/** @param {State} state */
function summaryOf({ left, matches, hint }) {
  if (hint) return hint;
  if (left > 0) return busyText();
  return listQuery.search ? count(matches, 'match', 'matches') : count(matches, 'message');
}

/**
 * @param {Row} row
 * @param {string} date
 */
function rowOf(row, date) {
  const opener = element('button', { type: 'button', id: `row-${row.id}`, onclick: () => openMessage(row) },
    element('span', { className: 'line' }, element('span', { className: 'line sender grow' }, ...senderOf(row)), element('time', { className: 'quiet' }, date)),
    element('span', { className: 'line' },
      element('span', { className: 'start grow', dir: 'auto', translate: false }, row.start),
      row.files > 0 ? tag(count(row.files, 'file')) : '',
      row.unread ? tag('new', 'new') : ''));
  const box = element('input', { type: 'checkbox', id: `select-${row.id}`, value: row.id, ariaLabel: 'Select' });
  box.setAttribute('aria-labelledby', `${box.id} ${opener.id}`);
  return element('li', { className: row.unread ? 'unread' : '' }, element('label', {}, box), opener);
}

/** Reports whether the list needs the ids of all matches. */
function needsIDs() {
  return wantsAll || selected.size > 0;
}

function showSelection() {
  for (const box of listUI.rows.querySelectorAll('input')) box.checked = wantsAll || selected.has(box.value);
  listUI.all.checked = wantsAll || (selected.size > 0 && selected.size === listed.matches);
  listUI.all.indeterminate = selected.size > 0 && !listUI.all.checked;
  listUI.delete.hidden = selected.size === 0;
  setText(listUI.delete, `Delete ${selected.size.toLocaleString('en')}`);
}

/** @param {string} id of the open message, or '' */
function markCurrent(id) {
  for (const opener of listUI.rows.querySelectorAll('button')) opener.ariaCurrent = opener.id === `row-${id}` ? 'true' : null;
}

/**
 * Moves the focus to the row of a message, or to its neighbour if the message is about to leave the list.
 * @param {string} id
 */
function focusRow(id, isLeaving = false) {
  const own = document.getElementById(`row-${id}`)?.parentElement;
  const row = isLeaving ? own?.nextElementSibling ?? own?.previousElementSibling : own;
  (row?.querySelector('button') ?? listUI.search).focus();
}

/** @param {KeyboardEvent} event */
function moveFocus(event) {
  if (!(event.target instanceof HTMLElement) || !['ArrowDown', 'ArrowUp'].includes(event.key)) return;
  event.preventDefault();
  const row = event.target.closest('li');
  const next = event.key === 'ArrowDown' ? row?.nextElementSibling : row?.previousElementSibling;
  const box = event.target.matches('input') ? next?.querySelector('input') : null;
  (box ?? next?.querySelector('button'))?.focus();
}
