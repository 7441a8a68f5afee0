import type { FastifyRequest } from 'fastify';
import type {
  DistributionInspect,
  TagVersion,
} from '../../../../common/api/docker/distribution.ts';
import { errorMessage, isSwarmError } from '../../../../common/base/errors.ts';
import { splitReference } from '../../../../common/docker/images/reference.ts';
import { IMAGE_LIMITS } from '../../../../common/limits/image.ts';
import { callerOf, clientRequestOf } from '../../access/caller.ts';
import type { ApiComponents } from '../../components.ts';
import type { SwarmNodeApi } from '../../node-api.ts';
import { type PeerImages, type ReportedVersion, rankDigests } from '../../tag-versions.ts';
import { inspectOf, ownVersions } from './own-versions.ts';
import { runningVersions } from './running-versions.ts';

const REFUSALS = ['SWM_NOT_FOUND', 'SWM_UNAUTHENTICATED', 'SWM_PERMISSION_DENIED'] as const;

/**
 * The answer to a lookup that failed with `error`: the latest version that a node has. After an error the
 * Docker CLI would drop the digest, and so replace the service's tasks.
 */
export async function lastKnown(
  components: ApiComponents,
  request: FastifyRequest,
  name: string,
  error: unknown,
): Promise<DistributionInspect | undefined> {
  const local = await components.node.engine.images.localDistribution(name);
  const latest = name.includes('@') ? undefined : await latestOfTag(components, request, name);
  const known = latest ?? (local && inspectOf(local));
  if (!known) return undefined;
  // A user built, loaded or pulled it here to deploy it, and the other nodes get it from this one.
  const isIntended =
    local?.origin === 'local' || (local?.origin === 'pulled' && isSwarmError(error, ...REFUSALS));
  if (isIntended && known.Descriptor.digest === local.digest && !known.NewerDigest) return known;
  return { ...known, RegistryError: errorMessage(error) };
}

async function latestOfTag(
  { node, peerImages }: ApiComponents,
  request: FastifyRequest,
  tag: string,
): Promise<DistributionInspect | undefined> {
  const peers = node.manager ? peerImages?.(request) : undefined;
  const isLocal = ({ Source }: TagVersion) => Source === 'local';
  const own = (await ownVersions(node, tag)).map((one) => ({ ...one, isFromManager: true }));
  const others = (await peers?.versions(tag)) ?? [];
  const stored = [...own, ...(own.some(isLocal) ? others.filter((one) => !isLocal(one)) : others)];
  const user = callerOf(clientRequestOf(request.raw))?.Name;
  // A restarted task must not outdate the image that was built to replace its own.
  const running = stored.some(isLocal)
    ? []
    : (node.manager?.readLocal((tx) => runningVersions(tx, tag, user)) ?? []);
  return firstAvailable(node, peers, splitReference(tag).name, [...stored, ...running]);
}

async function firstAvailable(
  node: SwarmNodeApi,
  peers: PeerImages | undefined,
  repository: string,
  versions: readonly ReportedVersion[],
): Promise<DistributionInspect | undefined> {
  const find = async (reference: string) => {
    const local = await node.engine.images.localDistribution(reference);
    return local ? inspectOf(local) : peers?.find(reference);
  };
  for (const [rank, { digest, newer }] of rankDigests(versions).entries()) {
    const reported = versions.find(({ Digest, Image }) => Digest === digest && Image)?.Image;
    // A node that got the image from a peer, or for another tag, knows only its digest.
    const image =
      reported ?? (rank < IMAGE_LIMITS.tagVersions.max && (await find(`${repository}@${digest}`)));
    if (!image) continue;
    const { Descriptor, Platforms = null } = image;
    return {
      Descriptor: { ...Descriptor, digest },
      Platforms,
      ...(newer && { NewerDigest: newer }),
    };
  }
  return undefined;
}
