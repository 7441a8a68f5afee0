// What a caller who is not an admin may deploy as a stack, or roll one back to.
import type { TimeSlices } from '../../../common/async/time-slices.ts';
import { STACK_LABEL } from '../../../common/docker/api-stack.ts';
import {
  contentOf,
  findStack,
  judge,
  judgeRollback,
  type ReadTx,
  rollbackTarget,
  type Subject,
} from '../../../manager/index.ts';
import type { DeployStackRequest, RollbackStackRequest } from '../../../proto/gen/swarm/control.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import {
  StackRevision_State as RevisionState,
  type StackRevision,
  type StackService,
} from '../../../proto/gen/swarm/stacks.ts';
import { Annotations } from '../../../proto/gen/swarm/types.ts';
import { requireManager } from '../guards.ts';
import { type Access, refuseViolations, scopeFor } from './access.ts';

/** A subject, and for a rollback what it replaces. */
type Write = readonly [to: Subject, from?: Subject | undefined];

export async function authorizeStackDeploy(
  access: Access,
  request: DeployStackRequest,
  slices: TimeSlices,
): Promise<void> {
  const writes = await requireManager(access.node).read((tx) => [
    ...deployWrites(tx, request),
    ...automaticRollbackWrites(tx, request),
  ]);
  await admit(access, `deploy stack ${request.name}`, writes, slices);
}

/** Resolves with the request for exactly the revision that was judged. */
export async function authorizeStackRollback(
  access: Access,
  request: RollbackStackRequest,
  slices: TimeSlices,
): Promise<RollbackStackRequest> {
  const { revision, writes } = await requireManager(access.node).read((tx) => {
    const stack = findStack(tx, request.name);
    // No revision has the number 0, so the leader explains what is missing.
    if (!stack) return { revision: 0, writes: [] };
    const target = rollbackTarget(stack, request.revision);
    return { revision: target.number, writes: rollbackWrites(tx, request.name, target) };
  });
  await admit(access, `roll back stack ${request.name}`, writes, slices);
  return { ...request, revision };
}

async function admit(
  access: Access,
  what: string,
  writes: readonly Write[],
  slices: TimeSlices,
): Promise<void> {
  const scope = await scopeFor(
    access,
    writes.flatMap(([to, from]) => (from ? [to, from] : [to])),
  );
  const violations: string[] = [];
  for (const [to, from] of writes) {
    const found = from ? judgeRollback(scope, from, to) : judge(scope, to);
    violations.push(...found.map((text) => `${to.kind} ${to.spec.annotations?.name}: ${text}`));
    if (slices.isUsedUp) await slices.next();
  }
  refuseViolations(access.caller, what, violations);
}

function* deployWrites(tx: ReadTx, { name, model }: DeployStackRequest): Iterable<Write> {
  // The leader sets the stack's label on every object.
  const labelled = <S extends { annotations?: Annotations | undefined }>(spec: S): S => {
    const annotations = spec.annotations ?? Annotations.fromPartial({});
    const labels = { ...annotations.labels, [STACK_LABEL]: name };
    return { ...spec, annotations: { ...annotations, labels } };
  };
  for (const { spec: sent, preStart } of model?.services ?? []) {
    const spec = labelled(sent as ServiceSpec);
    yield [{ kind: 'service', spec, preStart, stored: storedSpec(tx, spec) }];
  }
  for (const spec of model?.networks ?? []) yield [{ kind: 'network', spec: labelled(spec) }];
  for (const spec of model?.secrets ?? []) yield [{ kind: 'secret', spec: labelled(spec) }];
  for (const spec of model?.configs ?? []) yield [{ kind: 'config', spec: labelled(spec) }];
}

/** A deploy that fails on purpose must not restore what a rollback could not. */
function automaticRollbackWrites(tx: ReadTx, request: DeployStackRequest): Write[] {
  const revisions = request.rollbackOnFailure ? findStack(tx, request.name)?.revisions : undefined;
  const target = revisions?.findLast(({ state }) => state === RevisionState.DEPLOYED);
  return target ? rollbackWrites(tx, request.name, target) : [];
}

function rollbackWrites(tx: ReadTx, stack: string, target: StackRevision): Write[] {
  const { entries, networks } = contentOf(tx, target);
  const latest = contentOf(tx, findStack(tx, stack)?.revisions.at(-1)).entries;
  const steps = new Map(latest.map(({ service }) => [service?.key, service?.preStart]));
  const services = entries.map(({ service }): Write => {
    const { key, spec, preStart } = service as StackService & { spec: ServiceSpec };
    const stored = storedSpec(tx, spec);
    return [
      { kind: 'service', spec, preStart, stored },
      stored && { kind: 'service', spec: stored, preStart: steps.get(key), stored },
    ];
  });
  const missing = networks.filter(
    ({ annotations }) => tx.find('network', { name: annotations?.name ?? '' }).length === 0,
  );
  return [...services, ...missing.map((spec): Write => [{ kind: 'network', spec }])];
}

/** The leader refuses to replace a service of another stack, so that one does not count. */
function storedSpec(tx: ReadTx, { annotations }: ServiceSpec): ServiceSpec | undefined {
  const spec = tx.find('service', { name: annotations?.name ?? '' })[0]?.spec;
  const isSameStack = spec?.annotations?.labels[STACK_LABEL] === annotations?.labels[STACK_LABEL];
  return isSameStack ? spec : undefined;
}
