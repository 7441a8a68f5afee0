import { type Pacing, TimeSlices } from '../../common/async/time-slices.ts';
import type { EntryProxy } from '../../netdriver/index.ts';
import { Samples } from './samples.ts';

const HELP = {
  swarm_proxy_up: '1 if the proxy of this entry node is running, otherwise 0.',
  swarm_proxy_reloads_total: 'Reloads and restarts of the proxy since the daemon started.',
  swarm_route_requests_total: 'Requests for a route on this node.',
  swarm_route_responses_total: 'Responses of a route on this node, by status class.',
  swarm_route_latency_seconds: 'Mean response time of the recent requests for a route, in seconds.',
  swarm_route_backends: 'Ready tasks to which this node sends the requests for a route.',
} as const;

/** Only an entry node with routes has samples. */
export async function proxyMetrics(pacing: Pacing, proxy: EntryProxy | undefined): Promise<string> {
  const samples = new Samples(HELP);
  const status = proxy?.status();
  if (!proxy || !status) return samples.format();
  samples.add('swarm_proxy_up', {}, status.isUp ? 1 : 0);
  samples.add('swarm_proxy_reloads_total', {}, status.reloads);
  const routes = await proxy.stats();
  const slices = new TimeSlices(pacing, 'metrics: routes');
  for (const { route, serviceName, requests, responses, latencyMs, backends } of routes) {
    const labels = { route, service: serviceName };
    samples.add('swarm_route_requests_total', labels, requests);
    for (const [code, count] of Object.entries(responses))
      samples.add('swarm_route_responses_total', { ...labels, code }, count);
    samples.add('swarm_route_latency_seconds', labels, latencyMs / 1_000);
    samples.add('swarm_route_backends', labels, backends);
    if (slices.isUsedUp) await slices.next();
  }
  return samples.format();
}
