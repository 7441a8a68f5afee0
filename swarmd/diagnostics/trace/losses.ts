import type { Problem } from '../../../common/api/health/diagnostics.ts';
import type { TracedNetwork } from '../../../netdriver/index.ts';
import { packetsProblem } from '../problems.ts';
import { suspectsAt } from './drops.ts';
import type { TraceFacts } from './facts.ts';
import { isSame, labelOf, nodeName } from './labels.ts';
import type { Checkpoint, Gap } from './path.ts';

/** With no known dropping rule, derives the cause from where the packet was last seen. */
export function lossProblems(
  facts: TraceFacts,
  { last, next }: Gap,
  network?: TracedNetwork,
): Problem[] {
  const suspects = suspectsAt(facts, { last, next });
  if (suspects.length > 0) return suspects;
  const where = labelOf(facts, next);
  const log = `Check the swarmd log on ${nodeName(facts, next.nodeId)}.`;
  if (!last) return [{ what: `No packets leave ${where}.`, advice: log }];
  if (isSame(last, next)) return lossInside(facts, { last, next });
  if (last.wire && next.wire && network) {
    const [a, b] = [last, next].map(({ nodeId }) => nodeName(facts, nodeId));
    const { advice } = packetsProblem('', network);
    return [{ what: `Overlay packets leave ${a} but do not arrive at ${b}.`, advice }];
  }
  if (last.wire && last.at === 'delivered' && network) {
    const node = nodeName(facts, last.nodeId);
    return [
      {
        what: `Overlay packets reach ${node} but not its VXLAN device for network ${network.name}.`,
        advice: `Check that node for rules that rewrite ${network.dataPathPort}/udp (nft list ruleset) and for checksum errors (nstat -a | grep Csum). ${log}`,
      },
    ];
  }
  const subject = next.isReply ? 'The reply' : 'The packet';
  const what = `${subject} leaves ${labelOf(facts, last)} but does not arrive at ${where}.`;
  if (last.nodeId === next.nodeId) return [{ what, advice: log }];
  const advice = network?.isOverlay
    ? packetsProblem('', network).advice
    : 'Check the firewalls and routers between them.';
  return [{ what, advice }];
}

function lossInside(facts: TraceFacts, gap: { last: Checkpoint; next: Checkpoint }): Problem[] {
  const { last, next } = gap;
  const where = labelOf(facts, next);
  if (last.isReply !== next.isReply) {
    const advice = 'The process may be hung, or the container paused.';
    return [{ what: `The packets reach ${where}, which does not respond.`, advice }];
  }
  return [
    {
      what: `The packets are lost inside ${where}, but no nftables rule drops them.`,
      advice: 'Check its routes, net.ipv4.conf.*.rp_filter and eBPF programs (bpftool net).',
    },
  ];
}
