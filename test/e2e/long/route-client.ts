// Keeps requests and WebSockets going through entry nodes. Its arguments are the CA certificate and
// the nodes' addresses. For each line of input, it prints a `Report`.
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { Agent, request } from 'node:https';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import WebSocket from 'ws';

export interface Report {
  /** Since the previous report. */
  readonly failures: readonly string[];
  /** What each node answers on a new connection. */
  readonly versions: readonly string[];
}

const PAUSE_MS = 25;
const [ca, ...addresses] = process.argv.slice(2);
const failures: string[] = [];

const tlsOptions = (name: string) => ({ ca, servername: name, headers: { host: name } });
const keepAlive = (): Agent => new Agent({ keepAlive: true, maxSockets: 1 });

function fail(what: string, error: unknown): void {
  failures.push(`${new Date().toISOString()} ${what}: ${error}`);
}

/** Resolves with the task's version. Never retries. */
async function send(host: string, method: string, agent: Agent | false): Promise<string> {
  const body = method === 'POST' ? 'x'.repeat(20_000) : '';
  try {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request({ ...tlsOptions('shop.test'), host, method, agent }, resolve)
        .on('error', reject)
        .end(body);
    });
    const [version = '', length] = (await text(response)).split(' ');
    if (length !== `${body.length}`) throw new Error(`status ${response.statusCode}`);
    return version;
  } catch (error) {
    fail(`${method} ${host}`, error);
    return '';
  }
}

/** Resolves with a function that checks the connections to this node. */
async function load(address: string): Promise<() => Promise<string>> {
  const streams = ['GET', 'POST'].map((method) => ({ method, agent: keepAlive() }));
  for (const { method, agent } of streams) {
    void (async () => {
      for (;;) await Promise.all([send(address, method, agent), sleep(PAUSE_MS)]);
    })();
  }
  const host = address.includes(':') ? `[${address}]` : address;
  const socket = new WebSocket(`wss://${host}/`, tlsOptions('chat.test'));
  const closed = once(socket, 'close')
    .catch(String)
    .then((cause) => fail(`WebSocket ${address}`, cause));
  await once(socket, 'open');
  // Unused between reports, so it stays with an old worker while that worker's tasks are replaced.
  const idle = { method: 'POST', agent: keepAlive() };
  return async () => {
    socket.ping();
    await Promise.race([once(socket, 'pong'), closed]);
    for (const { method, agent } of [...streams, idle]) await send(address, method, agent);
    return send(address, 'GET', false);
  };
}

const checks = await Promise.all(addresses.map(load));
for await (const _ of createInterface({ input: process.stdin })) {
  const versions = await Promise.all(checks.map((check) => check()));
  console.log(JSON.stringify({ versions, failures: failures.splice(0) } satisfies Report));
}
process.exit();
