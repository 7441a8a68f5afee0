import { isIP } from 'node:net';
import { InvalidArgumentError } from 'commander';
import {
  isPortProtocol,
  type PortRange,
  parsePortRange,
  splitPortKey,
} from '../../common/docker/containers/ports.ts';
import { withoutBrackets } from '../../common/net/ip-port.ts';

export type Fail = (problem: string) => never;

/** The unvalidated parts of a port specification. */
export interface PortSpec {
  readonly ip?: string;
  readonly published?: string;
  readonly target: string;
  readonly protocol: string;
}

export interface ExpandedPort extends Omit<PortSpec, 'target'> {
  readonly target: number;
}

/** `[[IP:][PUBLISHED]:]TARGET[/PROTOCOL]`, where both ports may be ranges. */
export function splitPortSpec(text: string): PortSpec {
  const parts = text.split(':');
  const [target, ...suffixes] = splitPortKey(parts.pop() as string);
  const published = parts.pop() || undefined;
  const ip = withoutBrackets(parts.join(':')) || undefined;
  return { ip, published, target, protocol: suffixes.join('/') || 'tcp' };
}

/**
 * Validates `spec` and returns one entry per target port. Ranges of equal length are paired; a single
 * target keeps its published range, from which the daemon picks a port.
 */
export function expandPortSpec(spec: PortSpec, fail: Fail, { lowest = 1 } = {}): ExpandedPort[] {
  const { ip } = spec;
  const protocol = spec.protocol.toLowerCase();
  if (ip && !isIP(ip)) fail(`invalid IP address: ${ip}`);
  if (!isPortProtocol(protocol)) fail(`invalid proto: ${spec.protocol}; use tcp, udp or sctp`);
  const rangeOf = (text: string, name: string): PortRange => {
    const range = parsePortRange(text);
    if (range && range.first >= lowest) return range;
    return fail(`invalid ${name}: ${text}; use PORT or FIRST-LAST, from ${lowest} to 65535`);
  };
  const targets = rangeOf(spec.target, 'containerPort');
  const hosts = spec.published === undefined ? undefined : rangeOf(spec.published, 'hostPort');
  const length = targets.last - targets.first + 1;
  const isPaired = hosts && hosts.last - hosts.first + 1 === length;
  if (hosts && !isPaired && length > 1) {
    fail('invalid ranges specified for container and host Ports: they differ in length');
  }
  return Array.from({ length }, (_, i) => ({
    ip,
    published: hosts && (isPaired ? `${hosts.first + i}` : `${hosts.first}-${hosts.last}`),
    target: targets.first + i,
    protocol,
  }));
}

/** Reports a problem in the value of a command-line option. */
export function failOption(value: string): Fail {
  return (problem) => {
    throw new InvalidArgumentError(`"${value}": ${problem}.`);
  };
}
