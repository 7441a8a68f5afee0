import type { Datasets } from './datasets.ts';
import { type Access, nameOf } from './driver.ts';
import { forkNumber, rootOf } from './forks.ts';
import type { Operation } from './steps.ts';
import type { Fail } from './violation.ts';
import { isPinned } from './workloads.ts';

/** Judges what `backup recover` makes of the volumes that were in use when the state was backed up. */
export class Disasters {
  readonly #datasets: Datasets;
  readonly #fail: Fail;
  /** The first writes of the data that users have deleted. */
  #deleted = new Set<string>();
  #atBackup = { volumes: [] as string[], deleted: new Set<string>() };
  /** The recovered volumes that no pinned task has opened and no user has touched, and the data they must not get. */
  readonly #awaited = new Map<string, ReadonlySet<string>>();

  constructor(datasets: Datasets, fail: Fail) {
    this.#datasets = datasets;
    this.#fail = fail;
  }

  onDeleted(origin: string): void {
    this.#deleted.add(rootOf(origin));
  }

  onAccepted(operation: Operation): void {
    const { kind } = operation;
    if (kind === 'backup') {
      const used = [...this.#datasets.pinned.values()].filter(({ isGivenUp }) => !isGivenUp);
      this.#atBackup = {
        volumes: used.map(({ volume }) => volume),
        deleted: new Set(this.#deleted),
      };
    }
    // Each of these may give a volume other data, or none.
    const changes = ['restore-volume', 'import', 'remove-volume', 'empty', 'rewind', 'adopt'];
    if ([...changes, 'down', 'release', 'recover'].includes(kind)) this.#awaited.clear();
    // A restore may bring deleted data back on purpose.
    if (kind === 'restore-volume' || kind === 'import' || kind === 'promote') {
      this.#deleted.clear();
      this.#atBackup.deleted.clear();
    }
  }

  /** `named`: the volumes that the recovery restores, or says that it does not. */
  onRecovered(named: readonly string[]): void {
    // The recovered state predates the later deletions, and brings their data back.
    this.#deleted = new Set(this.#atBackup.deleted);
    for (const volume of this.#atBackup.volumes) {
      this.#awaited.set(volume, this.#atBackup.deleted);
      if (!named.includes(volume))
        this.#fail('unnamed', `the recovery neither restores nor names ${volume}`);
    }
  }

  onAccess({ by, host, volume, origin }: Access): void {
    const deleted = this.#awaited.get(volume);
    if (!deleted || !isPinned(by)) return;
    this.#awaited.delete(volume);
    const where = `in ${host}/${volume} after the recovery`;
    if (forkNumber(origin) === 0)
      this.#fail('lost write', `${nameOf(by)} finds no restored data ${where}`);
    else if (deleted.has(rootOf(origin)))
      this.#fail('lost write', `${nameOf(by)} finds deleted data ${where}`);
  }
}
