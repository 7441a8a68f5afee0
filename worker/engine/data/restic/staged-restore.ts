import { open, utimes } from 'node:fs/promises';
import { STACK_LABEL } from '../../../../common/api/stacks/stack.ts';
import { onAbort } from '../../../../common/async/abort.ts';
import { failedPrecondition, SwarmError } from '../../../../common/base/errors.ts';
import type { RestoredVolume, RestoreJob } from '../../../../common/data/backups/jobs.ts';
import type { JobOptions } from '../../../../common/data/backups/snapshot.ts';
import type { Lineage } from '../../../../proto/gen/swarm/volumes.ts';
import { syncFilesystemAsync } from '../../../runtime/system/file-syscalls.ts';
import type { Volumes } from '../../volume/volumes.ts';
import type { StagedCopy } from '../install.ts';
import { checkInstallable, hasFiles, install, whileAllUnused } from '../install.ts';
import { readProvenance, writeProvenance } from '../transfer/provenance.ts';
import { NO_GROWTH } from '../transfer/space.ts';
import { type Staging, transferKey } from '../transfer/staging.ts';
import type { CatalogEntry } from './catalog.ts';
import { BACKUP_NAMES, takeManifest } from './manifest.ts';
import { GroupProgress, sumOf } from './progress.ts';
import type { Repository } from './repository.ts';

export interface RestoreComponents {
  readonly volumes: Volumes;
  readonly staging: Staging;
}

interface Member extends RestoredVolume {
  readonly key: string;
  readonly dir: string;
}

/**
 * One restore on this node. It needs no journal: the run's ID in a provenance marks a complete
 * download, and the swap carries that mark into the volume.
 */
export class StagedRestore {
  readonly #volumes: Volumes;
  readonly #staging: Staging;
  readonly #id: string;
  readonly #members: readonly Member[];

  constructor({ staging, volumes }: RestoreComponents, job: RestoreJob) {
    this.#volumes = volumes;
    this.#staging = staging;
    this.#id = job.id;
    this.#members = job.volumes.map((volume, at) => {
      const key = transferKey(`${job.id}-${at}-${volume.backupId}`);
      return { ...volume, key, dir: staging.pathOf(key) };
    });
  }

  /** Cancels an earlier step, and keeps the downloads from expiring during `step`. */
  exclusive<T>(signal: AbortSignal, step: (signal: AbortSignal) => Promise<T>): Promise<T> {
    return this.#members.reduce<typeof step>(
      (inner, { key }) =>
        (outer) =>
          this.#staging.exclusive(key, outer, inner),
      step,
    )(signal);
  }

  async stage(repository: Repository, options: JobOptions): Promise<void> {
    const pending = await this.#pending();
    const wanted: Member[] = [];
    for (const member of pending) {
      await checkInstallable(this.#volumes, { ...member, source: { kind: 'backup' } });
      if (!(await this.#isMarked(member.dir))) wanted.push(member);
    }
    if (wanted.length > 0) await this.#downloadAll(repository, wanted, options);
    // Staged data expires by this time, and the first download may be a day old.
    for (const { dir } of pending) await utimes(dir, new Date(), new Date());
  }

  /** Checks all volumes before it changes the first, and then ignores `signal`. */
  async install(signal: AbortSignal): Promise<{ kept: string[] }> {
    const pending = await this.#pending();
    await whileAllUnused(this.#volumes, pending, async () => {
      const copies: StagedCopy[] = [];
      for (const member of pending) copies.push(await this.#stagedCopy(member));
      signal.throwIfAborted();
      await install(this.#volumes, copies);
    });
    await this.abandon();
    const kept: string[] = [];
    for (const { keptAs } of this.#members) {
      if (await hasFiles(this.#volumes, keptAs)) kept.push(keptAs);
    }
    return { kept };
  }

  async hasBegunInstall(): Promise<boolean> {
    const volumes = this.#volumes;
    const pending = await this.#pending();
    for (const { keptAs, name } of pending) {
      if ((await hasFiles(volumes, keptAs)) && !(await hasFiles(volumes, name))) return true;
    }
    return pending.length < this.#members.length;
  }

  async abandon(): Promise<void> {
    for (const { key } of this.#members) await this.#staging.discard(key);
  }

  async #downloadAll(
    repository: Repository,
    members: readonly Member[],
    { onProgress, signal }: JobOptions,
  ): Promise<void> {
    // A partial download must not count against the free space.
    for (const { key } of members) await this.#staging.remove(key);
    const catalog = await repository.catalog(signal, {
      ids: members.map(({ backupId }) => backupId),
    });
    const backups = members.map((member) => backupOf(member, catalog));
    const bytes = sumOf(backups, 'diskBytes');
    await this.#staging.disk.require('the restore', { bytes, files: sumOf(backups, 'entries') });
    const stop = new AbortController();
    const forget = onAbort(signal, () => stop.abort(signal.reason));
    let check: Promise<void> | undefined;
    const progress = new GroupProgress(backups, (total) => {
      onProgress(total);
      if (check) return;
      check = this.#recheckSpace(bytes - Math.min(bytes, total.bytes))
        .catch((error: unknown) => stop.abort(error))
        .finally(() => {
          check = undefined;
        });
    });
    try {
      for (const [at, member] of members.entries())
        await this.#staging.disk.retrying(() =>
          this.#download(repository, member, backups[at]?.version?.lineage, {
            signal: stop.signal,
            onProgress: progress.of(at),
          }),
        );
    } finally {
      forget();
    }
  }

  async #download(
    repository: Repository,
    member: Member,
    lineage: Lineage | undefined,
    options: JobOptions,
  ): Promise<void> {
    const { backupId, dir, key, stack } = member;
    try {
      await this.#staging.create(key);
      const include = BACKUP_NAMES.map((name) => `/${name}`);
      await repository.restore(backupId, dir, { ...options, include });
      const { [STACK_LABEL]: _, ...others } = (await takeManifest(dir, backupId)).labels;
      const labels = stack ? { ...others, [STACK_LABEL]: stack } : others;
      const handle = await open(dir);
      await syncFilesystemAsync(handle.fd).finally(() => handle.close());
      await writeProvenance(dir, { labels, lineage, transfers: [this.#id] });
    } catch (error) {
      await this.#staging.remove(key);
      throw error;
    }
  }

  async #stagedCopy(member: Member): Promise<StagedCopy> {
    const { name, dir } = member;
    const { labels, lineage, transfers } = await readProvenance(dir);
    if (!transfers.includes(this.#id))
      throw failedPrecondition(`no backup of volume ${name} is staged`);
    const own = this.#volumes.has(name) ? this.#volumes.inspect(name) : undefined;
    return { ...member, labels: own?.labels ?? labels, source: { kind: 'backup', lineage } };
  }

  /** Services and snapshots write to the same disk, and restic fills small holes. */
  async #recheckSpace(remainingBytes: number): Promise<void> {
    const { disk } = this.#staging;
    await disk.expect({ bytes: remainingBytes, files: 0 }, ['snapshots', 'standby-updates']);
    await disk.require('the restore', NO_GROWTH);
  }

  /** The members that are not installed. */
  async #pending(): Promise<Member[]> {
    const pending: Member[] = [];
    for (const member of this.#members) {
      const dir = this.#volumes.directoryOf(member.name);
      if (!this.#volumes.has(member.name) || !(await this.#isMarked(dir))) pending.push(member);
    }
    return pending;
  }

  async #isMarked(dir: string): Promise<boolean> {
    return (await readProvenance(dir)).transfers.includes(this.#id);
  }
}

function backupOf({ backupId, name }: Member, catalog: readonly CatalogEntry[]): CatalogEntry {
  const backup = catalog.find(({ id }) => id.startsWith(backupId));
  if (backup?.isWhole) return backup;
  const message = `the target has no usable backup ${backupId.slice(0, 8)} for volume ${name}`;
  throw new SwarmError('SWM_NOT_FOUND', message, { hint: 'See swarmctl backup ls.' });
}
