import assert from 'node:assert/strict';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { BackupRunObject } from '../../../common/api/data/backups.ts';
import type { StackRevision } from '../../../common/api/stacks/stack.ts';
import { converges, directoryOf, inUrl, type Lab, lines, mustSucceed } from '../../e2e/lab.ts';
import type { Hosts } from '../storm/hosts.ts';
import type { ReleaseKind } from './calendar.ts';
import {
  DB_PORT,
  LOGGER_PORT,
  pageOf,
  SITE,
  STACK,
  TARGET,
  VOLUME,
  WEB_PORT,
  writeProject,
} from './project.ts';

/** Per node. The default rotation keeps 100 MB, which this fills before the half of the year. */
const YEARLY_LOG_KB = 400_000;

/** The commands of the cluster's user. Each checks its effect, and throws if that is wrong. */
export class User {
  readonly #hosts: Hosts;
  readonly #lab: Lab;
  readonly #project: string;
  readonly #logKbPerDeploy: number;
  readonly repository: string;
  /** The version of each revision that served. */
  readonly #versions = new Map<number, number>();
  #served = 0;
  /** Of the volume after the last write; undefined while a write's outcome is unknown. */
  #digest: string | undefined;

  constructor(hosts: Hosts, deploys: number) {
    this.#hosts = hosts;
    this.#lab = hosts.lab;
    this.#project = join(directoryOf(hosts.lab.name), 'project');
    this.#logKbPerDeploy = Math.ceil(YEARLY_LOG_KB / deploys);
    this.repository = join(directoryOf(hosts.lab.name), 'repository');
  }

  async addBackupTarget(): Promise<void> {
    const password = `${this.repository}.password`;
    await mkdir(this.repository);
    await writeFile(password, 'soak-password', { mode: 0o600 });
    await this.#swarmctl(
      `backup target add ${TARGET} ${this.repository} --password-file ${password}`,
    );
  }

  async deploy(version: number, release: ReleaseKind): Promise<void> {
    await writeProject(this.#project, version, release);
    const deployed = this.#swarmctl(`stack deploy -f ${this.#project}/compose.yaml`);
    if (release === 'good') this.#recordRevision(await deployed, version);
    else await assert.rejects(deployed, /(exit|status|code)\W+7\b/);
    await Promise.all([this.#checkVersion(), this.#writeData(version), this.#writeLogs()]);
  }

  /** Rolls back to the oldest listed revision that served. */
  async rollback(): Promise<void> {
    const listed = await this.#get<StackRevision[]>(`/stacks/${STACK}/revisions`);
    const oldest = Math.min(
      ...listed.map(({ Revision }) => Revision).filter((n) => this.#versions.has(n)),
    );
    const output = await this.#swarmctl(`stack rollback ${STACK} ${oldest}`);
    this.#recordRevision(output, this.#versions.get(oldest)!);
    await this.#checkSite();
  }

  /** Waits for the next nightly backup, changes the data, and restores that backup. */
  async restore(): Promise<void> {
    const [since, digest] = [Date.now(), this.#digest];
    const backup = await converges(async () => {
      const runs = await this.#get<BackupRunObject[]>('/backup-runs');
      const run = runs.find(
        ({ Phase, CreatedAt }) => Phase === 'completed' && Date.parse(CreatedAt) > since,
      );
      assert.ok(run, `no nightly backup: ${runs.find((each) => each.Error)?.Error}`);
      return run.Volumes[0]?.BackupID;
    });
    await this.#writeData(0);
    const args = `backup restore ${VOLUME} --backup ${backup} --yes`.split(' ');
    const restored = await converges(async () => {
      const result = await this.#lab.trySwarmctl(this.#lab.manager, ...args);
      // An expiry refuses restores, and takes much of a compressed day.
      assert.doesNotMatch(result.stderr, /old backups .* are being removed/);
      return result;
    });
    mustSucceed(restored, args);
    this.#digest = digest;
    await this.#checkData();
  }

  /** Drains the node that has the volume. */
  async drain(): Promise<void> {
    const home = () =>
      this.#swarmctl(`service ps -f desired-state=running --format {{.Node}} ${STACK}_db`);
    const host = await home();
    try {
      await this.#swarmctl(`node drain --move-volumes --wait ${host}`);
    } finally {
      await this.#swarmctl(`node update --availability active ${host}`);
    }
    await this.#checkRecovery();
    assert.notEqual(await home(), host);
  }

  async reboot(host: string): Promise<void> {
    await this.#lab.verb('poweroff', host);
    await this.#lab.verb('restart', host);
    await this.#checkRecovery();
  }

  async removeKeptCopies(): Promise<void> {
    await this.#swarmctl('volume kept --remove --yes');
    await this.#checkData();
  }

  #recordRevision(output: string, version: number): void {
    this.#served = version;
    const revision = /at revision (\d+)/.exec(output)?.[1];
    assert.ok(revision, output);
    this.#versions.set(Number(revision), version);
  }

  async #checkRecovery(): Promise<void> {
    await converges(() => this.#writeLogs(1));
    await this.#checkSite();
    await this.#checkData();
  }

  /** Bypasses the route: after a request there, the next release would wait 10 s for more of them. */
  async #checkVersion(): Promise<void> {
    await converges(async () =>
      assert.equal(await this.#lab.http(this.#lab.manager, WEB_PORT), pageOf(this.#served)),
    );
  }

  async #checkSite(): Promise<void> {
    const entry = `::${inUrl(this.#lab.address(this.#lab.manager))}:`;
    await converges(async () => {
      const page = await this.#curl('--insecure', '--connect-to', entry, `https://${SITE}/`);
      assert.equal(page, pageOf(this.#served));
    });
  }

  async #checkData(): Promise<void> {
    const digest = await converges(() => this.#curl(this.#url(this.#lab.manager, DB_PORT, '')));
    assert.equal(digest, this.#digest ?? digest, 'the volume has other data than was written');
  }

  async #writeData(record: number): Promise<void> {
    const expected = this.#digest;
    this.#digest = undefined;
    const [before, after] = lines(await this.#curl(this.#url(this.#lab.manager, DB_PORT, record)));
    this.#digest = after;
    assert.equal(before, expected ?? before, 'the volume has other data than was written');
    assert.ok(after && after !== before, 'the volume took no write');
  }

  async #writeLogs(kb = this.#logKbPerDeploy): Promise<void> {
    await this.#curl(...this.#lab.hosts.map((host) => this.#url(host, LOGGER_PORT, kb)));
  }

  #url(host: string, port: number, query: string | number): string {
    return `http://${inUrl(this.#lab.address(host))}:${port}/cgi-bin/run?${query}`;
  }

  async #curl(...args: string[]): Promise<string> {
    const flags = '-gfsS --fail-early --noproxy * --connect-timeout 5 --max-time 60'.split(' ');
    return mustSucceed(await this.#lab.client('curl', ...flags, ...args), args);
  }

  #swarmctl(line: string): Promise<string> {
    return this.#lab.swarmctl(this.#lab.manager, ...line.split(' '));
  }

  #get<T>(path: string): Promise<T> {
    return this.#hosts.api(this.#lab.manager).call('GET', path);
  }
}
