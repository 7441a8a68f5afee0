import { groupBy } from '../../../../../common/base/group-by.ts';
import {
  StandbyPromotion_Phase as Phase,
  type StandbyPromotion,
} from '../../../../../proto/gen/swarm/protection.ts';
import { isDown } from '../../../../model/nodes/nodes.ts';
import type { ReadTx } from '../../../../store/types.ts';
import type { Copy } from '../../../holds/holds.ts';
import { isRetryable, requirePort } from '../../../node-calls.ts';
import type { Session } from '../../../session.ts';
import type { StandbyComponents } from '../../../standby/components.ts';
import { listStandbys } from '../../../standby/components.ts';
import type { StoredStandby } from '../../../standby/copier.ts';
import type { Source, Step } from '../../runner.ts';
import {
  abandonPromotion,
  commitPromotion,
  completePromotion,
  endsOf,
  isReported,
  type Part,
  partsOf,
  recheckPromotion,
} from './steps.ts';

/** Standby copies. What differs is that they are staged already, and that the writers' node may be lost. */
export class StandbySource implements Source {
  readonly #session: Session<StandbyPromotion, StandbyComponents>;
  #stored: ReadonlyMap<string, StoredStandby> | undefined;
  #isSealed = false;

  constructor(session: Session<StandbyPromotion, StandbyComponents>) {
    this.#session = session;
  }

  get step(): Step | undefined {
    const { phase } = this.#promotion;
    if (phase === Phase.CHECKING) return this.#stored ? 'stage' : 'check';
    if (phase === Phase.PROMOTING) return this.#isSealed ? 'install' : 'stop';
    return undefined;
  }

  async check(): Promise<void> {
    this.#stored = await this.#list();
  }

  /** The standby controller has staged the data. */
  async stage(): Promise<void> {}

  hold(): Promise<void> {
    return this.#session.write((tx, promotion) =>
      commitPromotion(tx, promotion, this.#stored ?? new Map()),
    );
  }

  /** The writers on a node that is down are fenced instead. */
  stoppedCopies(tx: ReadTx): Copy[] {
    if (this.#promotion.phase === Phase.PROMOTING && this.isInstalled(tx)) return [];
    return partsOf(tx, this.#promotion)
      .flatMap((part) => endsOf(part).map((nodeId) => ({ volume: part.volume, nodeId })))
      .filter(({ nodeId }) => !isDown(tx.get('node', nodeId)));
  }

  async seal(): Promise<void> {
    this.#isSealed = true;
  }

  async install(): Promise<void> {
    const { store, standbyCopier } = this.#session.components;
    const parts = store.view((tx) => partsOf(tx, this.#promotion));
    // Groups that have just merged still have a snapshot each.
    for (const [snapshotId, shared] of groupBy(parts, ({ copy }) => copy?.snapshotId ?? '')) {
      if (store.view((tx) => this.isInstalled(tx))) return;
      const request = {
        nodeId: this.#nodeId,
        snapshotId,
        volumes: shared.map(({ volume }) => volume),
        generations: Object.fromEntries(shared.map((part) => [part.volume, part.generation])),
      };
      const { kept } = await this.#session.call(
        (signal) => requirePort(standbyCopier).promote(request, signal),
        { attempts: 1 },
      );
      await this.#session.change({ kept: [...new Set([...this.#promotion.kept, ...kept])] });
    }
  }

  isInstalled(tx: ReadTx): boolean {
    return partsOf(tx, this.#promotion).every((part) => isReported(tx, part));
  }

  async commit(): Promise<void> {
    await this.#session.write(completePromotion);
    const details = { volumes: this.#promotion.volumes, nodeId: this.#nodeId };
    this.#session.components.logger.info(details, 'promoted standby copies');
  }

  /** Rejects if the step is to be retried. */
  async fail(cause: unknown): Promise<void> {
    const session = this.#session;
    const error = session.describe(cause);
    await session.change({ error });
    if (isRetryable(cause)) throw cause;
    const isNodeLost = session.components.store.view((tx) => isDown(tx.get('node', this.#nodeId)));
    const stored =
      isNodeLost || this.#promotion.phase === Phase.CHECKING ? undefined : await this.#list();
    // Once a part of the group is promoted, the rest must follow.
    if (stored && !this.#promotion.volumes.every((name) => stored.has(name))) throw cause;
    await session.write((tx, promotion, now) => {
      const isReplaced = ({ volume, copy }: Part) =>
        stored && stored.get(volume)?.snapshotId !== copy?.snapshotId;
      if (partsOf(tx, promotion).some(isReplaced)) recheckPromotion(tx, promotion);
      else abandonPromotion(tx, promotion, error, now);
    });
  }

  get #promotion(): StandbyPromotion {
    return this.#session.record;
  }

  get #nodeId(): string {
    return this.#promotion.copy?.nodeId ?? '';
  }

  #list(): Promise<Map<string, StoredStandby>> {
    const { components, signal } = this.#session;
    return listStandbys({ ...components, signal }, this.#nodeId);
  }
}
