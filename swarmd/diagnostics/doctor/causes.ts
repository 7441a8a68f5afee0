import { isIP } from 'node:net';
import type { Problem } from '../../../common/api/health/diagnostics.ts';
import { UNUSED_PORT } from '../../../netdriver/index.ts';
import type { Finding, NodeReport } from '../problems.ts';
import { groupedByCause } from '../problems.ts';
import { sourceOn } from '../trace/destinations.ts';
import { allDrops } from '../trace/drops.ts';
import type { TraceFacts } from '../trace/facts.ts';
import { HOST } from '../trace/labels.ts';
import { misrouteProblem } from '../trace/misroutes.ts';
import { misrouteCauses } from '../trace/repairs.ts';
import type { TraceDestination, Tracing } from '../trace/tracing.ts';
import { verdictOf } from '../trace/verdict.ts';

type Path = NonNullable<Finding['path']>;

/** How many problems are traced for their cause. */
export const CAUSES_MAX = 4;

const NOTHING = { endpoints: [], listeners: [], ports: [], damage: [], isLeftAlone: false };

/** Adds to each problem the causes that a trace of its path reveals. */
export async function withCauses(
  tracing: Tracing,
  findings: readonly Finding[],
): Promise<Problem[]> {
  const looked = findings.filter(({ path }) => path).slice(0, CAUSES_MAX);
  const all = await Promise.all(
    findings.map(async (finding) => {
      const { problem, path } = finding;
      const isLooked = path && looked.includes(finding);
      return { problem, causes: isLooked ? await causesOn(tracing, path).catch(() => []) : [] };
    }),
  );
  return groupedByCause(all);
}

/** Finds nodes with IPv6 disabled, whose published ports fail over IPv6 while those of others work. */
export async function ipv6Problems(
  tracing: Tracing,
  reports: readonly NodeReport[],
): Promise<Problem[]> {
  const ipv6Of = ({ addresses = [] }: NodeReport) => addresses.find((one) => isIP(one) === 6);
  const [address] = reports.flatMap((one) => ipv6Of(one) ?? []);
  if (!address) return [];
  const without = reports.filter((one) => one.addresses && !ipv6Of(one));
  const problems = without.map(async ({ id, name }) => {
    const misroutes = await tracing.ask(tracing.node(id), 'detours', [{ netns: HOST, address }]);
    return misroutes.filter(({ setting }) => setting).map((one) => misrouteProblem(name, one));
  });
  return (await Promise.all(problems.map((one) => one.catch(() => [])))).flat();
}

async function causesOn(tracing: Tracing, path: Path): Promise<readonly Problem[]> {
  const { flaw, from, port, to } = path;
  if (!port) {
    const facts = await betweenBalancers(tracing, path);
    if (!facts) return [];
    if (flaw === 'size') return [...misrouteCauses(facts), ...allDrops(facts)];
    if (flaw === 'tcp') return allDrops(facts);
    const { causes } = verdictOf(facts);
    return flaw === 'loss' || causes.length === 0 ? allDrops(facts) : causes;
  }
  const node = tracing.node(to.id);
  const resolved = destinationOf(to, node.ip, port);
  return verdictOf(await tracing.run(sourceOn(tracing.node(from.id)), { ...resolved, node }))
    .causes;
}

/** Undefined if a node of an earlier release does not report its load balancer's namespace. */
async function betweenBalancers(
  tracing: Tracing,
  { flaw, from: { id: nodeId, name, ways: network }, to }: Path,
): Promise<TraceFacts | undefined> {
  const found = network?.ways.find((one) => one.nodeId === to.id);
  if (!network?.balancer || !found?.address || !to.ways?.balancer) return undefined;
  const { address, wire } = found;
  const port = flaw === 'tcp' ? UNUSED_PORT : 0;
  const label = `the load balancer on ${name}`;
  const source = { nodeId, netns: network.balancer, containerId: '', label };
  const candidate = {
    ...{
      name: 'the load balancer',
      nodeId: to.id,
      containerId: '',
      address,
      port,
      targetPort: port,
    },
    ...{ weight: 1, lacks: [], ...(wire ? { wire } : {}) },
  };
  const netState = { netns: to.ways.balancer, ...NOTHING };
  return tracing.follow(source, destinationOf(to, address, port), {
    destination: { network, candidates: [candidate] },
    start: source,
    isSuspect: true,
    parts: [{ candidate, netState, from: source }],
  });
}

function destinationOf({ name }: NodeReport, address: string, port: number): TraceDestination {
  const family = isIP(address) === 6 ? 6 : 4;
  const target = { name, port, protocol: 'tcp', family } as const;
  return { target, addresses: [address], meaning: [] };
}
