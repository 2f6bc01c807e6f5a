// A program on the home computer that handles webhooks: it checks the signature of a
// request, writes an entry into its journal, and answers. The journal survives a kill.
//
// A test can set these headers: Test-Clock is the time at which the signature is
// checked, in Unix seconds. Test-Status is the status of the answer. With Test-Hold
// the first try gets no answer. While the file JOURNAL.closed exists, each request is
// answered with 404 and is not handled, as by a program whose workflow is not published.

import { createHash } from 'node:crypto';
import { appendFileSync, existsSync, readFileSync, truncateSync } from 'node:fs';
import { createServer } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { schemeOf, schemes } from './schemes.mjs';

const { PORT, JOURNAL } = process.env;
const seen = new Set(existsSync(JOURNAL) ? entries(JOURNAL).map((entry) => entry.id) : []);

createServer(async (request, response) => {
  const body = await buffer(request);
  if (existsSync(`${JOURNAL}.closed`)) {
    appendFileSync(`${JOURNAL}.refusals`, '.');
    response.writeHead(404).end();
    return;
  }
  const entry = await judged(request, body);
  const again = seen.has(entry.id);
  seen.add(entry.id);
  appendFileSync(JOURNAL, `${JSON.stringify(entry)}\n`);
  // The work is done. If a process is killed from here on, a repeat must do no harm.
  if ('test-hold' in request.headers && !again) {
    return;
  }
  const { status, type, text } = answerTo(request, entry);
  response.writeHead(status, { 'content-type': type }).end(text);
}).listen(Number(PORT), '127.0.0.1');

// judged returns the journal entry of a request.
async function judged({ method, url, rawHeaders, headers }, body) {
  const scheme = schemeOf(headers);
  return {
    id: headers['holdmail-delivery-id'],
    repeat: headers['holdmail-repeat'] ?? '',
    waitedFrom: headers['holdmail-received-at'] ?? '',
    originalURL: headers['holdmail-original-url'] ?? '',
    number: headers['test-number'] ?? '',
    held: 'test-hold' in headers,
    method,
    url,
    headers: pairs(rawHeaders),
    size: body.length,
    sha256: createHash('sha256').update(body).digest('hex'),
    scheme: scheme ?? '',
    trusted: scheme !== undefined && (await trusted(scheme, headers, body)),
  };
}

async function trusted(scheme, headers, body) {
  const arrived = headers['holdmail-received-at'];
  const at = Number(headers['test-clock'] ?? (arrived ? Date.parse(arrived) : Date.now()) / 1000);
  try {
    return await schemes[scheme].trusts({ at, url: headers['holdmail-original-url'], headers, body });
  } catch {
    return false;
  }
}

function answerTo({ method, url, headers }, { id, scheme, trusted }) {
  const echo = new URL(url, 'http://home').searchParams.get('echostr');
  if (method === 'GET' && echo !== null) {
    return { status: 200, type: 'text/plain', text: echo };
  }
  if (scheme && !trusted) {
    return { status: 401, type: 'text/plain', text: 'who are you?' };
  }
  if (scheme === 'twilio') {
    return { status: 200, type: 'text/xml', text: `<Response><Message>${id}</Message></Response>` };
  }
  return { status: Number(headers['test-status'] ?? 200), type: 'application/json', text: JSON.stringify({ handled: id }) };
}

function pairs(flat) {
  return flat.flatMap((name, i) => (i % 2 === 0 ? [[name, flat[i + 1]]] : []));
}

// entries reads a journal. It removes a last line that a kill cut off, which the next entry would continue.
function entries(path) {
  truncateSync(path, readFileSync(path).lastIndexOf('\n') + 1);
  return readFileSync(path, 'utf8').split('\n').slice(0, -1).map((line) => JSON.parse(line));
}
