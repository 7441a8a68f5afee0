// browser-main.ts ADDRESS URL ROOT_FILE: prints what Chromium sees when it trusts that root.
import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { launch } from '../dashboard/browser.ts';

const [address = '', url = '', root = ''] = process.argv.slice(2);
process.env['HOME'] = dirname(root);
const database = `${dirname(root)}/.pki/nssdb`;
mkdirSync(database, { recursive: true });
execFileSync('certutil', ['-d', `sql:${database}`, '-A', '-t', 'C,,', '-n', 'lab', '-i', root]);

const browser = await launch([`MAP *.test ${address}`]);
try {
  const page = await browser.newPage();
  await page.goto(url, { timeout: 0 });
  const seen = await page.evaluate(`(async () => {
    const firstMessage = (source) => new Promise((resolve) => {
      source.onopen = () => source.send?.('a'.repeat(2e5));
      source.onmessage = source.onerror = (event) => resolve(event.data ?? 'failed');
    });
    return {
      url: location.href,
      protocol: performance.getEntriesByType('navigation')[0].nextHopProtocol,
      event: await firstMessage(new EventSource('/events')),
      echoed: (await firstMessage(new WebSocket('wss://' + location.host + '/small'))).length,
      upload: await (await fetch('/upload', { method: 'POST', body: new Uint8Array(5e6) })).text(),
    };
  })()`);
  const cookies = (await browser.cookies()).map(({ name }) => name);
  console.log(JSON.stringify(Object.assign({ cookies }, seen)));
} finally {
  await browser.close();
}
