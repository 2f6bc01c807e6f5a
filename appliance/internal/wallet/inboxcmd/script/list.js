// Shows the list of messages, with its search and its selection.
/* global element, count, part, setText, showItems, tag, shortDate, senderOf, refresh, openMessage, deleteMessages */
/* exported listQuery, startList, showList, markCurrent, focusRow */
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

function startList() {
  listUI.search.addEventListener('input', () => changeQuery({ search: listUI.search.value.trim() }));
  listUI.onlyNew.addEventListener('click', () => changeQuery({ onlyNew: !listQuery.onlyNew }));
  listUI.more.addEventListener('click', () => {
    listUI.rows.lastElementChild?.querySelector('button')?.focus();
    changeQuery({ count: 2 * listQuery.count });
  });
  listUI.all.addEventListener('change', () => {
    for (const box of checkboxes()) box.checked = listUI.all.checked;
    showSelection();
  });
  listUI.rows.addEventListener('change', showSelection);
  listUI.rows.addEventListener('keydown', moveFocus);
  listUI.delete.addEventListener('click', async () => {
    if (await deleteMessages(selection())) listUI.all.focus();
  });
}

/** @param {Partial<typeof listQuery>} change */
function changeQuery(change) {
  Object.assign(listQuery, { count: FIRST_ROWS }, change);
  if (!change.count) listUI.scroll.scrollTop = 0;
  listUI.onlyNew.ariaPressed = String(listQuery.onlyNew);
  setText(listUI.summary, busyText());
  refresh();
}

function busyText() {
  return listQuery.search ? 'Searching…' : 'Loading…';
}

/** @param {State} state */
function showList(state) {
  const selected = new Set(selection());
  const dated = state.rows.map((row) => ({ row, date: shortDate(row.arrived) }));
  showItems(listUI.rows, dated, ({ row, date }) => rowOf(row, date, selected.has(row.id)));
  showSelection();
  setText(listUI.summary, summaryOf(state));
  setText(listUI.onlyNew, count(state.unread, 'new', 'new'));
  listUI.onlyNew.hidden = state.unread === 0 && !listQuery.onlyNew;
  listUI.more.hidden = state.matches <= listQuery.count;
  listUI.progress.hidden = !listQuery.search || state.left === 0;
  listUI.progress.value = 1 - state.left / Math.max(1, state.total);
}

/** @param {State} state */
function summaryOf({ left, matches }) {
  if (left > 0) return busyText();
  return listQuery.search ? count(matches, 'match', 'matches') : count(matches, 'message');
}

/**
 * @param {Row} row
 * @param {string} date
 * @param {boolean} checked
 */
function rowOf(row, date, checked) {
  const opener = element('button', { type: 'button', id: `row-${row.id}`, onclick: () => openMessage(row) },
    element('span', { className: 'line' }, element('span', { className: 'line sender grow' }, ...senderOf(row)), element('time', { className: 'quiet' }, date)),
    element('span', { className: 'line' },
      element('span', { className: 'start grow', dir: 'auto', translate: false }, row.start),
      row.files > 0 ? tag(count(row.files, 'file')) : '',
      row.unread ? tag('new', 'new') : ''));
  if (row.sender === 'self') return element('li', {}, opener);
  const box = element('input', { type: 'checkbox', id: `select-${row.id}`, value: row.id, checked, ariaLabel: 'Select' });
  box.setAttribute('aria-labelledby', `${box.id} ${opener.id}`);
  return element('li', { className: row.unread ? 'unread' : '' }, element('label', {}, box), opener);
}

function checkboxes() {
  return [...listUI.rows.querySelectorAll('input')];
}

/** Returns the ids of the selected messages. A message that has left the list is not selected. */
function selection() {
  return checkboxes().filter((box) => box.checked).map((box) => box.value);
}

function showSelection() {
  const selected = selection().length;
  listUI.all.checked = selected > 0 && selected === checkboxes().length;
  listUI.all.indeterminate = selected > 0 && !listUI.all.checked;
  listUI.delete.hidden = selected === 0;
  setText(listUI.delete, `Delete ${selected}`);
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
