import { isIP } from 'node:net';
import { UNUSED_PORT } from '../../../netdriver/index.ts';
import type { Finding, NodeReport, Problem } from '../problems.ts';
import { sourceOn } from '../trace/destinations.ts';
import { allDrops } from '../trace/drops.ts';
import type { TraceFacts } from '../trace/facts.ts';
import { HOST } from '../trace/labels.ts';
import { misrouteProblem } from '../trace/misroutes.ts';
import { misrouteCauses } from '../trace/repairs.ts';
import type { TraceDestination, Tracing } from '../trace/tracing.ts';
import { verdictOf } from '../trace/verdict.ts';

type Way = NonNullable<Finding['way']>;

/** Troubles whose cause is looked for. */
export const CAUSES_MAX = 4;

const NOTHING = { endpoints: [], listeners: [], ports: [], damage: [], isLeftAlone: false };

/** The troubles with their causes, as far as packets that are sent once more tell them. */
export async function withCauses(
  tracing: Tracing,
  findings: readonly Finding[],
): Promise<Problem[]> {
  const looked = findings.filter(({ way }) => way).slice(0, CAUSES_MAX);
  const all = await Promise.all(
    findings.map(async (finding) => {
      const { trouble, way } = finding;
      const isLooked = way && looked.includes(finding);
      return { trouble, causes: isLooked ? await causesOn(tracing, way).catch(() => []) : [] };
    }),
  );
  return groupedByCause(all);
}

/** What has one cause is one trouble. */
export function groupedByCause(
  all: readonly { readonly trouble: Problem; readonly causes: readonly Problem[] }[],
): Problem[] {
  const found = new Map<string, { readonly cause: Problem; readonly effects: string[] }>();
  for (const { causes, trouble } of all) {
    for (const [index, cause] of (causes.length > 0 ? causes : [trouble]).entries()) {
      const one = found.get(cause.what) ?? { cause, effects: [] };
      found.set(cause.what, one);
      if (index === 0 && cause !== trouble) one.effects.push(trouble.what);
    }
  }
  return [...found.values()].map(({ cause, effects }) => {
    return { ...cause, what: [...effects, cause.what].join(' ') };
  });
}

/** Published ports do not answer by IPv6 on a node where it was turned off, and do on the others. */
export async function ipv6Problems(
  tracing: Tracing,
  reports: readonly NodeReport[],
): Promise<Problem[]> {
  const ipv6Of = ({ addresses = [] }: NodeReport) => addresses.find((one) => isIP(one) === 6);
  const [address] = reports.flatMap((one) => ipv6Of(one) ?? []);
  if (!address) return [];
  const without = reports.filter((one) => one.addresses && !ipv6Of(one));
  const troubles = without.map(async ({ id, name }) => {
    const detours = await tracing.ask(tracing.node(id), 'detours', [{ netns: HOST, address }]);
    return detours.filter(({ setting }) => setting).map((one) => misrouteProblem(name, one));
  });
  return (await Promise.all(troubles.map((one) => one.catch(() => [])))).flat();
}

async function causesOn(tracing: Tracing, way: Way): Promise<readonly Problem[]> {
  const { flaw, from, port, to } = way;
  if (!port) {
    const facts = await betweenBalancers(tracing, way);
    if (!facts) return [];
    if (flaw === 'size') return [...misrouteCauses(facts), ...allDrops(facts)];
    if (flaw === 'tcp') return allDrops(facts);
    const { causes } = verdictOf(facts);
    return flaw === 'loss' || causes.length === 0 ? allDrops(facts) : causes;
  }
  const node = tracing.node(to.id);
  const goal = goalOf(to, node.ip, port);
  return verdictOf(await tracing.run(sourceOn(tracing.node(from.id)), { ...goal, node })).causes;
}

/** Undefined where a node of an earlier release does not say where its balancer is. */
async function betweenBalancers(
  tracing: Tracing,
  { flaw, from: { id: nodeId, name, ways: network }, to }: Way,
): Promise<TraceFacts | undefined> {
  const found = network?.ways.find((one) => one.nodeId === to.id);
  if (!network?.balancer || !found?.address || !to.ways?.balancer) return undefined;
  const { address, wire } = found;
  const port = flaw === 'tcp' ? UNUSED_PORT : 0;
  const label = `the balancer on ${name}`;
  const source = { nodeId, netns: network.balancer, containerId: '', label };
  const candidate = {
    ...{ name: 'the balancer', nodeId: to.id, containerId: '', address, port, targetPort: port },
    ...{ weight: 1, lacks: [], ...(wire ? { wire } : {}) },
  };
  const station = { netns: to.ways.balancer, ...NOTHING };
  return tracing.follow(source, goalOf(to, address, port), {
    destination: { network, candidates: [candidate] },
    start: source,
    isSuspect: true,
    parts: [{ candidate, station, from: source }],
  });
}

function goalOf({ name }: NodeReport, address: string, port: number): TraceDestination {
  const family = isIP(address) === 6 ? 6 : 4;
  const target = { name, port, protocol: 'tcp', family } as const;
  return { target, addresses: [address], meaning: [] };
}
