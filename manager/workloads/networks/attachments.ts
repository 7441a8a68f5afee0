import { failedPrecondition, forbidden, invalid, SwarmError } from '../../../common/base/errors.ts';
import { newId } from '../../../common/base/ids.ts';
import { CLUSTER_LIMITS } from '../../../common/limits/cluster.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import { unaryHandler } from '../../../common/system/grpc/stream.ts';
import type {
  AttachNetworkRequest,
  ResourceAllocatorServer,
} from '../../../proto/gen/swarm/dispatcher.ts';
import { Task } from '../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import { callerOf } from '../../access/ca/index.ts';
import { type ControlContext, now } from '../../admission/write.ts';
import { missingEncryption, requireNetwork } from '../../model/networks/networks.ts';
import type { ReadTx } from '../../store/types.ts';
import { requireFreeAddress, takeRequested } from '../allocator/addresses.ts';

/** Of one node: each is a task in the store of every manager, and takes an address. */
const ATTACHMENTS_MAX = CLUSTER_LIMITS.nodeAttachments.max;

/**
 * Attaches a container of `nodeId` to a network of the swarm: a task without a service, which gets its
 * addresses like any other and is never run. Resolves with the task's id. The node knows what it runs:
 * an attachment of the same container from before is over when it asks for another.
 * Throws SWM_NOT_FOUND, SWM_PERMISSION_DENIED for a network that is not attachable,
 * SWM_FAILED_PRECONDITION for an encrypted one where the node cannot encrypt, SWM_CONFLICT for an address that
 * is taken, SWM_INVALID_ARGUMENT for one that the network does not have, SWM_RESOURCE_EXHAUSTED when none is free.
 */
export async function attachNetwork(
  context: ControlContext,
  nodeId: string,
  { containerId, config }: AttachNetworkRequest,
): Promise<string> {
  const target = config?.target ?? '';
  refuseOutsize(containerId, config);
  const id = newId(context.random);
  await context.store.update((tx) => {
    const network = requireNetwork(tx, target);
    if (!network.spec?.attachable) {
      throw forbidden(`network ${target} not manually attachable`);
    }
    const missing = missingEncryption(network, tx.get('node', nodeId));
    if (missing) {
      throw failedPrecondition(
        `network ${target} is encrypted, and the kernel of this node lacks ${missing}`,
      );
    }
    const before = tx
      .find('task', { networkId: network.id })
      .filter((task) => task.nodeId === nodeId && containerOf(task) === containerId);
    for (const task of before) tx.remove('task', task.id);
    if (countAttachments(tx, nodeId) >= ATTACHMENTS_MAX) {
      const message = `node ${nodeId} has ${ATTACHMENTS_MAX} containers on swarm networks, which is the limit`;
      throw new SwarmError('SWM_RESOURCE_EXHAUSTED', message);
    }
    // The allocator would only let the container wait for an address that it cannot have.
    const addresses = config?.addresses ?? [];
    if (addresses.length > 0) takeRequested(tx, network, addresses, id);
    else requireFreeAddress(tx, network);
    const networks = [{ ...config, target: network.id }];
    const spec = {
      runtime: { $case: 'attachment' as const, attachment: { containerId } },
      networks,
    };
    const status = { state: TaskState.NEW, message: 'created', timestamp: now(context) };
    const desiredState = TaskState.RUNNING;
    tx.create('task', Task.fromPartial({ id, nodeId, spec, status, desiredState }));
  });
  return id;
}

/** What no engine asks for; the allocator then looks at the addresses. */
function refuseOutsize(containerId: string, config: AttachNetworkRequest['config']): void {
  const { aliases = [], addresses = [] } = config ?? {};
  if (containerId === '') throw invalid('the container has no id');
  const names = [...aliases, ...addresses];
  checkLimit(CLUSTER_LIMITS.attachmentNames, 'Aliases', names.length);
  checkLimit(CLUSTER_LIMITS.attachmentName, 'Container', containerId.length);
  for (const { length } of names) checkLimit(CLUSTER_LIMITS.attachmentName, 'Aliases', length);
}

function countAttachments(tx: ReadTx, nodeId: string): number {
  return tx.find('task', { nodeId }).filter((task) => containerOf(task) !== undefined).length;
}

/** Throws SWM_NOT_FOUND, SWM_PERMISSION_DENIED for the attachment of another node. */
export async function detachNetwork(
  context: ControlContext,
  nodeId: string,
  attachmentId: string,
): Promise<void> {
  await context.store.update((tx) => {
    const task = tx.get('task', attachmentId);
    if (!task || containerOf(task) === undefined) {
      throw new SwarmError('SWM_NOT_FOUND', `attachment ${attachmentId} not found`);
    }
    if (task.nodeId !== nodeId) {
      throw forbidden(
        `attachment ${attachmentId} belongs to node ${task.nodeId}, not to node ${nodeId}`,
      );
    }
    tx.remove('task', attachmentId);
  });
}

/** `context` throws SWM_NOT_LEADER where nothing can be written. */
export function resourceAllocatorService(context: () => ControlContext): ResourceAllocatorServer {
  return {
    attachNetwork: unaryHandler(async (call) => ({
      attachmentId: await attachNetwork(context(), callerOf(call).nodeId, call.request),
    })),
    detachNetwork: unaryHandler(async (call) => {
      await detachNetwork(context(), callerOf(call).nodeId, call.request.attachmentId);
      return {};
    }),
  };
}

/** The container that a task attaches; undefined for tasks that run one of their own. */
function containerOf({ spec }: Task): string | undefined {
  return spec?.runtime?.$case === 'attachment' ? spec.runtime.attachment.containerId : undefined;
}
