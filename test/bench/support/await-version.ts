/** Usage: await-version TEXT URL... Prints a line when it starts polling, and exits once all answer with TEXT. */
import { get } from 'node:http';
import { text } from 'node:stream/consumers';
import { timeUntil } from './swarm.ts';

const [wanted, ...urls] = process.argv.slice(2);

function body(url: string): Promise<string> {
  return new Promise<string>((resolve, reject) => {
    const options = { agent: false, signal: AbortSignal.timeout(250) };
    get(url, options, (response) => resolve(text(response))).on('error', reject);
  }).catch(() => '');
}

console.log('polling');
for (const url of urls) {
  const isServed = async () => (await body(url)) === wanted;
  await timeUntil(`${url} serves ${wanted}`, isServed, { pollMs: 40, deadlineMs: 600_000 });
}
