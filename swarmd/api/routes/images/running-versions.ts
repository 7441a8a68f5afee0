import { taggedName } from '../../../../common/docker/images/pin.ts';
import { splitReference } from '../../../../common/docker/images/reference.ts';
import { owningStackOfTask, type ReadTx } from '../../../../manager/index.ts';
import { TaskState } from '../../../../proto/gen/swarm/types.ts';
import type { ReportedVersion } from '../../tag-versions.ts';

/**
 * The digests that running tasks have for a tag. A spec can pair a tag with any digest, so stacks count
 * only if no other deployer than `user` may write them.
 */
export function runningVersions(
  tx: ReadTx,
  reference: string,
  user: string | undefined,
): ReportedVersion[] {
  const wanted = taggedName(reference);
  const scopes = [...tx.all('user')].flatMap(({ spec }) =>
    spec?.role === 'deployer' && spec.annotations?.name !== user ? [spec.stacks] : [],
  );
  if (scopes.some((stacks) => stacks.length === 0)) return [];
  const untrusted = new Set(scopes.flat());
  return [...tx.all('task')].flatMap((task): ReportedVersion[] => {
    const { meta, serviceId, spec, status } = task;
    if (status?.state !== TaskState.RUNNING || spec?.runtime?.$case !== 'container') return [];
    const { image } = spec.runtime.container;
    const { tag, digest } = splitReference(image);
    if (!tag || !digest || taggedName(image) !== wanted) return [];
    if (!tx.get('service', serviceId) || untrusted.has(owningStackOfTask(tx, task) ?? ''))
      return [];
    const platforms = spec.placement?.platforms;
    const Image = {
      Descriptor: { mediaType: '', digest, size: 0 },
      Platforms: platforms?.length ? platforms : null,
    };
    const SeenAt = meta?.createdAt?.getTime() ?? 0;
    return [{ Digest: digest, Source: 'pinned', SeenAt, Image, isFromManager: true }];
  });
}
