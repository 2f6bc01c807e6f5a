// A gateway that treats requests below /didcomm as Archon's does (services/drawbridge of archetech/archon, 2026).
// It reads a body whole and inflates it, and hands it to Node's fetch with all headers except the host and the length.
//
//   node gateway.mjs PORT URL-OF-THE-RELAY

import { createServer } from 'node:http';
import { gunzipSync } from 'node:zlib';

const [port, relay] = process.argv.slice(2);

async function passOn(request) {
  const received = Buffer.concat(await request.toArray());
  const { host, 'content-length': length, ...headers } = request.headers;
  const body = headers['content-encoding'] === 'gzip' ? gunzipSync(received) : received;
  const path = request.url.slice('/didcomm'.length) || '/';
  const answer = await fetch(relay + path, { method: request.method, headers, body: body.length ? body : undefined, redirect: 'manual' });
  const kept = [...answer.headers].filter(([name]) => !['connection', 'content-length', 'transfer-encoding'].includes(name));
  return [answer.status, Object.fromEntries(kept), Buffer.from(await answer.arrayBuffer())];
}

function failure(error) {
  console.error(error);
  return [502, { 'content-type': 'application/json' }, '{"error":"upstream error"}'];
}

createServer(async (request, response) => {
  const [status, headers, body] = request.url.startsWith('/didcomm') ? await passOn(request).catch(failure) : [404, {}, ''];
  response.writeHead(status, headers).end(body);
}).listen(port);
