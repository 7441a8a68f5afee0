import { isSwarmError } from '../../../../common/base/errors.ts';
import type { RemoveNodeRequest } from '../../../../proto/gen/swarm/control.ts';
import type { Node } from '../../../../proto/gen/swarm/objects.ts';
import { NodeSpec_Availability } from '../../../../proto/gen/swarm/specs.ts';
import {
  type Attempt,
  type Controller,
  type ControllerComponents,
  type Key,
  keysFor,
} from '../../../controller/controller.ts';
import type { ReadTx, StoreChange } from '../../../store/types.ts';

/**
 * How long a node may take from its certificate to its first session. It is a matter of seconds; but
 * a machine goes on trying for as long as its daemon runs, and after each start of it, so that one
 * which was switched off in the middle, or cut off overnight, is still let in. After a day, as long
 * as tasks are waited for that run on a node which is away, somebody has given it up.
 */
export const ABANDONED_AFTER_MS = 24 * 60 * 60 * 1000;

export interface JoinReaperComponents extends ControllerComponents {
  readonly consensus: { members(): readonly { readonly nodeId: string }[] };
  readonly control: { removeNode(request: RemoveNodeRequest): Promise<unknown> };
}

/**
 * Whether a node got a certificate and nothing more: it never introduced itself, is no manager among
 * `members`, and no user has made it his own by a name, a label, or another role or availability.
 */
export function isAbandonedJoin(node: Node, members: ReadonlySet<string>): boolean {
  const { description, certificate, spec } = node;
  if (description || members.has(node.id) || !certificate || !spec) return false;
  const { name = '', labels = {} } = spec.annotations ?? {};
  if (name !== '' || Object.keys(labels).length > 0) return false;
  return (
    spec.desiredRole === certificate.role && spec.availability === NodeSpec_Availability.ACTIVE
  );
}

/**
 * Removes the nodes that never arrived, while this manager leads: what is left of joins that failed
 * and could not be withdrawn. The time counts from when this leader first saw the node, by its
 * monotonic clock. So nobody is judged by a time at which nobody led, by a backup that is old, or by
 * a clock that was set; a new leader waits anew.
 */
export class JoinReaper implements Controller {
  readonly name = 'join-reaper';
  readonly backoff = { initialMs: 60_000, maxMs: 60_000 };
  readonly #components: JoinReaperComponents;
  readonly #removeAt = new Map<string, number>();

  constructor(components: JoinReaperComponents) {
    this.#components = components;
  }

  initialKeys(tx: ReadTx): Key[] {
    return keysFor(
      'node',
      [...tx.all('node')].filter(({ description }) => !description),
    );
  }

  keysOf({ kind, object }: StoreChange): Key[] {
    const isJoining = kind === 'node' && (!object.description || this.#removeAt.has(object.id));
    return isJoining ? [{ kind, id: object.id }] : [];
  }

  async reconcile({ id: nodeId }: Key, { wakeIn }: Attempt): Promise<void> {
    const { store, clock, consensus } = this.#components;
    const node = store.view((tx) => tx.get('node', nodeId));
    const members = new Set(consensus.members().map((member) => member.nodeId));
    if (node && isAbandonedJoin(node, members)) {
      const now = clock.monotonic();
      const removeAt = this.#removeAt.get(nodeId) ?? now + ABANDONED_AFTER_MS;
      this.#removeAt.set(nodeId, removeAt);
      if (removeAt > now) return wakeIn(removeAt - now);
      await this.#remove(nodeId);
    }
    this.#removeAt.delete(nodeId);
  }

  async #remove(nodeId: string): Promise<void> {
    const { control, logger } = this.#components;
    try {
      await control.removeNode({ nodeId, force: false });
      logger.info({ nodeId }, 'removed a node that never registered: its join probably failed');
    } catch (error) {
      // It arrived in this moment, or somebody else removed it.
      if (!isSwarmError(error, 'SWM_FAILED_PRECONDITION', 'SWM_NOT_FOUND')) throw error;
    }
  }
}
