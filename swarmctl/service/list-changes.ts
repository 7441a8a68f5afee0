import type { EndpointPort } from '../../common/docker/api-types.ts';
import type { PortConfig } from '../options/publish.ts';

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

/** `--publish-rm` names a port as `--publish` does, with or without the published port. */
export function removePorts(
  ports: readonly EndpointPort[],
  remove: readonly PortConfig[],
): EndpointPort[] {
  const named = new Set(remove.map(portKey));
  return ports.filter(
    (port) =>
      !named.has(portKey(port)) && !named.has(portKey({ ...port, PublishedPort: undefined })),
  );
}

function portKey(port: {
  readonly Protocol?: string;
  readonly TargetPort?: number;
  readonly PublishedPort?: number | undefined;
}): string {
  return `${port.PublishedPort}:${port.TargetPort}/${port.Protocol}`;
}
