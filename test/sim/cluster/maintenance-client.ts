import { errorMessage, SwarmError } from '../../../common/base/errors.ts';
import { type Random, randomInt } from '../../../common/base/random.ts';
import { moveIn } from '../../../manager/model/services/slots.ts';
import { isRunnable } from '../../../manager/model/tasks/tasks.ts';
import type { ControlApi } from '../../../manager/server/operations.ts';
import type { RebalanceRequest } from '../../../proto/gen/swarm/control.ts';
import { NodeSpec_Availability as Availability } from '../../../proto/gen/swarm/specs.ts';
import { Violation, type World } from '../world/world.ts';
import type { ManagerLife } from './manager-life.ts';
import type { SimCluster } from './sim-cluster.ts';

const PAUSE_MS = [500, 5_000] as const;
const ALL: RebalanceRequest = { serviceIds: [], excludedNodeIds: [], dryRun: false };
/** A failure or an update that is left over from the faults may cut a rebalance short. */
const MAX_FINAL_REBALANCES = 5;

/** An operator who drains nodes, activates them again, and rebalances the services. */
export class MaintenanceClient {
  readonly #world: World;
  readonly #cluster: SimCluster;
  readonly #random: Random;
  #stopped = false;
  #isAsking = false;
  #finalRebalances = 0;
  #isBalanced = false;

  constructor(components: { readonly world: World; readonly cluster: SimCluster }) {
    this.#world = components.world;
    this.#cluster = components.cluster;
    this.#random = this.#world.random();
  }

  start(): void {
    this.#world.schedule(randomInt(this.#random, ...PAUSE_MS), () => {
      if (this.#stopped) return;
      const life = this.#pick(this.#cluster.managers.filter(({ life }) => life?.ready))?.life;
      if (life) this.#act(life);
      this.start();
    });
  }

  stop(): void {
    this.#stopped = true;
  }

  /**
   * To be polled once the services have converged: rebalances until a rebalance moves nothing. Returns
   * what is still missing, or ''.
   */
  missing(life: ManagerLife): string {
    const tasks = life.store.view((tx) => [...tx.all('task')]).filter(isRunnable);
    const moving = tasks.find(({ plannedMove }) => plannedMove) ?? moveIn(tasks)?.old;
    if (moving) return `the move of task ${moving.id} does not end`;
    if (this.#isBalanced) return '';
    if (this.#finalRebalances > MAX_FINAL_REBALANCES) {
      throw new Violation(`${this.#finalRebalances} rebalances in a row have moved tasks`);
    }
    if (!this.#isAsking) void this.#rebalanceAll(life);
    return 'a rebalance that moves nothing';
  }

  async #rebalanceAll(life: ManagerLife): Promise<void> {
    this.#isAsking = true;
    await this.#perform(life, 'final rebalance', async (control) => {
      const { moves } = await control.rebalanceServices(ALL);
      if (moves.length === 0) this.#isBalanced = true;
      else this.#finalRebalances++;
      return `${moves.length} moves`;
    });
    this.#isAsking = false;
  }

  #act(life: ManagerLife): void {
    const workers = life.store.view((tx) => [...tx.all('node')]).filter(({ id }) => id[0] === 'n');
    const node = this.#pick(workers);
    if (!node?.spec) return;
    const { id, spec, meta } = node;
    if (spec.availability !== Availability.ACTIVE) {
      const active = { ...spec, availability: Availability.ACTIVE };
      void this.#perform(life, `activate ${id}`, async (control) => {
        await control.updateNode({ nodeId: id, version: meta?.version, spec: active });
        return `${(await control.rebalanceServices(ALL)).moves.length} moves`;
      });
    } else if (this.#random.float() < 0.5) {
      const request = { nodeId: id, moveVolumes: this.#random.float() < 0.5 };
      void this.#perform(life, `drain ${id}`, (control) =>
        control.drainNode(request).then(() => 'ok'),
      );
    } else {
      const request = { ...ALL, maxMoves: randomInt(this.#random, 0, 6) };
      void this.#perform(life, 'rebalance', async (control) => {
        return `${(await control.rebalanceServices(request)).moves.length} moves`;
      });
    }
  }

  async #perform(
    life: ManagerLife,
    what: string,
    act: (control: ControlApi) => Promise<string>,
  ): Promise<void> {
    const outcome = await act(life.manager!.control).catch((error) => {
      if (!(error instanceof SwarmError) && life.consensus) this.#world.fail(error);
      return errorMessage(error);
    });
    this.#world.log('user', 'control', `${what} at ${life.host.name}: ${outcome}`);
  }

  #pick<T>(from: readonly T[]): T | undefined {
    return from[randomInt(this.#random, 0, from.length - 1)];
  }
}
