import type {
  DistributionInspect,
  TagVersion,
} from '../../../../common/api/docker/distribution.ts';
import type { SwarmNodeApi } from '../../node-api.ts';

type Distribution = Awaited<ReturnType<SwarmNodeApi['engine']['images']['distribution']>>;

export async function ownVersions(node: SwarmNodeApi, tag: string): Promise<TagVersion[]> {
  return (await node.engine.images.localVersions(tag)).map(({ digest, image, seenAt, source }) => ({
    Digest: digest,
    Source: source,
    SeenAt: seenAt,
    Image: image && inspectOf(image),
  }));
}

export function inspectOf({
  mediaType,
  digest,
  size,
  platforms,
}: Distribution): DistributionInspect {
  return {
    Descriptor: { mediaType, digest, size },
    Platforms: platforms.length > 0 ? platforms : null,
  };
}
