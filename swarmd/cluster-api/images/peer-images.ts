import type { DistributionInspect, TagVersion } from '../../../common/api/docker/distribution.ts';
import { IMAGE_LIMITS } from '../../../common/limits/image.ts';
import * as is from '../../../common/system/storage/shape.ts';
import { NodeRole } from '../../../proto/gen/swarm/types.ts';
import type { PeerImages } from '../../api/tag-versions.ts';
import type { ClusterCall } from '../../node-rpc/cluster-call.ts';

/** A node's resolutions, as many pins, and the tag itself. */
const VERSIONS_MAX = 2 * IMAGE_LIMITS.tagVersions.max + 1;

const DIGEST: is.Shape<string> = (value, path) => {
  if (/^sha256:[0-9a-f]{64}$/.test(is.string(value, path))) return value as string;
  throw new Error(`${path} is not a digest`);
};
const IMAGE = is.object<DistributionInspect>({
  Descriptor: is.object({ mediaType: is.string, digest: DIGEST, size: is.number }),
});
const VERSIONS = is.listOf(
  is.object<TagVersion>({
    Digest: DIGEST,
    Source: is.oneOf('registry', 'pulled', 'local', 'pinned'),
    SeenAt: is.number,
    Image: is.optional(IMAGE),
  }),
);

export function peerImages(
  call: ClusterCall,
  nodes = call.nodes.filter(({ id }) => id !== call.own.id),
): PeerImages {
  const ask = async (name: string, query: string) => {
    const { answers } = await call.askAll({ path: `/distribution/${name}/json?${query}` }, nodes);
    return answers.flatMap(({ json, node }) => {
      const role = call.manager.readLocal((tx) => tx.get('node', node.id)?.role);
      return versionsIn(json).map((one) => ({ ...one, isFromManager: role === NodeRole.MANAGER }));
    });
  };
  return {
    versions: (tag) => ask(tag, 'local=1&versions=1'),
    find: async (reference) =>
      (await ask(reference, 'local=1')).find(({ Digest }) => reference.endsWith(Digest))?.Image,
    async presence(reference) {
      const path = `/distribution/${reference}/json?local=1`;
      const { answers, unreachable } = await call.askAll({ path }, nodes);
      if (answers.some(({ status }) => status === 200)) return 'present';
      const isCertain = unreachable.length === 0 && answers.every(({ status }) => status === 404);
      return isCertain ? 'absent' : 'unknown';
    },
  };
}

/** Empty for an error or an invalid response. Nodes before 0.5.0 always answer with one image. */
function versionsIn(json: unknown): TagVersion[] {
  try {
    const { Versions } = json as { Versions?: unknown[] };
    if (Versions) return VERSIONS(Versions.slice(0, VERSIONS_MAX), '');
    const Image = IMAGE(json, '');
    return [{ Digest: Image.Descriptor.digest, Source: 'pinned', SeenAt: 0, Image }];
  } catch {
    return [];
  }
}
