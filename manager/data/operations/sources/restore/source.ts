import { isSwarmError, type SwarmError } from '../../../../../common/base/errors.ts';
import type { JobOptions } from '../../../../../common/data/backups/snapshot.ts';
import {
  type BackupRun,
  type BackupTargetSpec,
  BackupRun_Phase as Phase,
} from '../../../../../proto/gen/swarm/backups.ts';
import { isDown } from '../../../../model/nodes/nodes.ts';
import type { ReadTx } from '../../../../store/types.ts';
import { mayPeerBeInstalled, peersOf } from '../../../backups/batch.ts';
import { damageIn, recordDamage } from '../../../backups/damage.ts';
import { copiesOfRun } from '../../../backups/records.ts';
import type { RunSession } from '../../../backups/run-session.ts';
import type { Copy } from '../../../holds/holds.ts';
import { waitUntilReported } from '../../../holds/waits.ts';
import { isRetryable, nodeDown } from '../../../node-calls.ts';
import type { Source, Step } from '../../runner.ts';
import {
  areStampsSettled,
  beginInstall,
  beginRestore,
  completeRestore,
  failRestore,
  holdWriters,
  isInstallReported,
  placeRestore,
  requeue,
  restoreJob,
} from './steps.ts';

const STEPS: Partial<Record<Phase, Step>> = {
  [Phase.QUEUED]: 'check',
  [Phase.TRANSFERRING]: 'stage',
  [Phase.STOPPING]: 'stop',
  [Phase.INSTALLING]: 'install',
};

/** Backups on a target. What differs is that any node can be the destination, so a lost one is replaced. */
export class BackupSource implements Source {
  readonly #session: RunSession;
  #kept: readonly string[];

  constructor(session: RunSession) {
    this.#session = session;
    this.#kept = session.record.volumes.map(({ keptAs }) => keptAs);
  }

  get step(): Step | undefined {
    return STEPS[this.#run.phase];
  }

  check(): Promise<void> {
    return this.#session.write(beginRestore);
  }

  async stage(): Promise<void> {
    if (this.#run.isAtBarrier) return;
    const session = this.#session;
    const lacking: string[] = [];
    for (;;) {
      const problem = await this.#callNode((_, { signal }) => session.probe(signal));
      if (!problem) break;
      lacking.push(this.#run.nodeId);
      await session
        .write((tx, run) => placeRestore(tx, run, lacking))
        .catch((error) => {
          throw isSwarmError(error, 'SWM_FAILED_PRECONDITION') ? problem : error;
        });
    }
    await this.#download();
  }

  hold(): Promise<void> {
    return this.#session.write(holdWriters);
  }

  stoppedCopies(tx: ReadTx): Copy[] {
    // The batch stops as a whole, except for a peer that had to start over.
    const peers = peersOf(tx, this.#run).filter(({ phase }) => phase >= this.#run.phase);
    return [this.#run, ...peers].flatMap(copiesOfRun);
  }

  async seal(): Promise<void> {
    const { components, signal } = this.#session;
    await waitUntilReported(components, (tx) => areStampsSettled(tx, this.#run), signal);
    await this.#session.write(beginInstall);
  }

  async install(): Promise<void> {
    if (this.#run.isAtBarrier) return;
    const swap = () =>
      this.#callNode((_, { signal }) =>
        this.#session.executor.install(restoreJob(this.#run), signal),
      );
    const { kept } = await swap().catch(async (error) => {
      if (this.#run.failures === 0 || isRetryable(error)) throw error;
      // The node may have lost what it had staged.
      await this.#download();
      return swap();
    });
    this.#kept = kept;
  }

  isInstalled(tx: ReadTx): boolean {
    return isInstallReported(tx, this.#run);
  }

  commit(): Promise<void> {
    return this.#session.write((tx, run, now) => completeRestore(tx, run, this.#kept, now));
  }

  async fail(cause: unknown): Promise<void> {
    const error = this.#session.describe(cause);
    const isUntouched = this.step === 'install' && (await this.#hasInstalledNothing());
    await this.#session.write((tx, run, now) => {
      const damage = damageIn(tx, cause);
      // A verification of the structure alone passes such damage.
      if (damage.foundDamage) recordDamage(tx, { ...run, ...damage, readsData: true }, error, now);
      const mustComplete =
        run.phase === Phase.INSTALLING ||
        (run.phase === Phase.STOPPING && mayPeerBeInstalled(tx, run));
      if (mustComplete && !tx.get('node', run.nodeId))
        return requeue(tx, { ...run, requestedNodeId: '' });
      const installingOn = run.installingOn.filter((id) => !isUntouched || id !== run.nodeId);
      failRestore(tx, { ...run, installingOn }, error, now);
    });
  }

  get #run(): BackupRun {
    return this.#session.record;
  }

  #download(): Promise<void> {
    return this.#callNode((target, options) =>
      this.#session.executor.stage(target, restoreJob(this.#run), options),
    );
  }

  /** False if the node cannot tell. The new epoch keeps a delayed install from running after the answer. */
  async #hasInstalledNothing(): Promise<boolean> {
    await this.#session.fence();
    return this.#callNode((_, { signal }) =>
      this.#session.executor.hasBegunInstall(restoreJob(this.#run), signal),
    ).then(
      (hasBegun) => !hasBegun,
      () => false,
    );
  }

  /** Gives up as soon as the run's node is marked down. */
  #callNode<T>(job: (target: BackupTargetSpec, options: JobOptions) => Promise<T>): Promise<T> {
    return this.#session.callTarget(async (target, options) => {
      const error = this.#session.components.store.view((tx) => lostNodeError(tx, this.#run));
      if (error) throw error;
      return job(target, options);
    });
  }
}

export function lostNodeError(tx: ReadTx, { nodeId, phase }: BackupRun): SwarmError | undefined {
  if (!nodeId || !isDown(tx.get('node', nodeId))) return undefined;
  const hint =
    'Start the node. The restore continues on another only if this one is removed from the swarm.';
  return nodeDown(tx, nodeId, phase === Phase.INSTALLING ? hint : undefined);
}
