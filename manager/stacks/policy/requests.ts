// Authorizes a non-admin's deploy, rollback or removal of a stack, one object per step.

import type { Steps } from '../../../common/async/time-slices.ts';
import type { DeployStackRequest, RollbackStackRequest } from '../../../proto/gen/swarm/control.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import {
  StackRevision_State as RevisionState,
  type Stack,
  type StackRevision,
} from '../../../proto/gen/swarm/stacks.ts';
import type { Actor } from '../../admission/policy/authorize.ts';
import { judge, judgeRollback, type Subject } from '../../admission/policy/judge.ts';
import { refuseViolations } from '../../admission/policy/refusals.ts';
import { owns, type Scope, scopeOf } from '../../admission/policy/scope.ts';
import { findByName } from '../../admission/stack/specs.ts';
import {
  describeOwner,
  OWNED_KINDS,
  type OwnedKind,
  type OwnedObject,
  owningStack,
} from '../../model/owners.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { contentOf, findStack, serviceOf } from '../../model/specs/stack-content.ts';
import { stackOf } from '../../store/index-keys.ts';
import type { ReadTx } from '../../store/types.ts';
import { FILE_KINDS } from '../files.ts';
import { ownMembers } from '../ownership.ts';
import type { StackPlan } from '../plan/plan.ts';
import { rollbackTarget } from '../revisions.ts';
import { withoutLostRoutes, withPlannedRoutes } from '../routes.ts';
import { withStackLabel } from '../validate.ts';
import { revisionUseViolations } from './file-removals.ts';

export function* authorizeDeploy({ tx, caller }: Actor, request: DeployStackRequest): Steps {
  const { name, rollbackOnFailure } = request;
  const scope = scopeOf(tx, caller);
  const violations: string[] = [];
  // The scheduler's reasons name the tasks of other stacks.
  if (request.schedule) violations.push('Schedule is for admins only');
  for (const subject of subjectsOf(tx, request)) {
    violations.push(...named(subject, judge(scope, subject)));
    yield;
  }
  refuseViolations(caller, `deploy stack ${name}`, violations);

  // A deploy that fails on purpose must not restore what a rollback could not.
  const stack = rollbackOnFailure ? findStack(tx, name) : undefined;
  const target = stack?.revisions.findLast(({ state }) => state === RevisionState.DEPLOYED);
  if (!stack || !target) return;
  const what = `deploy stack ${name} with an automatic rollback to revision ${target.number}`;
  refuseViolations(caller, what, yield* rollbackViolations(scope, stack, target));
}

export function* authorizeRollback(
  { tx, caller }: Actor,
  { name, revision }: RollbackStackRequest,
): Steps {
  const stack = findStack(tx, name);
  if (!stack) return;
  const target = rollbackTarget(stack, revision);
  const violations = yield* rollbackViolations(scopeOf(tx, caller), stack, target);
  refuseViolations(caller, `roll back stack ${name}`, violations);
}

/** The request with its target's number. No revision has the number 0, so the leader reports what is missing. */
export function pinRevision(tx: ReadTx, request: RollbackStackRequest): RollbackStackRequest {
  const stack = findStack(tx, request.name);
  return { ...request, revision: stack ? rollbackTarget(stack, request.revision).number : 0 };
}

export function* authorizeRemoval({ tx, caller }: Actor, stack: string): Steps {
  const scope = scopeOf(tx, caller);
  const what = `remove stack ${stack}`;
  const services = tx.find('service', { stack });
  const foreign = services.flatMap((one) => ownerViolations(scope, 'service', one));
  refuseViolations(caller, what, foreign);
  const files = FILE_KINDS.flatMap((kind) =>
    ownMembers(tx, stack, kind).map(({ spec }) => ({ kind, name: nameOf(spec) })),
  );
  refuseViolations(caller, what, yield* revisionUseViolations(scope, files, stack));
}

/** Only the plan shows which objects a request prunes or replaces. */
export function* authorizePlan({ tx, caller }: Actor, stack: string, plan: StackPlan): Steps {
  if (!caller.Stacks) return;
  const scope = scopeOf(tx, caller);
  const what = `change stack ${stack}`;
  for (const change of plan.content.changes) {
    const kind = OWNED_KINDS.find((one) => one === change.kind) ?? 'service';
    const object = findByName(tx, kind, change.name);
    yield refuseViolations(caller, what, object ? ownerViolations(scope, kind, object) : []);
  }
}

function* subjectsOf(tx: ReadTx, { name, model }: DeployStackRequest): Iterable<Subject> {
  const { services = [], networks = [], secrets = [], configs = [] } = model ?? {};
  for (const { spec: sent, preStart } of services) {
    const spec = withPlannedRoutes(tx, withStackLabel(sent as ServiceSpec, name));
    yield { kind: 'service', spec, preStart, stored: storedSpec(tx, name, spec) };
  }
  for (const spec of networks) yield { kind: 'network', spec: withStackLabel(spec, name) };
  for (const spec of secrets) yield { kind: 'secret', spec: withStackLabel(spec, name) };
  for (const spec of configs) yield { kind: 'config', spec: withStackLabel(spec, name) };
}

function* rollbackViolations(scope: Scope, stack: Stack, target: StackRevision): Steps<string[]> {
  const { tx } = scope;
  const { entries, networks } = contentOf(tx, target);
  const latest = contentOf(tx, stack.revisions.at(-1)).entries.map(serviceOf);
  const currentSteps = new Map(latest.map(({ spec, preStart }) => [nameOf(spec), preStart]));
  const violations: string[] = [];
  for (const { spec: earlier, preStart } of entries.map(serviceOf)) {
    if (!earlier) continue;
    const spec = withoutLostRoutes(tx, nameOf(stack.spec), earlier);
    const stored = storedSpec(tx, nameOf(stack.spec), spec);
    const to: Subject = { kind: 'service', spec, preStart, stored };
    const from = stored && { ...to, spec: stored, preStart: currentSteps.get(nameOf(spec)) };
    violations.push(...named(to, judgeRollback(scope, from, to)));
    yield;
  }
  for (const spec of networks) {
    if (findByName(tx, 'network', nameOf(spec))) continue;
    const subject: Subject = { kind: 'network', spec };
    violations.push(...named(subject, judge(scope, subject)));
    yield;
  }
  return violations;
}

/** An admin can hand over an object that stays a member of the stack. */
function ownerViolations(scope: Scope, kind: OwnedKind, object: OwnedObject): string[] {
  const owner = owningStack(kind, object);
  if (owns(scope, owner)) return [];
  return [`${kind} ${nameOf(object.spec)} belongs to ${describeOwner(owner)}`];
}

/** The planner refuses to replace a service of another stack, so that one does not count. */
function storedSpec(tx: ReadTx, stack: string, spec: ServiceSpec): ServiceSpec | undefined {
  const service = findByName(tx, 'service', nameOf(spec));
  return service && stackOf('service', service) === stack ? service.spec : undefined;
}

function named({ kind, spec }: Subject, violations: readonly string[]): string[] {
  return violations.map((text) => `${kind} ${nameOf(spec)}: ${text}`);
}
