// Keeps requests going on new connections, verifies certificates and follows redirects. Its arguments
// are a CA bundle, a comma-separated list of addresses, and URLs. It prints each change of an outcome.
import { readFileSync } from 'node:fs';
import { get as httpGet, type IncomingMessage } from 'node:http';
import { get as httpsGet } from 'node:https';
import { setTimeout as sleep } from 'node:timers/promises';
import { createSecureContext, TLSSocket } from 'node:tls';

const PAUSE_MS = 100;
const [caFile = '', list = '', ...urls] = process.argv.slice(2);
const addresses = list.split(',');
const secureContext = createSecureContext({ ca: readFileSync(caFile) });

/** A redirect is followed through the next address, as with round-robin DNS. */
async function outcomeOf(url: string, turn: number): Promise<string> {
  const { protocol, hostname, pathname } = new URL(url);
  const options = {
    host: addresses[turn % addresses.length],
    path: pathname,
    headers: { host: hostname },
    servername: hostname,
    agent: false,
    secureContext,
  };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    (protocol === 'https:' ? httpsGet : httpGet)(options, resolve).on('error', reject);
  });
  const { socket, statusCode, headers } = response;
  const serial = socket instanceof TLSSocket ? socket.getPeerCertificate().serialNumber : 'plain';
  response.resume();
  if (statusCode === 308) return outcomeOf(headers.location ?? '', turn + 1);
  return `${statusCode} ${serial.toLowerCase()}`;
}

async function watch(url: string, turn: number): Promise<void> {
  for (let last = ''; ; await sleep(PAUSE_MS)) {
    const outcome = await outcomeOf(url, turn).catch(String);
    if (outcome !== last) console.log(`${url} ${turn} ${outcome}`);
    last = outcome;
  }
}

for (const url of urls) for (const turn of addresses.keys()) void watch(url, turn);
process.stdin.on('end', () => process.exit()).resume();
