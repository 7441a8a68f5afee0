import { SwarmError } from '../../../common/base/errors.ts';
import { WebhookSpec } from '../../../proto/gen/swarm/alerts.ts';
import type { World } from '../world/world.ts';
import type { SimCluster } from './sim-cluster.ts';

/** The other runs cover a swarm without webhooks, and cost less. */
const SHARE_OF_RUNS = 1 / 3;

/** Creates a webhook for the cluster's model receiver in some runs. */
export function createWebhook(world: World, cluster: SimCluster): void {
  if (world.random().float() >= SHARE_OF_RUNS) return;
  const spec = WebhookSpec.fromPartial({
    annotations: { name: 'ops' },
    url: 'http://receiver.invalid/',
  });
  cluster
    .leader()
    ?.life?.manager?.control.createWebhook({ spec })
    .catch((error) => {
      if (!(error instanceof SwarmError)) world.fail(error);
    });
}
