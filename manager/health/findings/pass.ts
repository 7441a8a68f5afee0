import { type Pacing, type Steps, TimeSlices } from '../../../common/async/time-slices.ts';
import type { Node } from '../../../proto/gen/swarm/objects.ts';
import type { ReadTx } from '../../store/types.ts';
import { nodeInfoOf } from '../../workloads/scheduler/explain.ts';
import type { NodeInfo } from '../../workloads/scheduler/node-info.ts';
import type { Context, RaftView } from './context.ts';

export interface DiagnoseComponents extends Pacing {
  readonly view: <T>(read: (tx: ReadTx) => T) => T;
  readonly raft: RaftView;
  readonly answers?: Context['answers'];
}

/** One walk over the store. It computes the load of each node at most once. */
export class Pass {
  readonly #components: DiagnoseComponents;
  readonly #slices: TimeSlices;
  readonly #nodes = new Map<string, NodeInfo>();
  #hasAllNodes = false;

  constructor(components: DiagnoseComponents) {
    this.#components = components;
    this.#slices = new TimeSlices(components, 'findings: diagnose');
  }

  async step<T>(read: (context: Context) => T): Promise<T> {
    if (this.#slices.isUsedUp) await this.#slices.next();
    const { view, clock, raft, answers } = this.#components;
    return view((tx) => read({ tx, now: clock.now(), nodes: this.#nodes, raft, answers }));
  }

  steps<T>(read: (tx: ReadTx, now: number) => Steps<T>): Promise<T> {
    const { view, clock } = this.#components;
    return this.#slices.run(view((tx) => read(tx, clock.now())));
  }

  async loadNode(node: Node): Promise<void> {
    this.#nodes.set(node.id, await this.step(({ tx }) => nodeInfoOf(tx, node)));
  }

  async loadAllNodes(): Promise<void> {
    if (this.#hasAllNodes) return;
    this.#hasAllNodes = true;
    for (const node of await this.step(({ tx }) => [...tx.all('node')])) await this.loadNode(node);
  }
}
