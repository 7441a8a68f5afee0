import type { RoutedPort } from '../../proto/gen/swarm/gossip.ts';
import type { Endpoint, Task } from '../../proto/gen/swarm/objects.ts';
import type { EndpointSpec } from '../../proto/gen/swarm/specs.ts';
import { PORT_MAX } from '../net/port.ts';
import { isIngressPort } from './published-ports.ts';

/** The TCP ports on which tasks accept connections from entry nodes. */
export function routedPortsOf(spec: EndpointSpec | undefined): readonly number[] {
  return spec?.routed?.ports ?? [];
}

export function isRouted(spec: EndpointSpec | undefined): boolean {
  return routedPortsOf(spec).length > 0;
}

/** How many stop grace periods a stop may take: a routed task gets one for its requests before the signal. */
export function gracePeriodsOf({ endpoint }: Pick<Task, 'endpoint'>): number {
  return isRouted(endpoint?.spec) ? 2 : 1;
}

/** Whether tasks are attached to the ingress network. */
export function usesIngress(spec: EndpointSpec | undefined): boolean {
  return isRouted(spec) || (spec?.ports.some(isIngressPort) ?? false);
}

/**
 * On a task's ingress address, a published number leads to its own target, so a routed port with that
 * number gets an alias. Managers and agents of any release must derive the same aliases.
 */
export function dialPortsOf(endpoint: Endpoint | undefined): RoutedPort[] {
  const routed = routedPortsOf(endpoint?.spec);
  if (routed.length === 0) return [];
  const published = new Set(endpoint?.ports.filter(isIngressPort).map((one) => one.publishedPort));
  let alias = PORT_MAX;
  return routed.map((targetPort) => {
    if (!published.has(targetPort)) return { targetPort, dialPort: targetPort };
    while (published.has(alias) || routed.includes(alias)) alias--;
    return { targetPort, dialPort: alias-- };
  });
}
