// The label by which Docker's clients give published ports an allow list.
import { invalid } from '../../base/errors.ts';
import { parseAllowList } from '../../edge/allow-lists.ts';
import { quoted } from '../../edge/routes/address.ts';
import { CLUSTER_LIMITS } from '../../limits/cluster.ts';
import { checkLimit } from '../../limits/limit.ts';
import { type PortRange, parsePortRange } from '../../net/port-ranges.ts';

export const ALLOW_LABEL = 'swarm.ports.allow';

export interface AllowEntry extends PortRange {
  readonly text: string;
  /** Undefined for all protocols. */
  readonly protocol: string | undefined;
  readonly cidrs: readonly string[];
}

/** Parses `5432=10.0.0.0/8,203.0.113.7 53/udp=10.0.0.0/8`. Throws SWM_INVALID_ARGUMENT. */
export function parseAllowLabel(label: string): AllowEntry[] {
  const texts = label
    .split(/\s+/)
    .join(' ')
    .replace(/ ?([,=]) ?/g, '$1')
    .split(' ')
    .filter(Boolean);
  checkLimit(CLUSTER_LIMITS.allowLabelEntries, ALLOW_LABEL, texts.length);
  return texts.map((text) => {
    const [, ports, protocol, list] = /^([\d-]+)(?:\/(tcp|udp|sctp))?=(.+)$/i.exec(text) ?? [];
    if (!ports || !list) {
      throw invalid(
        `the label ${ALLOW_LABEL} has an invalid entry ${quoted(text)}`,
        'Write PORT[/PROTOCOL]=CIDR[,CIDR…], and separate entries by spaces.',
      );
    }
    const cidrs = parseAllowList(list.split(','), `each client in ${ALLOW_LABEL}`);
    return { text, ...parsePortRange(ports), protocol: protocol?.toLowerCase(), cidrs };
  });
}
