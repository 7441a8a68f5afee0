import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { run } from '../../bench/support/shell.ts';
import type { SwarmUnderTest } from '../../bench/support/swarm.ts';
import { eventually } from '../../support/eventually.ts';
import type { Fact } from './compare.ts';
import { GREETING, PORT } from './probe.ts';

/** Where clouds tell a machine about itself, secrets included. */
const METADATA = '169.254.169.254';
/** Served on the loopback addresses of the host alone. */
const LOCAL_PORT = PORT + 1;

/** What is around a container: its host, and a machine beyond, both in namespaces of the lab. */
export class Surroundings {
  readonly #swarm: SwarmUnderTest;
  readonly #host: string;
  readonly #dir = mkdtempSync(join(tmpdir(), 'swarm-defaults-'));
  readonly #undo: (() => unknown)[] = [];

  constructor(swarm: SwarmUnderTest) {
    this.#swarm = swarm;
    this.#host = swarm.hosts[0] as string;
  }

  /** Serves the greeting wherever a container may try to find it. */
  async open(): Promise<void> {
    const { outside } = this.#swarm;
    const host = this.#swarm.netns(this.#host);
    writeFileSync(join(this.#dir, 'index.html'), GREETING);
    await run('ip', '-n', outside, 'link', 'set', 'lo', 'up');
    await run('ip', '-n', outside, 'addr', 'add', `${METADATA}/32`, 'dev', 'lo');
    this.#undo.push(() => run('ip', '-n', outside, 'addr', 'del', `${METADATA}/32`, 'dev', 'lo'));
    await this.#serve(outside, `0.0.0.0:${PORT}`);
    await this.#serve(host, `0.0.0.0:${PORT}`);
    await this.#serve(host, `127.0.0.1:${LOCAL_PORT}`);
  }

  /** Address and port, by what is there, for a container whose gateway is `gateway`. */
  async targets(gateway: string): Promise<Record<string, string>> {
    const address = this.#swarm.address(this.#host);
    return {
      'its host': `${address} ${PORT}`,
      'its host at the gateway': `${gateway} ${PORT}`,
      'what its host serves to itself': `${gateway} ${LOCAL_PORT}`,
      'a machine beyond the host': `${await this.#outsideAddress()} ${PORT}`,
      'metadata of a cloud': `${METADATA} ${PORT}`,
    };
  }

  /** Whether a machine beyond the host reaches a port of a container that is not published. */
  async intrusion(container: string): Promise<Fact> {
    const { outside } = this.#swarm;
    const route = [container, 'via', this.#swarm.address(this.#host)];
    await run('ip', '-n', outside, 'route', 'add', ...route);
    const reached = await fetchIn(outside, `${container}:${PORT}`);
    await run('ip', '-n', outside, 'route', 'del', ...route);
    const item = 'from beyond the host, a port that is not published';
    return { topic: 'addresses reached', item, freedom: reached ? ['reached'] : [] };
  }

  async close(): Promise<void> {
    for (const undo of this.#undo.reverse()) await undo();
    rmSync(this.#dir, { recursive: true, force: true });
  }

  async #serve(netns: string, address: string): Promise<void> {
    const command = ['busybox', 'httpd', '-f', '-p', address, '-h', this.#dir];
    const server = spawn('nsenter', [`--net=/run/netns/${netns}`, ...command], { stdio: 'ignore' });
    this.#undo.push(() => server.kill());
    await eventually(async () => {
      const own = address.replace('0.0.0.0', '127.0.0.1');
      if (!(await fetchIn(netns, own))) throw new Error(`nothing is served at ${own} of ${netns}`);
    });
  }

  async #outsideAddress(): Promise<string> {
    const routes = await run('ip', '-n', this.#swarm.netns(this.#host), 'route');
    return /default via (\S+)/.exec(routes)?.[1] ?? '';
  }
}

async function fetchIn(netns: string, address: string): Promise<boolean> {
  const curl = ['curl', '--max-time', '3', '--silent', `http://${address}/`];
  const answer = await run('nsenter', `--net=/run/netns/${netns}`, ...curl).catch(() => '');
  return answer.trim() === GREETING;
}
