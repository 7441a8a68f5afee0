import type { Hop, Problem, TraceVerdict } from '../../../common/api/health/diagnostics.ts';
import { plural } from '../../../common/base/text.ts';
import type { Outcome } from '../../../netdriver/index.ts';
import { groupedByCause } from '../problems.ts';
import { causesOf, firstCauses, lossCauses, mtuCauses, sourceCauses } from './causes.ts';
import { isDatagramLost, isReached } from './delivery.ts';
import type { Leg, TraceFacts } from './facts.ts';
import { labelOf, namespaceOf, networkOf, nodeName } from './labels.ts';
import { exhaustionCauses, misrouteCauses, notesOf, repairCauses } from './repairs.ts';
import { portText } from './target.ts';
import { topologyCause } from './topology.ts';

/** Decides where packets go, whether they arrive, and why not. */
export function verdictOf(facts: TraceFacts): TraceVerdict {
  const { from, target } = facts;
  const { causes, reached } = outcomeOf(facts);
  const distinct = new Map(causes.map((cause) => [cause.what, cause]));
  return {
    from: from.label,
    to: `${target.name}${target.port ? `:${portText(target)}` : ''}`,
    reached,
    hops: hopsOf(facts),
    causes: [...distinct.values()],
    notes: notesOf(facts),
  };
}

function outcomeOf(facts: TraceFacts): Pick<TraceVerdict, 'causes' | 'reached'> {
  const { entries, legs, obstacle } = facts;
  if (obstacle) return { causes: [obstacle], reached: 'no' };
  const failed = legs.filter((leg) => !isReached(facts, leg));
  const isFirstOk = isFirstReached(facts);
  const isNone = failed.length > 0 ? failed.length === legs.length : !isFirstOk;
  const isBad = failed.length > 0 || !isFirstOk;
  const topology = isFirstOk ? undefined : topologyCause(facts);
  if (topology) return { causes: [topology], reached: 'no' };
  const again = [
    ...misrouteCauses(facts),
    ...(isBad ? [...exhaustionCauses(facts), ...repairCauses(facts)] : []),
  ];
  const own = isNone ? sourceCauses(facts) : [];
  // Known drift explains lost packets, but not a rule that drops them.
  const init = { isExplained: own.length + again.length > 0 };
  const causes = [
    ...again,
    ...own,
    ...mergeByCause(failed.map((leg) => [leg.candidate.name, causesOf(facts, leg, init)] as const)),
    ...(isFirstOk || failed.length > 0 ? [] : firstCauses(facts, init)),
    ...mtuCauses(facts),
    ...(isBad ? [] : lossCauses(facts)),
  ];
  if (causes.length === 0) return { causes, reached: 'yes' };
  const isElsewhere = (entries?.answering.length ?? 0) > 0;
  return { causes, reached: isNone && !isElsewhere ? 'no' : 'partly' };
}

/** Merges causes that are the same for several tasks. */
function mergeByCause(causes: readonly (readonly [string, readonly Problem[]])[]): Problem[] {
  const symptoms = causes.flatMap(([where, own]) =>
    own.map((problem) => {
      const kind = problem.what.replaceAll(where, '').replace(/, from \S+ to \S+/, '');
      return { problem, repeat: { kind, where }, causes: [] };
    }),
  );
  return groupedByCause(symptoms);
}

/** A UDP probe without a reply may still have been delivered. */
function isFirstReached(facts: TraceFacts): boolean {
  const { first, legs, target } = facts;
  if (first?.kind !== 'silent') return first?.kind === 'answered';
  if (target.port === 0 || target.protocol !== 'udp') return false;
  if (isDatagramLost(facts, first.mark)) return false;
  return legs.length === 0 || legs.some((leg) => isReached(facts, leg));
}

function hopsOf(facts: TraceFacts): Hop[] {
  const { address, destination, entry, first, from, legs, meaning, untried } = facts;
  const damage = from.netState?.damage ?? [];
  const start = [
    ...damage.map((what): Hop => ({ at: from.label, what, isOk: false })),
    ...meaning.map((what): Hop => ({ at: 'name', what, isOk: true })),
  ];
  if (!address || !destination) return start;
  const isAnswered = first ? isFirstReached(facts) : undefined;
  return [
    ...start,
    ...entriesHop(facts),
    egressHop(facts, address),
    ...balancerHop(facts, isAnswered),
    ...legs.map((leg) => legHop(facts, leg)),
    ...(untried > 0
      ? [{ at: 'skipped', what: `${untried} more backends, not probed`, isOk: undefined }]
      : []),
    ...(legs.length === 0 && first && !entry?.balancer
      ? [{ at: address, what: outcomeText(first, facts), isOk: isAnswered }]
      : []),
  ];
}

/** Every node should respond on a published port; the trace continues at one that does not. */
function entriesHop({ entries }: TraceFacts): Hop[] {
  if (!entries) return [];
  const { answering, silent } = entries;
  const text = `${answering.join(', ') || 'none'}${silent.length > 0 ? `; no response from ${silent.join(', ')}` : ''}`;
  return [{ at: 'responding nodes', what: text, isOk: silent.length === 0 }];
}

function egressHop({ destination, from }: TraceFacts, address: string): Hop {
  const { failure, nextHop } = destination ?? {};
  if (!nextHop) return { at: from.label, what: `no route to ${address} (${failure})`, isOk: false };
  const { dev, source, via } = nextHop;
  const by = via ? ` via ${via}` : '';
  return { at: from.label, what: `${source} (${dev}) to ${address}${by}`, isOk: true };
}

/** The load balancer of a VIP or published port. */
function balancerHop(facts: TraceFacts, isOk: boolean | undefined): Hop[] {
  const { destination, entry, from, legs, draining, untried } = facts;
  const { balancer } = entry ?? destination ?? {};
  if (!balancer) return [];
  const nodeId = entry?.nodeId ?? from.nodeId;
  const open = legs.length + untried;
  const get = draining === 1 ? 'gets' : 'get';
  const rest = draining > 0 ? `; ${draining} more ${get} no new connections` : '';
  const tasks = plural(open, 'task');
  const what = `${tasks} on network ${networkOf(facts)?.name}${rest}`;
  return [{ at: `load balancer on ${nodeName(facts, nodeId)}`, what, isOk }];
}

function legHop(facts: TraceFacts, leg: Leg): Hop {
  const { candidate, from, outcome } = leg;
  const { address, nodeId, port, targetPort } = candidate;
  const at = leg.netState
    ? labelOf(facts, namespaceOf(leg))
    : `${candidate.name} on ${nodeName(facts, nodeId)}`;
  const inner = targetPort === port ? '' : `, target port ${targetPort}`;
  const wire = networkOf(facts)?.isOverlay && from.nodeId !== nodeId ? ', cross-node' : '';
  const place = `${address}${inner}${wire}`;
  const isOk = isReached(facts, leg);
  if (leg.isPaused) return { at, what: `${place}: paused`, isOk };
  const text = isOk && outcome.kind === 'silent' ? 'delivered' : outcomeText(outcome, facts);
  return { at, what: `${place}: ${text}`, isOk };
}

function outcomeText({ code, kind, replyMs }: Outcome, { target }: TraceFacts): string {
  const ping = replyMs === undefined ? 'no ping reply' : `ping ${replyMs.toFixed(1)} ms`;
  const words = {
    answered: target.port > 0 && target.protocol === 'tcp' ? 'connected' : 'responds',
    refused: 'refused',
    silent: 'no response',
    failed: `send failed (${code})`,
  };
  return target.port === 0 && kind === 'silent' ? words.silent : `${words[kind]}, ${ping}`;
}
