import { errorMessage, SwarmError } from '../../../common/base/errors.ts';
import { type Random, randomInt } from '../../../common/base/random.ts';
import { isActive } from '../../../manager/model/volumes/moves.ts';
import type { ControlApi } from '../../../manager/server/operations.ts';
import type { ReadTx, Store } from '../../../manager/store/types.ts';
import { assertMoves, unfinishedMoves } from '../checks/move-oracle.ts';
import type { World } from '../world/world.ts';
import type { SimCluster } from './sim-cluster.ts';

const PAUSE_MS = [500, 4_000] as const;
const CANCEL = 0.2;

type Request = readonly [what: string, send: (control: ControlApi) => Promise<unknown>];

/** A user who moves the services' volumes between the workers, and cancels some of the moves. */
export class MoveClients {
  readonly #world: World;
  readonly #cluster: SimCluster;
  readonly #random: Random;
  #isStopped = false;

  constructor(components: { readonly world: World; readonly cluster: SimCluster }) {
    this.#world = components.world;
    this.#cluster = components.cluster;
    this.#random = this.#world.random();
  }

  start(): void {
    this.#cluster.storeOracle.onCommit((tx, changes) => assertMoves(tx, changes, this.#cluster));
    this.#actLater();
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** What moves have left behind in the leader's store and on the workers; '' if nothing. */
  unfinished(store: Store, lost: ReadonlySet<unknown>): string {
    const { workers } = this.#cluster;
    const names = workers.filter((worker) => lost.has(worker)).map(({ name }) => name);
    return store.view((tx) => unfinishedMoves(tx, this.#cluster, names));
  }

  #actLater(): void {
    this.#world.schedule(randomInt(this.#random, ...PAUSE_MS), () => {
      if (this.#isStopped) return;
      this.#act();
      this.#actLater();
    });
  }

  #act(): void {
    const life = this.#pick(this.#cluster.managers.filter(({ life }) => life?.ready))?.life;
    const request = life?.store.view((tx) => this.#choose(tx));
    if (!life?.manager || !request) return;
    const [what, send] = request;
    const log = (outcome: string) =>
      this.#world.log('user', 'control', `${what} at ${life.host.name}: ${outcome}`);
    send(life.manager.control).then(
      () => log('ok'),
      (error) => {
        log(errorMessage(error));
        if (!(error instanceof SwarmError) && life.consensus) this.#world.fail(error);
      },
    );
  }

  #choose(tx: ReadTx): Request | undefined {
    const move = this.#pick([...tx.all('move')].filter(isActive));
    if (move && this.#random.float() < CANCEL) {
      return [`cancel ${move.id}`, (control) => control.cancelVolumeMove({ moveId: move.id })];
    }
    const claim = this.#pick([...tx.all('claim')].filter(({ owners }) => owners.length > 0));
    const target = this.#pick(this.#cluster.workers.filter(({ name }) => name !== claim?.nodeId));
    if (!claim || !target) return undefined;
    const request = { volume: claim.volume, fromNodeId: claim.nodeId, toNodeId: target.name };
    return [`move ${claim.id} to ${target.name}`, (control) => control.moveVolume(request)];
  }

  #pick<T>(from: readonly T[]): T | undefined {
    return from[randomInt(this.#random, 0, from.length - 1)];
  }
}
