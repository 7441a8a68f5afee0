import { consecutiveRanges } from '../../../common/base/ranges.ts';
import type { GossipPort } from '../../../proto/gen/swarm/gossip.ts';
import {
  joined,
  port,
  portRange,
  protocol,
  type RuleText,
  rule,
} from '../../kernel/nftables/rule-text.ts';
import { protocolName } from '../../kernel/protocol.ts';

/** Published ports of one task that a single rule can translate. */
export interface PortRange {
  readonly transport: RuleText;
  readonly published: RuleText;
  /** The expression of the target port; empty if the port is unchanged. */
  readonly target: RuleText;
}

/** Consecutive published ports form one range, whatever their targets. */
export function publishedRanges(ports: readonly GossipPort[]): PortRange[] {
  const sorted = ports
    .filter(({ publishedPort }) => publishedPort > 0)
    .sort((a, b) => a.protocol - b.protocol || a.publishedPort - b.publishedPort);
  const shiftOf = ({ publishedPort, targetPort }: GossipPort) => targetPort - publishedPort;
  const runs = consecutiveRanges(sorted, (last, next) => {
    const isNext = last.protocol === next.protocol && last.publishedPort + 1 === next.publishedPort;
    return isNext && shiftOf(last) === shiftOf(next);
  });
  return runs.map((run) => {
    const [first, last] = [run[0], run.at(-1)] as [GossipPort, GossipPort];
    const transport = protocol(protocolName(first.protocol));
    const published = portRange(first.publishedPort, last.publishedPort);
    if (run.length === 1) return { transport, published, target: port(first.targetPort) };
    if (shiftOf(first) === 0) return { transport, published, target: rule`` };
    const targets = run.map((one) => rule`${port(one.publishedPort)} : ${port(one.targetPort)}`);
    const target = rule`${transport} dport map { ${joined(targets, ', ')} }`;
    return { transport, published, target };
  });
}
