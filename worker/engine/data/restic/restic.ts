import { rm } from 'node:fs/promises';
import type { Clock } from '../../../../common/async/clock.ts';
import { KeyedLock } from '../../../../common/async/keyed-lock.ts';
import type { Startable } from '../../../../common/async/startable.ts';
import type { RepositoryKind } from '../../../../common/data/backups/jobs.ts';
import { clusterAccess, type RepositoryAccess } from './access.ts';
import type { PreparedTarget } from './prepare.ts';
import type { Repository } from './repository.ts';
import type { ResticRunner, RunnerInit } from './runner.ts';

export interface ResticComponents {
  readonly clock: Clock;
}

/** A daemon's access to backup targets. The code behind it is loaded on first use. */
export class Restic implements Startable {
  readonly #components: ResticComponents;
  readonly #init: RunnerInit;
  /** Concurrent initializations break a repository. */
  readonly #preparing = new KeyedLock();
  #runner: ResticRunner | undefined;

  constructor(components: ResticComponents, init: RunnerInit) {
    this.#components = components;
    this.#init = init;
  }

  /** Removes the cache, and what a killed daemon has left. */
  async start(): Promise<void> {
    await rm(this.#init.dir, { recursive: true, force: true }).catch(() => {});
  }

  async stop(): Promise<void> {
    await this.#runner?.stop();
  }

  async evictCache(): Promise<boolean> {
    return (await this.#runner?.evictCache()) ?? false;
  }

  async open(target: RepositoryAccess, kind: RepositoryKind): Promise<Repository> {
    const { Repository } = await import('./repository.ts');
    return new Repository(await this.#load(), kind === 'cluster' ? clusterAccess(target) : target);
  }

  async prepare(target: RepositoryAccess, signal: AbortSignal): Promise<PreparedTarget> {
    const { prepareTarget } = await import('./prepare.ts');
    const runner = await this.#load();
    return this.#preparing.run(target.address, () => prepareTarget(runner, target, signal));
  }

  async #load(): Promise<ResticRunner> {
    const { ResticRunner } = await import('./runner.ts');
    this.#runner ??= new ResticRunner(this.#components, this.#init);
    return this.#runner;
  }
}
