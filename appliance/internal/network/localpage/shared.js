'use strict';

const byID = (/** @type {string} */ id) => document.getElementById(id);

/**
 * Returns a new element. A string among its children becomes text, never markup.
 * @template {keyof HTMLElementTagNameMap} Name
 * @param {Name} name
 * @param {Partial<HTMLElementTagNameMap[Name]>} properties
 * @param {...(Node | string)} children
 * @returns {HTMLElementTagNameMap[Name]}
 */
function element(name, properties, ...children) {
  const made = Object.assign(document.createElement(name), properties);
  made.append(...children);
  return made;
}

/**
 * @param {number} n
 * @param {string} one
 */
function count(n, one, many = `${one}s`) {
  return `${n.toLocaleString('en')} ${n === 1 ? one : many}`;
}

/** @param {number} bytes */
function size(bytes) {
  const units = ['bytes', 'KiB', 'MiB', 'GiB', 'TiB'];
  const power = Math.min(Math.floor(Math.log2(Math.max(bytes, 1)) / 10), units.length - 1);
  const value = bytes / 1024 ** power;
  return `${value.toFixed(power > 0 && value < 10 ? 1 : 0)} ${units[power]}`;
}

/** @param {number} milliseconds */
function age(milliseconds) {
  const minutes = Math.floor(milliseconds / 60_000);
  if (minutes < 1) return 'less than a minute';
  if (minutes < 60) return count(minutes, 'minute');
  if (minutes < 48 * 60) return count(Math.floor(minutes / 60), 'hour');
  return count(Math.floor(minutes / 60 / 24), 'day');
}

/**
 * Returns the answer of the server, or null if it does not accept the secret.
 * @param {string} method
 * @param {string} path
 * @param {string} secret
 */
async function call(method, path, secret) {
  const response = await fetch(path, { method, headers: { Authorization: `Bearer ${secret}` }, signal: AbortSignal.timeout(60_000) });
  if (response.status === 401) return null;
  if (!response.ok) throw new Error(`the server answered ${response.status}`);
  return response.json();
}

/**
 * Returns what a page says when its server is silent. The page cannot tell a restart from a broken tunnel.
 * @param {string} command prints a new link
 */
function lostLink(command) {
  return `This page has lost its connection. Its link ends with a restart: run ${command} for a new one. If you use ssh, check that it is still connected.`;
}

/** @type {string | null} */
let startedSession = null;

// session returns the secret of the session. It exchanges the secret of the link, which also leaves the
// address bar, so that it is not in a bookmark.
async function session() {
  const link = location.hash.slice(1);
  if (link) {
    history.replaceState(null, '', location.pathname);
    const answer = await call('POST', 'session', link);
    if (answer) startedSession = answer.session;
  }
  try {
    if (link && startedSession) sessionStorage.setItem('session', startedSession);
    return startedSession ?? sessionStorage.getItem('session');
  } catch {
    return startedSession; // the browser blocks site data, so a reload ends the session
  }
}

/**
 * Waits for a time, and then for as long as nobody sees the page.
 * @param {number} milliseconds
 */
async function pause(milliseconds) {
  await new Promise((resolve) => { setTimeout(resolve, milliseconds); });
  while (document.hidden) {
    await new Promise((resolve) => { document.addEventListener('visibilitychange', resolve, { once: true }); });
  }
}

onhashchange = () => location.reload(); // a new link in a tab that is open; a page may replace the handler
