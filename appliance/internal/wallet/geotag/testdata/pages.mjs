// Passes the files on standard input through the scripts of the pages, which are in the folder that the argument names.
import { readdirSync, readFileSync } from 'node:fs';
import { json } from 'node:stream/consumers';
import { runInThisContext } from 'node:vm';

const folder = `${process.argv[2]}/geotag`;
const scripts = readdirSync(folder).map((name) => readFileSync(`${folder}/${name}`, 'utf8'));
const { scanForPositions, applyPatches } = runInThisContext(`${scripts.join('')}; ({ scanForPositions, applyPatches })`);

const results = [];
for (const { name, content } of await json(process.stdin)) {
  const file = new Uint8Array(Buffer.from(content, 'base64'));
  const { patches, isUnclean } = await scanForPositions({ name, size: file.length }, async (start, end) => file.subarray(start, end));
  applyPatches(patches, file, 0);
  results.push({ content: Buffer.from(file).toString('base64'), isUnclean });
}
process.stdout.write(JSON.stringify(results));
