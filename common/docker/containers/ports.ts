// Docker's port notation, as the CLI, Compose files, Dockerfiles and the Engine API share it.

import { PORT_MAX } from '../../net/port.ts';

export type PortProtocol = 'tcp' | 'udp' | 'sctp';

/** Both ends are included. */
export interface PortRange {
  readonly first: number;
  readonly last: number;
}

export function isPortProtocol(text: string): text is PortProtocol {
  return text === 'tcp' || text === 'udp' || text === 'sctp';
}

/** `80` or `80-90`, from port 0; undefined for anything else. */
export function parsePortRange(text: string): PortRange | undefined {
  const [, from, to = from] = /^(\d+)(?:-(\d+))?$/.exec(text) ?? [];
  const [first, last] = [Number(from), Number(to)];
  return first <= last && last <= PORT_MAX ? { first, last } : undefined;
}

/** Splits a key of `ExposedPorts` or `PortBindings`: `80/udp`, or `80` for TCP. */
export function splitPortKey(key: string): [ports: string, protocol: string, ...rest: string[]] {
  const [ports = '', protocol = 'tcp', ...rest] = key.split('/');
  return [ports, protocol, ...rest];
}
