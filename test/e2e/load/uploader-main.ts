/**
 * Uploads numbered files to the entry nodes in its arguments, without a pause. Each line of input is
 * answered with the `Uploads` since the previous one.
 */
import { request } from 'node:http';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';

export interface Uploads {
  /** The names of the acknowledged files. Each contains its name. */
  readonly stored: string[];
  readonly versions: string[];
  readonly failures: string[];
}

const INTERVAL_MS = 50;
const [host = '', ...addresses] = process.argv.slice(2);
const newBatch = () => ({
  uploads: { stored: [], versions: [], failures: [] } as Uploads,
  pending: [] as Promise<void>[],
});
let count = 0;
let current = newBatch();

async function upload({ stored, versions, failures }: Uploads): Promise<void> {
  const name = `f${++count}`;
  const target = { host: addresses[count % addresses.length], path: `/${name}` };
  const answer = await new Promise<string>((resolve, reject) => {
    request({ ...target, method: 'POST', headers: { host } }, (response) =>
      text(response).then((page) => resolve(`${response.statusCode} ${page}`), reject),
    )
      .on('error', reject)
      .end(`${name}\n`);
  }).catch(String);
  const [status, version = ''] = answer.split(' ');
  if (status !== '200') return void failures.push(`${new Date().toISOString()} ${answer}`);
  stored.push(name);
  if (!versions.includes(version)) versions.push(version);
}

setInterval(() => current.pending.push(upload(current.uploads)), INTERVAL_MS);
for await (const _ of createInterface(process.stdin)) {
  const { uploads, pending } = current;
  current = newBatch();
  await Promise.all(pending);
  console.log(JSON.stringify(uploads));
}
process.exit();
