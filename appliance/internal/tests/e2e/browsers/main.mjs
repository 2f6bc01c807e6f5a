// Drives one tab of a browser:
//
//   node main.mjs PATH-OF-CHROMIUM-OR-FIREFOX [PREFERENCE-TO-TURN-ON...]
//
// Each line of standard input is a list with the name of a task and its arguments. It gets one line of standard
// output, with {"value"} or {"error"}. The browser closes at the end of the input. It saves downloads in $DOWNLOADS.
// Firefox connects through the proxy at $SOCKS, if that is set. With $MEASURING, the page keeps no record of its requests.

import { createInterface } from 'node:readline';
import axe from 'axe-core';
import puppeteer from 'puppeteer-core';

const [executablePath, ...preferences] = process.argv.slice(2);
const isFirefox = executablePath.includes('firefox');
const timeout = 180_000;
const maxClicks = 20;
const [socksHost, socksPort] = process.env.SOCKS?.split(':') ?? [];
const browser = await puppeteer.launch({
  executablePath,
  browser: isFirefox ? 'firefox' : 'chrome',
  acceptInsecureCerts: true,
  networkEnabled: !process.env.MEASURING,
  timeout,
  pipe: !isFirefox,
  downloadBehavior: isFirefox ? undefined : { policy: 'allow', downloadPath: process.env.DOWNLOADS },
  args: isFirefox ? [] : [
    '--disable-gpu', '--disable-component-update', '--no-proxy-server', '--host-resolver-rules=MAP mail.test 127.0.0.1',
    ...process.getuid?.() === 0 ? ['--no-sandbox'] : [],
  ],
  extraPrefsFirefox: {
    'network.dns.localDomains': 'mail.test', 'network.proxy.type': 0, 'network.manage-offline-status': false,
    'browser.download.folderList': 2, 'browser.download.dir': process.env.DOWNLOADS, 'browser.download.alwaysOpenPanel': false,
    ...socksHost && {
      'network.proxy.type': 1, 'network.proxy.socks': socksHost, 'network.proxy.socks_port': Number(socksPort),
      'network.proxy.socks5_remote_dns': true, 'network.dns.blockDotOnion': false,
    },
    ...Object.fromEntries(preferences.map((name) => [name, true])),
  },
});
let page = await browser.newPage();

/** @type {string[]} */
const exceptions = [];
let clicks = 0;

/**
 * Runs in the page, and keeps a click from it unless all of the click hits the target.
 * @param {Element} target
 * @param {number} minute the time of the mouse's events until the next call. Two clicks are thus never a double tap.
 */
function guardClick(target, minute) {
  const time = { value: minute * 60_000, configurable: true };
  Object.defineProperty(globalThis.MouseEvent.prototype, 'timeStamp', time);
  const ended = new AbortController();
  let hasMissed = false;
  for (const type of ['pointerdown', 'mousedown', 'pointerup', 'mouseup', 'click']) {
    target.ownerDocument.addEventListener(type, (event) => {
      Object.defineProperty(event, 'timeStamp', time); // the page may keep the event
      hasMissed ||= !event.composedPath().includes(target);
      if (hasMissed) {
        event.preventDefault();
        event.stopImmediatePropagation();
      } else if (type === 'click') {
        ended.abort(); // the target may click another element
      }
    }, { capture: true, signal: ended.signal });
  }
  return {
    end() {
      ended.abort();
      return !hasMissed;
    },
  };
}

/** @type {Record<string, (...args: string[]) => Promise<unknown>>} */
const tasks = {
  // open replaces the tab, because a page with a draft asks before it is left.
  async open(url) {
    await page.close();
    page = await browser.newPage();
    page.setDefaultTimeout(timeout);
    page.on('pageerror', (error) => exceptions.push(String(error)));
    page.on('dialog', (dialog) => dialog.type() === 'confirm' && dialog.accept());
    await page.goto(url);
  },
  // click aims again if the page has moved or replaced the element, because the mouse knows only a point.
  async click(selector) {
    for (let i = 0; i < maxClicks; i++) {
      const target = await page.$(selector);
      if (!target) throw new Error('no such element');
      const guard = await target.evaluateHandle(guardClick, ++clicks);
      const hasClicked = await target.click().then(() => true, async (error) => {
        const isHidden = await target.evaluate((element) => element.isConnected && !element.checkVisibility());
        if (isHidden || i === maxClicks - 1) throw error;
        return false;
      });
      const hasHit = await guard.evaluate(({ end }) => end());
      await Promise.all([target.dispose(), guard.dispose()]);
      if (hasClicked && hasHit) return;
    }
    throw new Error('each click has hit another element');
  },
  // clickAgain makes a double tap of the last click, whatever is under the mouse by now.
  async clickAgain() {
    await page.mouse.down();
    await page.mouse.up();
  },
  type: (text) => page.keyboard.type(text),
  press: (key) => page.keyboard.press(/** @type {import('puppeteer-core').KeyInput} */ (key)),
  choose: async (...paths) => (await page.waitForSelector('input[type=file]'))?.uploadFile(...paths),
  evaluate: async (expression) => String(await page.evaluate(expression)),
  exceptions: async () => exceptions.filter((text) => !text.includes('Content-Security-Policy')).join('\n'), // Firefox adds blocked scripts
  screenshot: (path) => page.screenshot({ path, fullPage: true }),

  // audit returns the rules of accessibility that the page breaks.
  async audit() {
    await page.evaluate(axe.source);
    return page.evaluate('axe.run().then((r) => r.violations.map((v) => `${v.id}: ${v.nodes.map((n) => n.html)}`).join())');
  },

  // The remaining tasks need Chromium, except resize without a scheme.
  throttle: (bytesPerSecond) => page.emulateNetworkConditions({ upload: Number(bytesPerSecond), download: -1, latency: 0 }),
  // drop drops files and folders on the page, as a file manager does.
  async drop(...files) {
    const session = await page.createCDPSession();
    for (const type of /** @type {const} */ (['dragEnter', 'dragOver', 'drop'])) {
      await session.send('Input.dispatchDragEvent', { type, x: 20, y: 20, data: { items: [], files, dragOperationsMask: 1 } });
    }
    await session.detach();
  },
  // renderer returns the id of the page's process, which only a trace names.
  async renderer() {
    await page.tracing.start({ categories: ['blink.user_timing'] });
    await page.evaluate('performance.mark("here"); 0');
    const { traceEvents } = JSON.parse(new TextDecoder().decode(await page.tracing.stop()));
    return String(traceEvents.find((/** @type {{name: string}} */ event) => event.name === 'here').pid);
  },
  async resize(width, scheme) {
    await page.setViewport({ width: Number(width), height: 664, deviceScaleFactor: 1.5 });
    if (scheme) await page.emulateMediaFeatures([{ name: 'prefers-color-scheme', value: scheme }]);
  },
};

for await (const line of createInterface({ input: process.stdin })) {
  const [name, ...args] = JSON.parse(line);
  const answer = await tasks[name](...args).then((value) => ({ value: typeof value === 'string' ? value : '' }), (error) => ({ error: String(error) }));
  process.stdout.write(`${JSON.stringify(answer)}\n`);
}
await browser.close();
