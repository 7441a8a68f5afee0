import { PORT_FORWARD_LIMITS } from '../../common/limits/port-forward.ts';
import { PORT_MAX } from '../../common/net/port.ts';
import { CliError } from '../base/cli-error.ts';

export interface PortMapping {
  /** 0 for any free port. */
  readonly local: number;
  readonly remote: number;
}

const MAPPING = /^(?:(\d*):)?(\d+)(?:\/tcp)?$/;

export function parseMappings(texts: readonly string[]): PortMapping[] {
  const { max } = PORT_FORWARD_LIMITS.ports;
  if (texts.length > max) throw new CliError(`${texts.length} ports are over the limit of ${max}`);
  const mappings = texts.map(parseMapping);
  const fixed = mappings.map(({ local }) => local).filter(Boolean);
  const repeated = fixed.find((port, index) => fixed.indexOf(port) < index);
  if (repeated) throw new CliError(`local port ${repeated} is given twice`);
  return mappings;
}

function parseMapping(text: string): PortMapping {
  const refuse = (reason: string) => new CliError(`invalid port "${text}": ${reason}`);
  if (/\/(udp|sctp)$/.test(text)) throw refuse('only TCP can be forwarded');
  if (text.split(':').length > 2)
    throw refuse('use LOCAL:REMOTE without an address; it listens on loopback only');
  const [, local, remote] = MAPPING.exec(text) ?? [];
  if (!remote) throw refuse('use LOCAL:REMOTE, PORT or :REMOTE');
  const mapping = { local: Number(local ?? remote), remote: Number(remote) };
  if (mapping.remote === 0 || Math.max(mapping.local, mapping.remote) > PORT_MAX)
    throw refuse('a port is from 1 to 65535');
  return mapping;
}
