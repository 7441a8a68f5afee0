// Runs the project `shop` under a writing client, and checks the side that should serve it.

import assert from 'node:assert/strict';
import { ProjectDirectory } from '../../support/project-directory.ts';
import { pushDebianImage } from '../debian-image.ts';
import { DockerSource, outputOf } from '../docker-source.ts';
import { converges, image, type Lab, lines, script } from '../lab.ts';
import { interrupt, type StepFilter } from './interrupt.ts';
import type { Origin } from './origins.ts';
import {
  CLIENT,
  CREATE_DATA,
  checkoutFiles,
  LIST_FILES,
  READ_CONFIG,
  WRITE_FILES,
} from './shop-files.ts';

export type Side = 'source' | 'cluster';

const DIRECTORY = '/srv/shop';
const PSQL = ['psql', '-U', 'shop', '-Atc'];
const WRITER = /\bshop[-_](db|app)\b/;
/** Prints a digest of the names and sizes of the files in each argument. */
const DIGESTS = `for path; do find "$path" -type f -printf '%f %s\\n' | sort | md5sum; done`;

export class Shop {
  readonly old: DockerSource;
  readonly lab: Lab;
  readonly #origin: Origin;
  readonly #checkouts = new ProjectDirectory();
  #writes = 0;
  /** The listing after the last write. */
  #files = '';

  private constructor(origin: Origin, old: DockerSource) {
    this.#origin = origin;
    this.old = old;
    this.lab = old.lab;
  }

  static async up(origin: Origin): Promise<Shop> {
    const workers = origin.server === 'manager' ? 0 : 1;
    const shop = new Shop(origin, await DockerSource.up(origin.hosts, workers));
    try {
      await shop.#start();
      return shop;
    } catch (error) {
      await shop.down();
      throw error;
    }
  }

  async down(): Promise<void> {
    await this.old.down();
    this.#checkouts.remove();
  }

  /** Runs a command where the guide's reader does. Asserts its exit status, and returns all output. */
  async run(command: string, status = 0): Promise<string> {
    return outputOf(await script(...this.#verb(command)), status);
  }

  /** The same in a second checkout. */
  runElsewhere(command: string): Promise<string> {
    return this.old.shell(`cd ${this.#checkouts.path}/elsewhere/checkout; ${command}`);
  }

  interrupt(
    command: string,
    matches: StepFilter,
    until?: () => Promise<unknown>,
  ): Promise<string | undefined> {
    return interrupt(this.lab, this.#verb(command), matches, until);
  }

  docker(...args: string[]): Promise<string> {
    return this.old.dockerOn(this.#origin.server, ...args);
  }

  swarmctl(...args: string[]): Promise<string> {
    return this.lab.swarmctl('manager', '--cluster', ...args);
  }

  exec(side: Side, service: string, ...command: string[]): Promise<string> {
    if (side === 'cluster') return this.swarmctl('exec', `shop_${service}.1`, ...command);
    return this.#origin.isSwarm
      ? this.old.exec(`shop_${service}`, ...command)
      : this.docker('exec', `shop-${service}-1`, ...command);
  }

  /** Waits until a database has acknowledged more rows, and returns all that were. */
  async moreRows(): Promise<string[]> {
    const acknowledged = async () => lines(await this.docker('logs', 'client'));
    const { length } = await acknowledged();
    return converges(async () => {
      const rows = await acknowledged();
      assert.ok(rows.length > length, 'no database accepts rows');
      return rows;
    });
  }

  /** Asserts that `side` alone runs writers and has all acknowledged data. Then writes more. */
  async servesFrom(side: Side): Promise<void> {
    const acknowledged = await this.moreRows();
    const read = (service: string, ...command: string[]) =>
      converges(() => this.exec(side, service, ...command));
    const stored = new Set(lines(await read('db', ...PSQL, 'SELECT id FROM events')));
    const lost = acknowledged.filter((id) => !stored.has(id));
    assert.deepEqual(lost, [], `the ${side} lacks ${lost.length} acknowledged rows`);
    assert.equal(await read('app', 'sh', '-ec', LIST_FILES), this.#files);
    assert.equal(await read('web', 'sh', '-ec', READ_CONFIG), 'main\nsite');
    await this.hasNoWriters(side === 'source' ? 'cluster' : 'source');
    assert.doesNotMatch(await this.swarmctl('volume', 'ls', '-q'), /\.replaced/);
    await this.#write(side);
  }

  async hasNoWriters(side: Side): Promise<void> {
    const list = ['ps', '--format', '{{.Names}}'];
    const running = await (side === 'source' ? this.docker(...list) : this.swarmctl(...list));
    assert.doesNotMatch(running, WRITER);
  }

  /** Asserts that each volume of the stack has all files of a volume or path of the stopped source. */
  async hasOnlyCompleteVolumes(): Promise<void> {
    const { lab } = this;
    const format = ['volume', 'ls', '--format', '{{.Mountpoint}}'];
    const paths = ['library', 'private', 'settings.ini', 'web.conf', 'conf.d'];
    const digests = (host: string, ...all: string[]) =>
      lab.exec(host, 'sh', '-c', DIGESTS, 'sh', ...all);
    const originals = await digests(
      this.#origin.server,
      // The records of stopped containers are empty volumes, which would match an empty copy.
      ...lines(await this.docker(...format)).filter((path) => !path.includes('swarmctl-import')),
      ...paths.map((path) => `${DIRECTORY}/${path}`),
    );
    for (const host of lab.hosts) {
      for (const path of lines(await lab.swarmctl(host, ...format, '--filter', 'name=shop_')))
        assert.ok(originals.includes(await digests(host, path)), `${host}:${path} is incomplete`);
    }
  }

  #verb(command: string): string[] {
    const inside = (directory: string) => ['sh', '-ec', `cd ${directory}; ${command}`];
    return this.#origin.server === 'manager'
      ? ['exec', 'manager', ...this.old.onLaptop(...inside(DIRECTORY))]
      : ['client', ...this.old.onLaptop(...inside(`${this.#checkouts.path}/shop`))];
  }

  #hostOf(side: Side): string {
    return side === 'source' ? this.#origin.server : (this.lab.hosts.at(-1) as string);
  }

  async #write(side: Side): Promise<void> {
    const text = `${++this.#writes}`;
    this.#files = await this.exec(side, 'app', 'sh', '-ec', `${WRITE_FILES}\n${LIST_FILES}`, text);
    // `web` must share the directory of `app`, not a copy or the one that was moved aside.
    assert.equal(await converges(() => this.lab.http(this.#hostOf(side), 8080)), text);
  }

  async #start(): Promise<void> {
    const { lab, old } = this;
    const { isSwarm, hosts, server } = this.#origin;
    const postgres = await pushDebianImage(lab, 'postgres');
    for (const [name, text] of Object.entries(checkoutFiles(isSwarm))) {
      for (const directory of ['shop', 'elsewhere/checkout'])
        this.#checkouts.write(`${directory}/${name}`, text);
    }
    for (const host of hosts)
      await lab.exec(host, 'cp', '-r', `${this.#checkouts.path}/shop`, DIRECTORY);
    await lab.exec(server, 'sh', '-ec', `cd ${DIRECTORY}; ${CREATE_DATA}`);
    const file = `${DIRECTORY}/compose.yaml`;
    if (isSwarm) {
      await old.docker('build', '-t', image('app'), `${DIRECTORY}/app`);
      await old.docker('push', image('app'));
      await old.docker('stack', 'deploy', '-c', file, 'shop');
      await old.runs('shop_db', 'shop_app', 'shop_web');
    } else await this.docker('compose', '-f', file, 'up', '--detach');
    await converges(() => this.exec('source', 'db', ...PSQL, 'CREATE TABLE events (id uuid)'));
    // The client writes to both sides, so rows get lost if both ever accept them.
    const addresses = new Set([server, this.#hostOf('cluster')].map((host) => lab.address(host)));
    const flags = ['--detach', '--name=client', '--network=host', '--restart=always'];
    await this.docker('run', ...flags, postgres, 'sh', '-c', CLIENT, 'sh', ...addresses);
    await this.#write('source');
    await this.moreRows();
  }
}
