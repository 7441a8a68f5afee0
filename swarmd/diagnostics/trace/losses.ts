import type { TracedNetwork } from '../../../netdriver/index.ts';
import { type Problem, packetsProblem } from '../problems.ts';
import { suspectsAt } from './drops.ts';
import type { TraceFacts } from './facts.ts';
import { isSame, labelOf, nodeName } from './labels.ts';
import type { Checkpoint, Gap } from './path.ts';

/** Nothing is known to have dropped it: where it was seen last tells where to look. */
export function lossProblems(
  facts: TraceFacts,
  { last, next }: Gap,
  network?: TracedNetwork,
): Problem[] {
  const suspects = suspectsAt(facts, { last, next });
  if (suspects.length > 0) return suspects;
  const where = labelOf(facts, next);
  const log = `See the log of swarmd on ${nodeName(facts, next.nodeId)}.`;
  if (!last) return [{ what: `Nothing leaves ${where}.`, advice: log }];
  if (isSame(last, next)) return lossInside(facts, { last, next });
  if (last.wire && next.wire && network) {
    const [a, b] = [last, next].map(({ nodeId }) => nodeName(facts, nodeId));
    const { advice } = packetsProblem('', network);
    return [{ what: `Packets of overlay networks leave ${a} and do not arrive at ${b}.`, advice }];
  }
  if (last.wire && last.at === 'delivered' && network) {
    const node = nodeName(facts, last.nodeId);
    return [
      {
        what: `Packets of overlay networks reach ${node}, and not the VXLAN device of network ${network.name} there.`,
        advice: `Look there for a rule that changes what comes to ${network.dataPathPort}/udp (nft list ruleset), and for wrong checksums (nstat -a | grep Csum). ${log}`,
      },
    ];
  }
  const what = next.isReply ? 'The answer' : 'The packet';
  const from = labelOf(facts, last);
  if (last.nodeId !== next.nodeId) {
    const advice = network?.isOverlay
      ? packetsProblem('', network).advice
      : 'See which firewalls and routers are between them.';
    return [{ what: `${what} leaves ${from} and does not arrive at ${where}.`, advice }];
  }
  return [{ what: `${what} leaves ${from} and does not arrive at ${where}.`, advice: log }];
}

function lossInside(facts: TraceFacts, gap: { last: Checkpoint; next: Checkpoint }): Problem[] {
  const { last, next } = gap;
  const where = labelOf(facts, next);
  if (last.isReply !== next.isReply) {
    const advice = 'The program there may be stuck, or the container paused.';
    return [{ what: `The packets reach ${where}, which does not answer.`, advice }];
  }
  return [
    {
      what: `The packets get lost inside ${where}, and no rule of nftables drops them.`,
      advice: 'See its routes, net.ipv4.conf.*.rp_filter, and programs of eBPF (bpftool net).',
    },
  ];
}
