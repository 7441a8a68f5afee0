// A revision outlives `rmi` of its built images, which nodes would then seek in a registry.

import type { FastifyRequest } from 'fastify';
import { deferred } from '../../../../common/async/deferred.ts';
import { failedPrecondition, isSwarmError } from '../../../../common/base/errors.ts';
import { isUnknownManifest, mayBeBuilt } from '../../../../common/docker/images/pin.ts';
import { decodeRegistryAuth } from '../../../../common/docker/images/registry-auth.ts';
import { uploadOwner } from '../../../../common/docker/images/uploaded-images.ts';
import { containersIn } from '../../../../common/workloads/tasks/containers.ts';
import { contentOf, findStack, type ReadTx, rollbackTarget } from '../../../../manager/index.ts';
import type { RollbackStackRequest } from '../../../../proto/gen/swarm/control.ts';
import type { ContainerSpec } from '../../../../proto/gen/swarm/specs.ts';
import type { ApiComponents } from '../../components.ts';
import { requireManager } from '../../guards.ts';
import type { Presence } from '../../tag-versions.ts';

const REBUILD = 'Deploy the source of that revision with "swarmctl stack deploy --build".';

/** Throws SWM_FAILED_PRECONDITION if a built image is gone. Resolves with warnings where that is uncertain. */
export async function checkRollbackImages(
  components: ApiComponents,
  request: FastifyRequest,
  rollback: RollbackStackRequest,
): Promise<string[]> {
  const manager = requireManager(components.node);
  const containers = await manager.read((tx) => restoredBuilds(tx, rollback));
  const presences = await Promise.all(containers.map((one) => locate(components, request, one)));
  const imagesThatAre = (presence: Presence) =>
    containers.filter((_, i) => presences[i] === presence).map(({ image }) => image.split('@')[0]);
  const absent = imagesThatAre('absent');
  if (absent.length > 0) {
    const target = rollback.revision ? `revision ${rollback.revision}` : 'its previous revision';
    throw failedPrecondition(
      `cannot roll back stack ${rollback.name} to ${target}: no node has its built image ${absent.join(' or ')} any more`,
      REBUILD,
    );
  }
  return imagesThatAre('unknown').map(
    (image) => `no reachable node has image ${image}, so its tasks may fail to start`,
  );
}

/** One container for each built image that the rollback brings back. */
function restoredBuilds(tx: ReadTx, { name, revision }: RollbackStackRequest): ContainerSpec[] {
  const stack = findStack(tx, name);
  if (!stack) return [];
  const current = tx
    .find('service', { stack: name })
    .flatMap(({ spec }) => containersIn(spec?.task));
  const inUse = new Set(current.map(({ image }) => image));
  const restored = contentOf(tx, rollbackTarget(stack, revision))
    .entries.flatMap(({ service }) => [
      ...(service?.preStart ?? []),
      ...containersIn(service?.spec?.task),
    ])
    .filter(({ image }) => mayBeBuilt(image) && !inUse.has(image));
  return [...new Map(restored.map((one) => [one.image, one])).values()];
}

async function locate(
  components: ApiComponents,
  request: FastifyRequest,
  container: ContainerSpec,
): Promise<Presence> {
  const onNodes = await presenceOnNodes(components, request, container.image);
  if (onNodes === 'present') return onNodes;
  const inRegistry = await presenceInRegistry(components, container);
  return inRegistry === 'absent' ? onNodes : inRegistry;
}

async function presenceOnNodes(
  { node, peerImages }: ApiComponents,
  request: FastifyRequest,
  image: string,
): Promise<Presence> {
  const { images } = node.engine;
  if (await images.localDistribution(image)) return 'present';
  const nodeIds = requireManager(node).readLocal((tx) => [...tx.all('node')].map(({ id }) => id));
  // The lookup by name misses an untagged image, and `holders` does not report unreachable nodes.
  const [byName, holders] = await Promise.all([
    peerImages?.(request)?.presence(image),
    images.holders(image, nodeIds),
  ]);
  return holders.length > 0 ? 'present' : (byName ?? 'unknown');
}

/** A built image may have been pushed, and a commit hash looks like a build's tag. */
async function presenceInRegistry(
  { node }: ApiComponents,
  { image, pullOptions }: ContainerSpec,
): Promise<Presence> {
  // Users can push neither to Docker Hub's official repositories nor to those of uploads.
  if (!image.includes('/') || uploadOwner(image)) return 'absent';
  const auth = decodeRegistryAuth(pullOptions?.registryAuth ?? '');
  const overdue = deferred<never>();
  try {
    await Promise.race([
      node.engine.images.distribution(image, auth, overdue.reject),
      overdue.promise,
    ]);
    return 'present';
  } catch (error) {
    return isSwarmError(error, 'SWM_NOT_FOUND') && isUnknownManifest(error) ? 'absent' : 'unknown';
  }
}
