// @needs image:django image:nginx-server image:postgres

import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import type { TaskObject } from '../../../common/api/docker/objects.ts';
import { pushDebianImage } from '../debian-image.ts';
import { converges, lines } from '../lab.ts';
import { type BareHosts, trustedImage } from '../package/bare-hosts.ts';
import { evidence } from './evidence.ts';

const VISITOR = ['node', join(import.meta.dirname, 'visitor.mjs')];
/** `CONN_MAX_AGE` in the shop's settings. */
const CONNECTION_MAX_AGE_MS = 5_000;

interface Visit {
  files: string[];
  unacknowledged: string[];
  failures: string[];
}

/** An ordinary week with a Django project. After `cluster create`, nothing logs in to a machine. */
export class Week {
  /** The machines that visitors connect to. */
  entries = ['vm1', 'vm2', 'vm3'];
  /** Every file whose upload was acknowledged. */
  readonly uploaded: string[] = [];
  /** The files of failed uploads, which may be on disk. */
  readonly unacknowledged: string[] = [];
  readonly #hosts: BareHosts;
  readonly #laptop: BareHosts['laptop'];

  private constructor(hosts: BareHosts) {
    this.#hosts = hosts;
    this.#laptop = hosts.laptop;
  }

  /** Creates the cluster `prod` on the first three machines, and the project on the laptop. */
  static async begin(hosts: BareHosts): Promise<Week> {
    const { lab, laptop } = hosts;
    for (const name of ['django', 'nginx-server', 'postgres'] as const)
      await pushDebianImage(lab, name);
    laptop.cwd = join(laptop.home, 'shop');
    cpSync(join(import.meta.dirname, 'shop'), laptop.cwd, { recursive: true });
    laptop.env['REGISTRY'] = trustedImage('').slice(0, -1);
    await laptop.run(
      ...'swarmctl cluster create --name prod root@vm1 root@vm2 root@vm3'.split(' '),
    );
    return new Week(hosts);
  }

  /** Returns stdout and stderr. */
  async swarmctl(t: TestContext, line: string, expected = 0): Promise<string> {
    const { code, stdout } = await this.#laptop.tryRun('sh', '-c', `exec 2>&1; swarmctl ${line}`);
    t.diagnostic(`$ swarmctl ${line}\n${stdout}`);
    assert.equal(code, expected, `swarmctl ${line}\n${stdout}`);
    return stdout;
  }

  async query(line: string): Promise<string[]> {
    return lines(await this.#laptop.run('sh', '-c', `swarmctl ${line}`));
  }

  tasksOf(service: string, field: string): Promise<string[]> {
    return this.query(`service ps -f desired-state=running --format {{.${field}}} ${service}`);
  }

  home(): Promise<string> {
    return this.#laptop.run(
      ...['curl', '-fsS', '--cacert', '../ca.pem', '--connect-to', `::${this.entries[0]}:`],
      'https://shop.test/',
    );
  }

  release(version: number, page = 'return "ok"', start = ''): void {
    const source = `VERSION = ${version}\n${start}\ndef page():\n    ${page}\n`;
    this.#laptop.write('shop/shop/release.py', source);
  }

  /** Deploys version 1, and returns the output. */
  async deployFirst(t: TestContext): Promise<string> {
    const output = await this.swarmctl(t, 'stack deploy');
    this.#laptop.write('ca.pem', await this.#laptop.run('swarmctl', 'cert', 'root'));
    assert.equal(await this.home(), 'version 1, first-key');
    return output;
  }

  /** Deploys a release that crashes with "no payment gateway", and returns the ID of its task. */
  async deployCrashing(t: TestContext, version: number): Promise<string> {
    const crash = 'import sys\nassert "gunicorn" not in sys.modules, "no payment gateway"';
    this.release(version, 'return "ok"', crash);
    assert.match(await this.swarmctl(t, 'stack deploy', 1), /no payment gateway/);
    const tasks = await this.query('service ps --no-trunc --format "{{.ID}} {{.Error}}" shop_web');
    const [id = ''] = tasks.find((task) => task.includes('non-zero exit'))?.split(' ') ?? [];
    assert.notEqual(id, '');
    return id;
  }

  /** Restarts `web` with a short task history, and waits until these tasks are removed. */
  async pruneTasks(t: TestContext, ids: readonly string[]): Promise<void> {
    await this.swarmctl(t, 'swarm update --task-history-limit 1');
    await this.swarmctl(t, 'stack restart web');
    await converges(async () => {
      const tasks = await this.query('service ps --no-trunc -q shop_web');
      assert.deepEqual(
        ids.filter((id) => tasks.includes(id)),
        [],
      );
    });
  }

  /**
   * Waits for the end of an outage. `why` alone exits with 0 while replacements start, and Django keeps
   * its connections to a replaced database until they expire.
   */
  async recovered(): Promise<void> {
    await converges(async () => {
      const diagnosis = await this.#laptop.run('swarmctl', 'why', '--format', 'json');
      assert.match(JSON.parse(diagnosis).verdict, /^(healthy|degraded)$/, diagnosis);
      const services = ['shop_db', 'shop_nginx', 'shop_web', 'shop_worker'];
      const ids = await this.tasksOf(services.join(' '), 'ID');
      assert.equal(ids.length, services.length);
      const tasks: TaskObject[] = JSON.parse(await this.#laptop.run('swarmctl', 'inspect', ...ids));
      for (const { Status } of tasks) {
        assert.equal(Status.State, 'running');
        assert.ok(Date.now() - Date.parse(Status.Timestamp) > CONNECTION_MAX_AGE_MS);
      }
    });
  }

  /** Returns the requests that failed during `action`. */
  async visited(action: () => Promise<unknown>): Promise<string[]> {
    const visitor = this.#laptop.spawn([...VISITOR, 'browse', '../ca.pem', ...this.entries]);
    const result = json(visitor.stdout!) as Promise<Visit>;
    await action().finally(async () => {
      visitor.stdin?.end();
      const { files, unacknowledged } = await result;
      this.uploaded.push(...files);
      this.unacknowledged.push(...unacknowledged);
    });
    const { files, failures } = await result;
    assert.notEqual(files.length, 0, failures.join('\n'));
    return failures;
  }

  async lossless(action: () => Promise<unknown>): Promise<void> {
    const startedAt = new Date();
    const failures = await this.visited(action);
    if (failures.length === 0) return;
    const summary = `${failures.length} requests failed between ${startedAt.toISOString()} and ${new Date().toISOString()}`;
    const sample = failures.filter((_, index) => index < 5 || index === failures.length - 1);
    assert.fail([summary, await evidence(this.#hosts, startedAt), ...sample].join('\n'));
  }

  async assertAllFiles(): Promise<void> {
    const check = [...VISITOR, 'check', '../ca.pem', ...this.entries];
    const { stdout } = await this.#laptop.tryRunWith(JSON.stringify(this.uploaded), ...check);
    assert.deepEqual(JSON.parse(stdout), {
      files: this.uploaded,
      unacknowledged: [],
      failures: [],
    });
  }
}
