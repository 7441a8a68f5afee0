/** Requests a URL until stdin ends, then prints the start and length of the longest outage, in milliseconds. */
import { get } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';

const INTERVAL_MS = 20;
const TIMEOUT_MS = 250;
const url = process.argv[2] ?? '';

const isServed = () =>
  new Promise<boolean>((resolve) => {
    const request = get(url, { agent: false, timeout: TIMEOUT_MS }, (response) => {
      resolve(response.resume().statusCode === 200);
    });
    request.on('timeout', () => request.destroy()).on('error', () => resolve(false));
  });

while (!(await isServed())) await sleep(INTERVAL_MS);
console.log('ready');
process.stdin.resume();
let longest = { start: 0, ms: 0 };
let servedAt = Date.now();
for (let isUp = true, hasFailed = false; !isUp || !process.stdin.readableEnded; ) {
  await sleep(INTERVAL_MS);
  isUp = await isServed();
  const now = Date.now();
  if (isUp && hasFailed && now - servedAt > longest.ms)
    longest = { start: servedAt, ms: now - servedAt };
  if (isUp) servedAt = now;
  hasFailed = !isUp;
}
console.log(`outage ${longest.start} ${longest.ms}`);
