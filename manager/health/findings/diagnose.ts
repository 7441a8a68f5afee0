import {
  type Diagnosis,
  type Finding,
  type PartVerdict,
  SEVERITIES,
} from '../../../common/api/health/findings.ts';
import { groupBy } from '../../../common/base/group-by.ts';
import { plural } from '../../../common/base/text.ts';
import { FINDING_LIMITS } from '../../../common/limits/findings.ts';
import type { Node, Service } from '../../../proto/gen/swarm/objects.ts';
import { NodeState, TaskState } from '../../../proto/gen/swarm/types.ts';
import { KINDS } from '../../model/health/kinds.ts';
import { verdictOf } from '../../model/health/verdict.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { stateOf } from '../../model/tasks/tasks.ts';
import { stackOf } from '../../store/index-keys.ts';
import { withCauses } from './causes.ts';
import { rootFindings } from './certificate-findings.ts';
import { type Examination, toFinding } from './condition.ts';
import type { Context } from './context.ts';
import { swarmBackupFindings } from './data/backup-findings.ts';
import { unusedCopyFindings } from './data/copy-findings.ts';
import { nodeStandbyFindings, unusedStandbyFindings } from './data/standby-findings.ts';
import { SWARM, serviceRef } from './describe.ts';
import { diagnoseHost, type HostProbes } from './hosts/diagnose-host.ts';
import { hostFindings } from './nodes/host-findings.ts';
import { ingressFindings } from './nodes/ingress-findings.ts';
import { quorumFinding } from './nodes/manager-findings.ts';
import { diagnoseNode } from './nodes/node-findings.ts';
import { type DiagnoseComponents, Pass } from './pass.ts';
import type { Target } from './resolve-target.ts';
import { describeReleases } from './services/describe-releases.ts';
import { ownerFindings } from './services/owner-findings.ts';
import { diagnoseService, needsNodes } from './services/service-findings.ts';
import { diagnoseStack, withForcedDeploys } from './services/stack-findings.ts';
import { leftDataProblems } from './tasks/left-data.ts';
import { servingProblems } from './tasks/serving-problems.ts';
import { slotProblem, slotsOf } from './tasks/slot-problems.ts';
import { diagnoseTask, taskFindings } from './tasks/task-findings.ts';

interface Result extends Examination {
  readonly parts?: readonly Examination[];
}

/**
 * The findings for one object, or for the whole swarm. The work is time-sliced by service and by
 * node, so different objects may be read at different store versions.
 */
export async function diagnose(
  components: DiagnoseComponents,
  target?: Target,
  probes?: HostProbes,
): Promise<Diagnosis> {
  const pass = new Pass(components);
  const { parts, ...result } = await (target
    ? diagnoseTarget(pass, target, probes)
    : diagnoseSwarm(pass));
  const rank = ({ severity }: Finding) => SEVERITIES.indexOf(severity);
  const all = [(await pass.step(quorumFinding)) ?? [], result.findings].flat();
  if (target) all.push(...(await pass.step(({ tx }) => hostFindings(tx, target))));
  const shown = all.sort((a, b) => rank(a) - rank(b)).slice(0, FINDING_LIMITS.findings.max);
  const isOfMany = !target || target.type === 'stack' || target.type === 'node';
  const findings = isOfMany ? await pass.steps((tx) => withCauses(tx, shown)) : shown;
  // Without a current store, nothing is known about any part.
  const doubts = all.filter(({ kind, object }) => object.type === 'swarm' && KINDS[kind].isUnknown);
  const judge = ({ object, findings, serving }: Examination): PartVerdict => ({
    object,
    verdict: verdictOf(object, [...doubts, ...findings], serving),
  });
  return {
    ...result,
    verdict: verdictOf(result.object, all, result.serving),
    ...(parts && { parts: parts.map(judge).filter(({ verdict }) => verdict !== 'healthy') }),
    findings: await pass.step(({ tx }) =>
      findings.map((one) => withForcedDeploys(tx, toFinding(one))),
    ),
    omitted: all.length - findings.length,
  };
}

async function diagnoseTarget(pass: Pass, target: Target, probes?: HostProbes): Promise<Result> {
  if (target.type === 'host') return diagnoseHost(pass, target, probes);
  if (target.type === 'stack') return stackResult(pass, target.name);
  if (target.type === 'service') {
    const releases = describeReleases(target.service);
    return { ...(await serviceResult(pass, target.service)), ...(releases && { releases }) };
  }
  if (target.type === 'node') return nodeResult(pass, target.node);
  if (stateOf(target.task) === TaskState.PENDING) await pass.loadAllNodes();
  return pass.step((context) => diagnoseTask(context, target.task));
}

/** Nodes come first: their problems cause those of services. */
async function diagnoseSwarm(pass: Pass): Promise<Result> {
  await pass.loadAllNodes();
  const { nodes, services } = await pass.step(({ tx }) => ({
    nodes: [...tx.all('node')],
    services: [...tx.all('service')],
  }));
  const findings: (readonly Finding[])[] = [await pass.step(rootFindings)];
  findings.push(await pass.step((context) => ingressFindings(context, nodes, SWARM)));
  const parts: Examination[] = [];
  for (const node of nodes) parts.push(await pass.step((context) => diagnoseNode(context, node)));
  findings.push(parts.flatMap((part) => part.findings));
  const members = new Map<Service, Examination>();
  for (const service of services) {
    const result = await serviceResult(pass, service);
    // Sleeping is a steady state, and hundreds of services may be in it.
    findings.push(result.findings.filter(({ kind }) => kind !== 'sleeping'));
    members.set(service, await withHostFindings(pass, service, result));
  }
  parts.push(...members.values());
  const byStack = groupBy(members, ([service]) => stackOf('service', service) ?? '');
  const managed = await pass.step(({ tx }) =>
    Array.from(tx.all('stack'), ({ spec }) => nameOf(spec)),
  );
  for (const name of new Set([...managed, ...byStack.keys()].filter(Boolean))) {
    const own = (byStack.get(name) ?? []).map(([, result]) => result);
    const stack = await pass.step((context) => diagnoseStack(context, name, own));
    parts.push(stack);
    findings.push(stack.findings.filter(({ object }) => object.type === 'stack'));
  }
  findings.push(await pass.steps(ownerFindings));
  findings.push(await pass.step(unusedStandbyFindings));
  findings.push(await pass.step(unusedCopyFindings));
  findings.push(await pass.steps(swarmBackupFindings));
  const ready = nodes.filter(({ status }) => status?.state === NodeState.READY).length;
  const status = `${ready}/${nodes.length} nodes ready, ${plural(services.length, 'service')}`;
  return { object: SWARM, status, findings: findings.flat(), parts };
}

async function stackResult(pass: Pass, stack: string): Promise<Result> {
  const results = new Map<Service, Examination>();
  for (const service of await pass.step(({ tx }) => tx.find('service', { stack })))
    results.set(service, await serviceResult(pass, service));
  const parts: Examination[] = [];
  for (const [service, result] of results)
    parts.push(await withHostFindings(pass, service, result));
  const own = [...results.values()];
  return { ...(await pass.step((context) => diagnoseStack(context, stack, own))), parts };
}

/** For the verdict on a part. The findings of the whole list each node only once. */
async function withHostFindings(
  pass: Pass,
  service: Service,
  result: Examination,
): Promise<Examination> {
  const ofHosts = await pass.step(({ tx }) => hostFindings(tx, { type: 'service', service }));
  return { ...result, findings: [...result.findings, ...ofHosts] };
}

async function serviceResult(pass: Pass, service: Service): Promise<Result> {
  if (await pass.step(({ tx }) => needsNodes(tx, service))) await pass.loadAllNodes();
  return pass.step((context) => diagnoseService(context, service));
}

/** The node's own findings, and those of the tasks on it. */
async function nodeResult(pass: Pass, node: Node): Promise<Result> {
  await pass.loadNode(node);
  const result = await pass.step((context) => diagnoseNode(context, node));
  const findings = [...result.findings];
  findings.push(...(await pass.step((context) => nodeStandbyFindings(context, result.object))));
  findings.push(...(await pass.step((context) => ingressFindings(context, [node], result.object))));
  const serviceIds = await pass.step(({ tx }) =>
    tx.find('task', { nodeId: node.id }).map(({ serviceId }) => serviceId),
  );
  for (const id of new Set(serviceIds)) {
    findings.push(...(await pass.step((context) => findingsOnNode(context, id, node))));
  }
  return { ...result, findings };
}

function findingsOnNode(context: Context, serviceId: string, node: Node): Finding[] {
  const service = context.tx.get('service', serviceId);
  if (!service) return [];
  const problems = slotsOf(context, service)
    .flatMap((slot) => slotProblem(context, service, slot) ?? [])
    .concat(leftDataProblems(context, service), servingProblems(context, service))
    .filter(({ task }) => task.nodeId === node.id);
  return taskFindings(context, serviceRef(service), problems);
}
