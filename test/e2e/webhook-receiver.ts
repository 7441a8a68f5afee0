import type { Notification } from '../../common/api/health/alerts.ts';
import { inUrl, type Lab, lines } from './lab.ts';

const PORT = 9099;
const LOG = '/run/notifications.log';
const SERVER = `
  const fs = require('node:fs');
  fs.writeFileSync('${LOG}', '');
  require('node:http').createServer(async (request, response) => {
    fs.appendFileSync('${LOG}', await require('node:stream/consumers').text(request) + '\\n');
    response.end();
  }).listen(${PORT});`;

export interface WebhookReceiver {
  readonly url: string;
  /** The alerts received about an object, such as `firing job-failed`. */
  alertsOf(name: string): Promise<string[]>;
}

/** Starts a receiver in the background. It ends with its host. */
export async function startWebhookReceiver(lab: Lab, host: string): Promise<WebhookReceiver> {
  const start = '"$0" -e "$1" >/dev/null 2>&1 </dev/null &';
  await lab.exec(host, 'sh', '-c', start, process.execPath, SERVER);
  return {
    url: `http://${inUrl(lab.address(host))}:${PORT}`,
    alertsOf: async (name) =>
      lines(await lab.exec(host, 'cat', LOG))
        .flatMap((line) => (JSON.parse(line) as Notification).alerts)
        .filter(({ object, kind }) => object.name === name && kind !== 'disk-nearly-full')
        .map(({ status, kind }) => `${status} ${kind}`),
  };
}
