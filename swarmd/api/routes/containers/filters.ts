import { invalid } from '../../../../common/base/errors.ts';
import type { Container } from '../../../../worker/index.ts';
import { isUp, portsOf } from '../../convert/engine/container-summary.ts';
import type { Filters } from '../../http/filters.ts';

export const CONTAINER_FILTERS = [
  'ancestor',
  'annotation',
  'before',
  'exited',
  'expose',
  'health',
  'id',
  'is-task',
  'isolation',
  'label',
  'name',
  'network',
  'publish',
  'since',
  'status',
  'volume',
];

export const CONTAINER_WORDS = {
  health: ['starting', 'healthy', 'unhealthy', 'none'],
  status: ['created', 'running', 'paused', 'restarting', 'removing', 'exited', 'dead'],
};

export interface ContainerSelection {
  /** Also those that do not run. */
  readonly all: boolean;
  /** The newest so many, whatever their state; 0 is no limit. */
  readonly limit: number;
  readonly filters: Filters;
  /** Throws when there is no such container. */
  readonly get: (ref: string) => Container;
}

/** The containers that GET /containers/json shows, newest first. */
export function selectContainers(
  containers: readonly Container[],
  selection: ContainerSelection,
): Container[] {
  const { filters, all, limit } = selection;
  const created = creationBounds(selection);
  for (const key of ['expose', 'publish']) filters.values(key).forEach(portRange);
  const everyState = all || limit > 0 || filters.has('status') || filters.has('exited');
  const chosen = filters
    .select(containers, (container) => matches(filters, container))
    .filter((container) => everyState || isUp(container.state))
    .filter(({ createdAt }) => createdAt > created.after && createdAt < created.before)
    .sort((a, b) => b.createdAt - a.createdAt);
  return limit > 0 ? chosen.slice(0, limit) : chosen;
}

function creationBounds({ filters, get }: ContainerSelection) {
  const timesOf = (key: string) => filters.values(key).map((ref) => get(ref).createdAt);
  return {
    after: Math.max(...timesOf('since'), Number.NEGATIVE_INFINITY),
    before: Math.min(...timesOf('before'), Number.POSITIVE_INFINITY),
  };
}

function matches(filters: Filters, container: Container): boolean {
  const { config, state } = container;
  const networks = Object.entries(container.networks).flatMap(([name, { NetworkID }]) => [
    name,
    NetworkID,
  ]);
  const isTask = container.taskId !== '';
  const exited = filters.values('exited').map(exitCode);
  return (
    filters.prefix('id', container.id) &&
    filters.pattern('name', [container.name, `/${container.name}`]) &&
    filters.labels('label', config.Labels ?? {}) &&
    filters.labels('annotation', container.hostConfig.Annotations ?? {}) &&
    filters.is('status', state.status) &&
    filters.is('health', state.health) &&
    filters.anyOf('network', networks) &&
    filters.anyOf('ancestor', imageNames(container)) &&
    filters.anyOf('volume', volumesOf(container)) &&
    matchesPorts(filters, container) &&
    (filters.boolean('is-task') ?? isTask) === isTask &&
    (exited.length === 0 || (state.status === 'exited' && exited.includes(state.exitCode)))
  );
}

function exitCode(text: string): number {
  if (!/^-?\d{1,6}$/.test(text)) throw invalid(`invalid filter 'exited=${text}'`);
  return Number(text);
}

/** An image counts by its id, and by its name with and without the tag. */
function imageNames({ config, imageId }: Container): string[] {
  const name = config.Image;
  const untagged = name.replace(/@.*$/, '').replace(/:[^:/]*$/, '');
  const tagged = /:[^:/]*$/.test(name) ? name : `${name}:latest`;
  const hex = imageId.replace('sha256:', '');
  return [name, tagged, untagged, imageId, hex, hex.slice(0, 12)];
}

function volumesOf({ mounts }: Container): string[] {
  return mounts.flatMap(({ destination, name, source }) => [name || source, destination]);
}

/** Published ports are found by the host's number and by the container's. */
function matchesPorts(filters: Filters, container: Container): boolean {
  const isWanted = (key: string, port: { number: number; protocol: string }) =>
    filters
      .values(key)
      .map(portRange)
      .some(({ first, last, protocol }) => {
        return port.protocol === protocol && port.number >= first && port.number <= last;
      });
  const ports = portsOf(container).map((port) => ({ PublicPort: 0, ...port }));
  const published = ports.filter(({ PublicPort }) => PublicPort > 0);
  return (
    (!filters.has('expose') ||
      ports.some((port) =>
        isWanted('expose', { number: port.PrivatePort, protocol: port.Type }),
      )) &&
    (!filters.has('publish') ||
      published.some(({ PrivatePort, PublicPort, Type: protocol }) =>
        [PrivatePort, PublicPort].some((number) => isWanted('publish', { number, protocol })),
      ))
  );
}

/** `80`, `80-90` or `80/udp`. */
function portRange(text: string): { first: number; last: number; protocol: string } {
  const [, first, last = first, protocol = 'tcp'] =
    /^(\d{1,5})(?:-(\d{1,5}))?(?:\/(\w+))?$/.exec(text) ?? [];
  if (first === undefined) throw invalid(`invalid port in a filter: '${text}'`);
  return { first: Number(first), last: Number(last), protocol };
}
