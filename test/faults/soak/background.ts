import assert from 'node:assert/strict';
import type { BackupRunObject } from '../../../common/api/data/backups.ts';
import { converges, lines } from '../../e2e/lab.ts';
import type { Hosts } from '../storm/hosts.ts';
import { gaugeOf } from './figures.ts';

export const LACK_OF_SPACE =
  /ENOSPC|no space left|disk[ -](is )?full|(not enough|too little|lack of|lacks|out of|no) (free )?(disk )?space/i;

/** Watches the work that no command waits for: backups, standby copies and cron jobs. */
export class Background {
  readonly #hosts: Hosts;
  /** By ID, since the cluster keeps only recent runs. */
  readonly #backups = new Map<string, BackupRunObject>();

  constructor(hosts: Hosts) {
    this.#hosts = hosts;
  }

  async summary(): Promise<string> {
    const runs = await this.#backupRuns();
    const count = (phase: string) => runs.filter(({ Phase }) => Phase === phase).length;
    return `${count('completed')} backups, ${count('failed')} failed`;
  }

  /** Throws if a backup or a daemon has reported a lack of space. */
  async checkSpace(): Promise<void> {
    const { lab } = this.#hosts;
    const messages = (await this.#backupRuns()).map((run) => `backup: ${run.Error}`);
    const logs = lab.hosts.map(async (host) =>
      lines(await lab.verb('logs', host)).map((line) => `${host}: ${line}`),
    );
    const found = [messages, ...(await Promise.all(logs))]
      .flat()
      .find((line) => LACK_OF_SPACE.test(line));
    assert.ok(!found, found);
  }

  /** Waits for a new standby copy and a new successful run of the cron job. */
  async checkSchedules(): Promise<void> {
    const since = Date.now() / 1_000;
    await converges(async () => {
      const now = Date.now() / 1_000;
      const metrics = await this.#get<string>('/metrics');
      assert.ok(
        now - gaugeOf(metrics, 'swarm_volume_standby_age_seconds') > since,
        'no new standby copy',
      );
      assert.ok(
        gaugeOf(metrics, 'swarm_job_last_success_timestamp_seconds') > since,
        'no new run of the cron job',
      );
    });
  }

  async #backupRuns(): Promise<BackupRunObject[]> {
    for (const run of await this.#get<BackupRunObject[]>('/backup-runs')) {
      if (run.Scheduled) this.#backups.set(run.ID, run);
    }
    return [...this.#backups.values()];
  }

  #get<T>(path: string): Promise<T> {
    return this.#hosts.api(this.#hosts.lab.manager).call('GET', path);
  }
}
