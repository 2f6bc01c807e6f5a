// Senders of webhooks. They sign with their own libraries and retry until the answer is
// a 2xx. The task comes on standard input. The output has one line for each message:
//
//   {"number", "scheme", "status", "answer", "refused", "cut"}
//
// refused counts the tries that were told to come again later. cut counts those without
// an answer, which the relay may have kept.

import { text } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';
import { schemes } from './schemes.mjs';

// The type task in helper_senders_test.go describes these fields.
const task = JSON.parse(await text(process.stdin));
const names = Object.keys(schemes);

// forms are the bodies of the senders that use other types than JSON.
const forms = {
  twilio: (number) => ({ MessageSid: `SM${number}`, From: '+14158675309', To: '+18005551212', Body: `grüße & küsse ${number}` }),
  slack: (number) => ({ command: '/weather', text: `in zürich ${number}`, trigger_id: String(number) }),
};

class Refused extends Error {}

let next = task.first;
await Promise.all(Array.from({ length: task.senders }, sendSome));

async function sendSome() {
  while (next < task.end) {
    const number = next++;
    const scheme = names[number % names.length];
    const message = await compose(number, scheme);
    console.log(JSON.stringify({ number, scheme, ...(await send(message)) }));
    await pause(task.rest);
  }
}

async function compose(number, scheme) {
  const path = task.hooks[scheme];
  const form = forms[scheme]?.(number);
  const body = form ? new URLSearchParams(form).toString() : JSON.stringify({ id: `evt_${number}`, text: 'grüße '.repeat(number % 50) });
  const headers = {
    'content-type': form ? 'application/x-www-form-urlencoded' : 'application/json',
    'test-number': String(number),
    ...(await schemes[scheme].sign({ id: `msg_${number}`, at: Math.floor(Date.now() / 1000), url: task.public + path, body })),
  };
  if (task.hold && number % task.hold === task.hold - 1) {
    headers['test-hold'] = 'yes';
  }
  return { path, headers, body };
}

// post gives up after half a minute. If a connection breaks just as it opens, Node's fetch may never settle.
function post(url, headers, body) {
  const request = new AbortController();
  let timer;
  return new Promise((resolve, reject) => {
    timer = setTimeout(() => {
      request.abort();
      reject(new Error('no answer'));
    }, 30_000);
    fetch(url, { method: 'POST', headers, body, signal: request.signal })
      .then(async (response) => ({ response, answer: await response.text() }))
      .then(resolve, reject);
  }).finally(() => clearTimeout(timer));
}

// send retries until a 2xx and returns the report.
async function send({ path, headers, body }) {
  const tries = { refused: 0, cut: 0 };
  for (;;) {
    try {
      const { response, answer } = await post(task.to + path, headers, body);
      if (response.ok) {
        return { status: response.status, answer, ...tries };
      }
      if (response.status === 502) {
        throw new Error('a proxy has lost the relay');
      }
      if (response.status !== 429 && response.status !== 503) {
        throw new Refused(`${path}: ${response.status} ${answer}`);
      }
      tries.refused++;
    } catch (err) {
      if (err instanceof Refused) {
        throw err;
      }
      tries.cut++;
    }
    await pause(50);
  }
}
