import type { EndpointPort } from '../../../common/api/docker/objects.ts';
import { groupBy } from '../../../common/base/group-by.ts';
import { canonicalIpv6 } from '../../../common/net/dual-stack.ts';
import type { PortRemoval } from '../../options/publish.ts';

/** `--X-add` and `--X-rm` of a list of values: no value twice. */
export function changeList(
  before: readonly string[] | undefined,
  add: readonly string[],
  remove: readonly string[],
): string[] {
  const kept = (before ?? []).filter((value) => !remove.includes(value));
  return [...new Set([...kept, ...add])];
}

/** The same for a map. */
export function changeMap(
  before: Readonly<Record<string, string>> | undefined,
  add: Readonly<Record<string, string>>,
  remove: readonly string[],
): Record<string, string> {
  const kept = Object.entries(before ?? {}).filter(([key]) => !remove.includes(key));
  return { ...Object.fromEntries(kept), ...add };
}

/** The same for items with a key: what is added takes the place of what has its key. */
export function changeKeyed<T>(
  before: readonly T[] | undefined,
  add: readonly T[],
  remove: readonly string[],
  key: (item: T) => string,
): T[] {
  const replaced = new Set([...remove, ...add.map(key)]);
  return [...(before ?? []).filter((item) => !replaced.has(key(item))), ...add];
}

/** `a == b` and `a==b` are one constraint. */
export function constraintKey(expression: string): string {
  return expression.trim().replace(/\s*([=!]=)\s*/, '$1');
}

/** `--host-rm HOST[:IP]` on the spec's `IP HOST [ALIAS…]` lines. */
export function removeHosts(lines: readonly string[], remove: readonly string[]): string[] {
  return lines.flatMap((line) => {
    const [ip, ...names] = line.trim().split(/\s+/);
    const kept = names.filter((name) =>
      [name, `${name}:${ip}`, `${name}=${ip}`].every((text) => !remove.includes(text)),
    );
    if (kept.length === names.length) return [line];
    return kept.length > 0 ? [[ip, ...kept].join(' ')] : [];
  });
}

/** A removal with addresses takes only those off a port, and the port with its last one. */
function removePorts(
  ports: readonly EndpointPort[],
  remove: readonly PortRemoval[],
): EndpointPort[] {
  const byTarget = groupBy(remove, targetOf);
  return ports.flatMap((port) => {
    const removals = (byTarget.get(targetOf(port)) ?? []).filter((one) => removes(one, port));
    if (removals.length === 0) return [port];
    const kept = (port.HostAddresses ?? []).filter((address) =>
      removals.every((removal) => !namesAddress(removal, address)),
    );
    return kept.length > 0 ? [{ ...port, HostAddresses: kept }] : [];
  });
}

/** A port that is given again keeps its position, since another order would replace the tasks. */
export function changePorts(
  before: readonly EndpointPort[],
  add: readonly EndpointPort[],
  remove: readonly PortRemoval[],
): EndpointPort[] {
  const keyOf = (port: EndpointPort) => `${port.PublishedPort}:${targetOf(port)}`;
  const positions = new Map(before.map((port, index) => [keyOf(port), index]));
  const positionOf = (port: EndpointPort) => positions.get(keyOf(port)) ?? before.length;
  const ports = changeKeyed(removePorts(before, remove), add, [], keyOf);
  return add.length > 0 ? ports.sort((a, b) => positionOf(a) - positionOf(b)) : ports;
}

export function targetOf(port: Pick<EndpointPort, 'TargetPort' | 'Protocol'>): string {
  return `${port.TargetPort}/${port.Protocol}`;
}

/** For a removal and a port of the same target. */
export function removes(removal: PortRemoval, port: EndpointPort): boolean {
  return (
    [undefined, port.PublishedPort].includes(removal.PublishedPort) &&
    [undefined, port.PublishMode ?? 'ingress'].includes(removal.PublishMode) &&
    [undefined, port.Name].includes(removal.Name) &&
    (!removal.HostAddresses ||
      (port.HostAddresses ?? []).some((address) => namesAddress(removal, address)))
  );
}

function namesAddress({ HostAddresses }: PortRemoval, address: string): boolean {
  const canonical = (text: string) => (text.includes(':') ? canonicalIpv6(text) : text);
  return HostAddresses?.some((named) => canonical(named) === canonical(address)) ?? true;
}
