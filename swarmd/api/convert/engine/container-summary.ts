import { splitPortKey } from '../../../../common/docker/containers/ports.ts';
import { humanDuration } from '../../../../common/formats/units.ts';
import type { PortBinding } from '../../../../netdriver/index.ts';
import type { Container, ContainerState } from '../../../../worker/index.ts';
import { nonEmpty } from '../common.ts';

export interface SummaryOptions {
  /** From `linkNames`. */
  readonly links?: ReadonlyMap<string, readonly string[]>;
  /** Whether the client's API version is at least the given one. */
  readonly speaks?: (version: string) => boolean;
}

/** One element of GET /containers/json. `now` is milliseconds since the epoch. */
export function containerSummary(
  container: Container,
  now: number,
  { links, speaks = () => false }: SummaryOptions = {},
) {
  const { config, hostConfig, imageManifest, mounts, networks } = container;
  const { Annotations, NetworkMode = '' } = hostConfig;
  return {
    Id: container.id,
    Names: [`/${container.name}`, ...(links?.get(container.id) ?? [])],
    Image: config.Image,
    ImageID: container.imageId,
    ...(imageManifest && speaks('1.48') ? { ImageManifestDescriptor: imageManifest } : {}),
    Command: commandOf(container),
    Created: Math.floor(container.createdAt / 1_000),
    Ports: portsOf(container),
    Labels: config.Labels ?? {},
    State: container.state.status,
    Status: statusText(container.state, now),
    HostConfig: {
      NetworkMode: ['', 'default'].includes(NetworkMode) ? 'bridge' : NetworkMode,
      ...(Annotations && speaks('1.46') ? { Annotations } : {}),
    },
    NetworkSettings: { Networks: networks },
    Mounts: mounts.map(mountOf),
  };
}

export function isUp({ status }: ContainerState): boolean {
  return ['running', 'paused', 'restarting'].includes(status);
}

/** "Up 5 minutes (healthy)", "Exited (1) 2 hours ago", … */
export function statusText(state: ContainerState, now: number): string {
  const up = `Up ${humanDuration(now - state.startedAt)}`;
  const ago = `${humanDuration(now - state.finishedAt)} ago`;
  switch (state.status) {
    case 'running':
      return state.health === 'none' ? up : `${up} (${healthText(state.health)})`;
    case 'paused':
      return `${up} (Paused)`;
    case 'restarting':
      return `Restarting (${state.exitCode}) ${ago}`;
    case 'removing':
      return 'Removal In Progress';
    case 'dead':
      return 'Dead';
    case 'created':
      return 'Created';
    case 'exited':
      return `Exited (${state.exitCode}) ${ago}`;
  }
}

function healthText(health: ContainerState['health']): string {
  return health === 'starting' ? 'health: starting' : health;
}

function commandOf({ config }: Container): string {
  const [path = '', ...args] = [...(config.Entrypoint ?? []), ...(config.Cmd ?? [])];
  return [path, ...args.map((arg) => (arg.includes(' ') ? `'${arg}'` : arg))].join(' ');
}

/** A container that does not run has none. */
export function portsOf({ ports, config, state }: Container) {
  if (!isUp(state)) return [];
  const published = ports.map(bindingToApi);
  const bound = new Set(ports.map(({ containerPort, protocol }) => `${containerPort}/${protocol}`));
  const exposed = Object.keys(config.ExposedPorts ?? {}).flatMap((port) => {
    const [number, protocol] = splitPortKey(port);
    if (bound.has(`${number}/${protocol}`) || !/^\d+$/.test(number)) return [];
    return [{ PrivatePort: Number(number), Type: protocol }];
  });
  return [...published, ...exposed];
}

function bindingToApi({ hostIp, containerPort, hostPort, protocol }: PortBinding) {
  return {
    IP: hostIp || '0.0.0.0',
    PrivatePort: containerPort,
    PublicPort: hostPort,
    Type: protocol,
  };
}

function mountOf(mount: Container['mounts'][number]) {
  return {
    Type: mount.type,
    ...nonEmpty('Name', mount.name),
    Source: mount.source,
    Destination: mount.destination,
    ...nonEmpty('Driver', mount.driver),
    Mode: mount.mode,
    RW: mount.readWrite,
    Propagation: mount.propagation,
  };
}
