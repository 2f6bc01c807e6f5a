// Makes the elements that several parts of the page use. Whatever a sender has written stays text.
/* global element */
/* exported part, setText, showItems, button, tag, stateTag, code, textOf, fullDate, shortDate, senderOf, dataURLOf */
'use strict';

/**
 * @template {HTMLElement} T
 * @param {string} id
 * @param {new () => T} type
 */
function part(id, type) {
  const found = document.getElementById(id);
  if (!(found instanceof type)) throw new Error(`the page lacks the element ${id}`);
  return found;
}

/**
 * Changes a text only if it differs, because a screen reader announces each assignment.
 * @param {HTMLElement} target
 * @param {string} text
 */
function setText(target, text) {
  if (target.textContent !== text) target.textContent = text;
}

/** @type {WeakMap<Element, string>} The item, in JSON, that an element shows. */
const shownItems = new WeakMap();

/**
 * Gives parent one child for each item. It keeps the children of unchanged items, with their focus and selected text.
 * @template Item
 * @param {HTMLElement} parent
 * @param {Item[]} items
 * @param {(item: Item) => HTMLElement} make
 */
function showItems(parent, items, make) {
  const focused = document.activeElement;
  const unused = new Map([...parent.children].map((child) => [shownItems.get(child), child]));
  const children = new Set(items.map((item) => {
    const json = JSON.stringify(item);
    const child = unused.get(json) ?? make(item);
    unused.delete(json);
    shownItems.set(child, json);
    return child;
  }));
  for (const child of [...parent.children]) {
    if (!children.has(child)) child.remove();
  }
  let next = parent.firstElementChild;
  for (const child of children) {
    if (child === next) next = next.nextElementSibling;
    else parent.insertBefore(child, next);
  }
  if (focused?.id && !focused.isConnected) document.getElementById(focused.id)?.focus({ preventScroll: true });
}

/**
 * @param {string} label
 * @param {() => void} onclick
 */
function button(label, onclick) {
  return element('button', { type: 'button', onclick }, label);
}

/** @param {string} text */
function tag(text, tone = '') {
  return element('span', { className: `tag ${tone}` }, text);
}

/** @param {string} state of the owner's message */
function stateTag(state) {
  if (state === 'sent') return tag(state, 'good');
  return tag(state, ['sending', 'waiting', 'expired', 'cancelled'].includes(state) ? '' : 'bad');
}

/** @param {string} text */
function code(text) {
  return element('code', { translate: false }, text);
}

/** @param {string} text */
function textOf(text) {
  return element('div', { className: 'text', translate: false }, text);
}

const dateFormats = {
  today: new Intl.DateTimeFormat(undefined, { timeStyle: 'short' }),
  day: new Intl.DateTimeFormat(undefined, { dateStyle: 'medium' }),
  full: new Intl.DateTimeFormat(undefined, { dateStyle: 'medium', timeStyle: 'short' }),
};

/** @param {string} time */
function fullDate(time) {
  return dateFormats.full.format(new Date(time));
}

/** @param {string} time */
function shortDate(time) {
  const date = new Date(time);
  return dateFormats[date.toDateString() === new Date().toDateString() ? 'today' : 'day'].format(date);
}

/**
 * Returns the name of a sender with its proof. The proof comes first if a stranger has chosen the name.
 * @param {Row} row
 */
function senderOf({ sender, name, state = '' }) {
  const named = (/** @type {string} */ text) => element('bdi', { className: 'name', translate: false }, text);
  switch (sender) {
    case 'contact': return [named(name), tag('proved', 'good')];
    case 'earlier': return [named(name), tag('earlier address')];
    case 'former': return [tag('former address', 'bad'), named(name)];
    case 'stranger': return [tag('proved stranger'), named(name)];
    case 'unproved': return [tag('not proved'), named(name ? `“${name}”` : 'Anonymous')];
    case 'unopened': return [tag('does not open', 'bad')];
    case 'lookingUp': return [tag('looking up its key…')];
    case 'self': return [stateTag(state), named(`You to ${name}`)];
  }
}

/**
 * @param {Blob} content
 * @param {string} type
 * @returns {Promise<string>}
 */
function dataURLOf(content, type) {
  return new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve(String(reader.result));
    reader.onerror = () => reject(reader.error);
    reader.readAsDataURL(new Blob([content], { type }));
  });
}
