// An allow list belongs to the service, not to a version of it: a change applies to the tasks that run.
import { allowListOf, hasAllowList, withAllowList } from '../../../common/edge/allow-lists.ts';
import { isIngressPort } from '../../../common/edge/published-ports.ts';
import { allowsMore } from '../../../common/edge/routes/ranges.ts';
import type { Endpoint, Task } from '../../../proto/gen/swarm/objects.ts';
import type { EndpointSpec } from '../../../proto/gen/swarm/specs.ts';
import type { PortConfig } from '../../../proto/gen/swarm/types.ts';
import { isSameEndpointSpec } from '../../store/encoding/shared-parts.ts';

type Ports = readonly PortConfig[];

/** What identifies a port from one spec to the next: its number, or else its target. */
export function portIdentity(port: PortConfig): string {
  const { protocol, publishedPort, targetPort } = port;
  if (publishedPort !== 0) return `${protocol}/${publishedPort}`;
  return `${protocol}/0/${targetPort}/${isIngressPort(port)}`;
}

/** Finds each of `own` among `others`: the same port, or else a restricted one that was renumbered. */
export function counterpartsIn(
  others: Ports,
  own: Ports,
): (port: PortConfig) => PortConfig | undefined {
  const restricted = others.filter(hasAllowList);
  const same = new Map([...others, ...restricted].map((port) => [portIdentity(port), port]));
  const kept = new Set(own.map(portIdentity));
  const targetOf = ({ protocol, targetPort }: PortConfig) => `${protocol}/${targetPort}`;
  const renumbered = new Map(
    restricted.filter((port) => !kept.has(portIdentity(port))).map((one) => [targetOf(one), one]),
  );
  return (port) => same.get(portIdentity(port)) ?? renumbered.get(targetOf(port));
}

/**
 * The lists that the `ports` of another version get from the `current` ones. A port that has changed may rely on
 * the list that it had, so it is never widened; with `onlyNarrows`, none is.
 */
export function currentAllowLists(
  ports: Ports,
  current: Ports,
  { onlyNarrows = false } = {},
): (readonly string[])[] {
  const counterpartOf = counterpartsIn(current, ports);
  const narrows = new Map<string, boolean>();
  return ports.map((port) => {
    const other = counterpartOf(port);
    const [own, now] = [allowListOf(port), allowListOf(other)];
    if (!other) return own;
    const isSame =
      other.targetPort === port.targetPort && other.publishedPort === port.publishedPort;
    if (isSame && !onlyNarrows) return now;
    const pair = `${own} ${now}`;
    if (!narrows.has(pair)) narrows.set(pair, allowsMore(own, now));
    return narrows.get(pair) ? now : own;
  });
}

/** The endpoint of a task or a stable version, with the lists of `current`. Itself if it has them. */
export function withCurrentAllowLists(endpoint: Endpoint, current: Endpoint | undefined): Endpoint {
  const wanted = current?.ports ?? [];
  if (!wanted.some(hasAllowList) && !endpoint.ports.some(hasAllowList)) return endpoint;
  const lists = currentAllowLists(endpoint.ports, wanted);
  const ports = endpoint.ports.map((port, index) => {
    const cidrs = [...(lists[index] ?? [])];
    return cidrs.join() === allowListOf(port).join() ? port : { ...port, allow: { cidrs } };
  });
  return ports.every((port, i) => port === endpoint.ports[i]) ? endpoint : { ...endpoint, ports };
}

export function hasRestrictedPort({ endpoint }: Pick<Task, 'endpoint'>): boolean {
  return endpoint?.ports.some(hasAllowList) ?? false;
}

/** Whether the specs differ at most in their allow lists. */
export function isSameButForAllowLists(a?: EndpointSpec, b?: EndpointSpec): boolean {
  return isSameEndpointSpec(a, b) || isSameEndpointSpec(unrestricted(a), unrestricted(b));
}

/** Asked for each task, so each spec is copied only once. */
const unrestrictedSpecs = new WeakMap<EndpointSpec, EndpointSpec>();

function unrestricted(spec: EndpointSpec | undefined): EndpointSpec | undefined {
  if (!spec) return undefined;
  const known =
    unrestrictedSpecs.get(spec) ??
    (spec.ports.some(hasAllowList)
      ? { ...spec, ports: spec.ports.map((port) => withAllowList(port, [])) }
      : spec);
  unrestrictedSpecs.set(spec, known);
  return known;
}
