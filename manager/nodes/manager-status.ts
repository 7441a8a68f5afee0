import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../common/async/clock.ts';
import type { Startable } from '../../common/async/startable.ts';
import { errorMessage } from '../../common/errors.ts';
import type { Logger } from '../../common/logger.ts';
import { type ManagerStatus, Reachability } from '../../proto/gen/swarm/types.ts';
import type { ConsensusApi, MemberStatus } from '../consensus/types.ts';
import { StoreLoop } from '../store/store-loop.ts';
import type { Store, WriteTx } from '../store/types.ts';

export interface ManagerStatusWriterComponents {
  readonly store: Store;
  readonly consensus: Pick<ConsensusApi, 'members' | 'onMembers'>;
  readonly clock: Clock;
  readonly logger: Logger;
}

const RETRY_MS = 1_000;

/** Keeps `manager_status` of the nodes as the leader sees the Raft members. */
export class ManagerStatusWriter implements Startable {
  readonly #components: ManagerStatusWriterComponents;
  readonly #loop: StoreLoop;
  #unsubscribe: () => void = () => {};

  constructor(components: ManagerStatusWriterComponents) {
    const { store, consensus, logger } = components;
    this.#components = components;
    const isMember = (id: string) => consensus.members().some(({ nodeId }) => nodeId === id);
    this.#loop = new StoreLoop(components, {
      act: () => store.update((tx) => writeStatuses(tx, consensus.members())),
      // A member may be there before its node is, on the way back from a backup.
      concerns: ({ changes }) =>
        changes.some(
          ({ kind, type, object }) => kind === 'node' && type === 'create' && isMember(object.id),
        ),
      retryMs: RETRY_MS,
      // Most often leadership is gone, and with it this loop, in a moment.
      onFailure: (error) => {
        logger.debug({ err: errorMessage(error) }, 'failed to update the manager statuses');
      },
    });
  }

  async start(): Promise<void> {
    this.#unsubscribe = this.#components.consensus.onMembers(() => this.#loop.fire());
    await this.#loop.start();
  }

  async stop(): Promise<void> {
    this.#unsubscribe();
    await this.#loop.stop();
  }
}

/** Writes the nodes whose status is not that of `members`. */
export function writeStatuses(tx: WriteTx, members: readonly MemberStatus[]): void {
  const byNode = new Map(members.map((member) => [member.nodeId, member]));
  for (const node of [...tx.all('node')]) {
    const managerStatus = statusOf(byNode.get(node.id));
    if (!isDeepStrictEqual(managerStatus, node.managerStatus)) {
      tx.update('node', { ...node, managerStatus });
    }
  }
}

function statusOf(member: MemberStatus | undefined): ManagerStatus | undefined {
  if (!member) return undefined;
  const { raftId, addr, leader, reachable } = member;
  const reachability = reachable ? Reachability.REACHABLE : Reachability.UNREACHABLE;
  return { raftId, addr, leader, reachability };
}
