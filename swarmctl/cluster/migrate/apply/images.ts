// Brings images to the target before any writer stops, so that they add nothing to the downtime.

import { withImage } from '../../../../common/docker/images/pin.ts';
import { splitReference } from '../../../../common/docker/images/reference.ts';
import { IMPORT_LIMITS } from '../../../../common/limits/import.ts';
import { ignoreNotFound } from '../../../client/client.ts';
import { showProgress } from '../../../output/json-progress.ts';
import { authHeaders, resolveImage } from '../../../service/pin-image.ts';
import type { SourceImage } from '../model.ts';
import { isSchedulable } from '../plan/nodes.ts';
import type { ServicePlan } from '../plan/services.ts';
import { shouldServe } from '../plan/workloads.ts';
import { engineOf, type Session, say } from '../session.ts';

/** Returns the plan with the reference that the image has at the target. */
export async function provideImage(session: Session, plan: ServicePlan): Promise<ServicePlan> {
  const { context, cluster, flags } = session;
  const { spec, copiedImage, homes, workload } = plan;
  const reference = spec.TaskTemplate.ContainerSpec?.Image ?? '';
  if (!copiedImage) {
    // A Compose project stops as a whole, so every pull would add to its downtime.
    const nodes =
      homes.length === 0 && session.source.project
        ? session.target.nodes
            .filter(isSchedulable)
            .slice(0, IMPORT_LIMITS.pulls.max)
            .map(({ ID }) => ID)
        : homes;
    if (nodes.length === 0 || !shouldServe(workload)) return plan;
    say(session, `Pulling the image of ${workload.name}`);
    const headers = await authHeaders(context, spec, flags);
    for (const id of nodes) {
      const query = { fromImage: reference, constraint: `node==${id}` };
      await showProgress(
        await cluster.stream('POST', '/images/create', { query, headers }),
        undefined,
      );
    }
    return plan;
  }
  const has = (image: string) => cluster.get(`/images/${image}/json`).catch(ignoreNotFound);
  const { name: repo, tag = 'latest' } = splitReference(reference);
  const name = `${repo}:${tag}`;
  const id = (await has(copiedImage.id))
    ? copiedImage.id
    : await copyImage(session, copiedImage, name);
  // A tag that the target has may mean another image there.
  if (!(await has(name))) await cluster.post(`/images/${id}/tag`, { query: { repo, tag } });
  return {
    ...plan,
    spec: withImage(spec, await resolveImage({ ...context, api: cluster }, name, id)),
  };
}

/** Returns its ID at the target, which differs if the source uses containerd's image store. */
async function copyImage(
  session: Session,
  { id, nodeId }: SourceImage,
  name: string,
): Promise<string> {
  say(session, `Copying image ${name}`);
  const tar = await engineOf(session, nodeId).api.stream('GET', `/images/${id}/get`);
  let loaded = id;
  try {
    await showProgress(
      await session.cluster.upload('POST', '/images/load', tar),
      undefined,
      ({ stream, status }) => {
        loaded = /Loaded image ID: (sha256:\w+)/.exec(stream ?? status ?? '')?.[1] ?? loaded;
      },
    );
    return loaded;
  } finally {
    tar.destroy();
  }
}
