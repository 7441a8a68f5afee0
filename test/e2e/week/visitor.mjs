// Usage: visitor.mjs browse|check CA HOST... Both print JSON.
// `browse` loads a page and uploads a file until stdin ends. `check` downloads the files that stdin names.
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { request } from 'node:https';
import { json, text } from 'node:stream/consumers';
import { setTimeout as pace } from 'node:timers/promises';

const [mode, caFile, ...hosts] = process.argv.slice(2);
const ca = readFileSync(caFile);
const failures = [];
let turn = 0;

async function ask(path, body) {
  const host = hosts[turn++ % hosts.length];
  const options = { host, path, ca, servername: 'shop.test', headers: { host: 'shop.test' } };
  try {
    const response = await new Promise((resolve, reject) =>
      request({ ...options, method: body ? 'POST' : 'GET' }, resolve)
        .on('error', reject)
        .end(body),
    );
    const answer = await text(response);
    if (response.statusCode === 200) return answer;
    throw new Error(`status ${response.statusCode}`);
  } catch (error) {
    failures.push(`${path} at ${host}, ${new Date().toISOString()}: ${error.message}`);
  }
}

const files = [];
const unacknowledged = [];
if (mode === 'browse') {
  process.stdin.resume();
  while (!process.stdin.readableEnded) {
    const name = randomUUID();
    for (let i = 0; i < 3; i++) await ask('/page');
    if (await ask(`/upload/${name}`, name)) files.push(name);
    else unacknowledged.push(name);
    await pace(200);
  }
} else {
  for (const name of await json(process.stdin))
    if ((await ask(`/media/${name}`)) === name) files.push(name);
}
console.log(JSON.stringify({ files, unacknowledged, failures }));
