import { json } from 'node:stream/consumers';
import type { DistributionInspect } from '../../common/api/docker/distribution.ts';
import type { ServiceSpec } from '../../common/api/docker/service-spec.ts';
import type { FieldChange } from '../../common/api/stacks/stack.ts';
import { ifSameTag, imageOf, withTag } from '../../common/docker/images/pin.ts';
import { splitReference } from '../../common/docker/images/reference.ts';
import type { ApiClient } from '../client/client.ts';
import { registryAuth } from '../images/registry-auth.ts';
import type { Context } from '../output/context.ts';

/** For all lookups together: an unreachable node or registry must not delay the command. */
const TIMEOUT_MS = 2000;

/** The change of image if the deployed tag has moved, and a node has pulled its new digest. */
export async function pulledImage(
  context: Context,
  written: string,
  deployed: ServiceSpec | undefined,
): Promise<FieldChange[]> {
  const From = ifSameTag(imageOf(deployed), written)?.image;
  const current = From && splitReference(From).digest;
  if (written.includes('@') || !current) return [];
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const digestOf = (api: ApiClient, image: string, options: Parameters<ApiClient['stream']>[2]) =>
    api
      .stream('GET', `/distribution/${image}/json`, { ...options, signal })
      .then(async (response) => ((await json(response)) as DistributionInspect).Descriptor.digest)
      .catch(() => undefined);
  const cluster = await context.api.ofCluster();
  const onNodes = (image: string) => digestOf(cluster, image, { query: { local: 1 } });
  const tag = withTag(written);
  if ((await onNodes(tag)) === current) return [];
  // The nodes' other digest may be an older one, so the registry decides.
  const headers = { 'X-Registry-Auth': await registryAuth(tag, context) };
  const latest = await digestOf(context.api, tag, { headers });
  if (!latest || latest === current) return [];
  const To = `${tag}@${latest}`;
  return (await onNodes(To)) ? [{ Path: 'TaskTemplate.ContainerSpec.Image', From, To }] : [];
}
