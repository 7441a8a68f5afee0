import assert from 'node:assert/strict';
import type { Conversation } from '../conversation.ts';
import { converges, type Lab } from '../lab.ts';

/** Enough to reach every task through every host. */
const SAMPLE = 12;
/** Its arguments are a port, a routed host or nothing, and the files with the hosts' current addresses. */
const CLIENT = `
  const [port, routed, ...files] = process.argv.slice(1);
  const route = routed && { port: 80, path: '/page', headers: { host: routed } };
  let localAddress;
  process.stdin.on('data', (line) => (localAddress = String(line).trim())).on('end', process.exit);
  const get = (host) => new Promise((resolve, reject) => {
    const request = require('node:http').get({ host, port, localAddress, agent: false, timeout: 3000, ...route }, resolve);
    // Takes effect once connected: a slow response only means a busy machine.
    request.setTimeout(15000, () => request.destroy(new Error('timeout'))).on('error', reject);
  }).then(require('node:stream/consumers').text);
  (async function probe(turn) {
    const host = require('node:fs').readFileSync(files[turn % files.length], 'utf8').trim();
    if (!host) return setTimeout(probe, 50, turn);
    const body = (await get(host).catch(String)).trim();
    console.log(body === 'ok' ? body : JSON.stringify([new Date(), host, body]));
    setTimeout(probe, 50, turn + 1);
  })(0);`;

/** An HTTP client outside the swarm that requests a port on each host in turn, and expects `ok`. */
export class Prober {
  readonly #client: Conversation;
  #start = 0;

  constructor(lab: Lab, hosts: readonly string[], port: number, routedHost = '') {
    const files = hosts.map((host) => lab.file(host, 'address'));
    this.#client = lab.talkAsClient(
      process.execPath,
      '-e',
      CLIENT,
      `${port}`,
      routedHost,
      ...files,
    );
  }

  /** Whether all of the next requests succeed. */
  succeeds(): Promise<boolean> {
    // The request in flight does not count.
    const start = this.#results().length + 1;
    return converges(async () => {
      const results = this.#results().slice(start);
      if (results.some(isFailure)) return false;
      assert.ok(results.length >= SAMPLE, 'the client has stalled');
      return true;
    });
  }

  /** The failed requests since the last call. */
  takeFailures(): string[] {
    const results = this.#results().slice(this.#start);
    this.#start += results.length;
    return results.filter(isFailure);
  }

  sendFrom(address: string): void {
    this.#client.send(`${address}\n`);
  }

  async stop(): Promise<void> {
    this.#client.end();
    await this.#client.ended();
  }

  #results(): string[] {
    return this.#client.output.split('\n').slice(0, -1);
  }
}

const isFailure = (result: string) => result !== 'ok';
