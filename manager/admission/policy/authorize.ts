// Authorizes a non-admin's write of one object. Each function throws SWM_PERMISSION_DENIED, and leaves
// a missing target for the operation to report.

import { type Caller, isAllowed, type Right, roleHas } from '../../../common/api/access/roles.ts';
import {
  UpdateServiceRequest_Rollback as Rollback,
  type UpdateServiceRequest,
} from '../../../proto/gen/swarm/control.ts';
import { type ConfigSpec, ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { isIngress, isOverlay } from '../../model/networks/networks.ts';
import { type OwnedKind, owningStack } from '../../model/owners.ts';
import { rollbackTarget } from '../../model/releases/facts.ts';
import { isSameMessage } from '../../model/same-message.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { outOfSequence } from '../../store/errors.ts';
import type { FileKind, ObjectTypes, ReadTx } from '../../store/types.ts';
import { required } from '../required.ts';
import { withClientRoutes, withRouting } from '../routes/derive.ts';
import { refuseStale } from '../write.ts';
import { judge, judgeRollback, type Subject } from './judge.ts';
import { lacksRight, refuseViolations, requireRight } from './refusals.ts';
import { scopeOf } from './scope.ts';

/** A non-admin, and the state that its request is judged against. */
export interface Actor {
  readonly tx: ReadTx;
  readonly caller: Caller;
}

const RIGHTS = {
  run: 'operate',
  stop: 'operate',
  start: 'operate',
  restart: 'operate',
  promote: 'operate',
  enter: 'exec',
  update: 'operate',
  relabel: 'deploy',
  remove: 'deploy',
} as const satisfies Record<string, Right>;

/** Requires the right in the stack that owns the object, and returns the object. */
export function authorizeTarget<K extends OwnedKind>(
  { tx, caller }: Actor,
  verb: keyof typeof RIGHTS,
  kind: K,
  id: string,
): ObjectTypes[K] | undefined {
  const object = tx.get(kind, id);
  if (!object) return undefined;
  const what = `${verb} ${kind} ${nameOf(object.spec)}`;
  requireRight(caller, RIGHTS[verb], owningStack(kind, object), what);
  return object;
}

export function authorizeCreate({ tx, caller }: Actor, subject: Subject): void {
  const what = `create ${subject.kind} ${nameOf(subject.spec)}`;
  if (!roleHas(caller.Role, 'deploy')) throw lacksRight(caller, 'deploy', what);
  const derived =
    subject.kind === 'service' ? { ...subject, spec: withClientRoutes(tx, subject.spec) } : subject;
  refuseViolations(caller, what, judge(scopeOf(tx, caller), derived));
}

export function authorizeServiceUpdate(actor: Actor, request: UpdateServiceRequest): void {
  const { tx, caller } = actor;
  const service = authorizeTarget(actor, 'update', 'service', request.serviceId);
  if (!service?.spec) return;
  const { spec: stored, previousSpec = stored } = service;
  const subjectOf = (spec: ServiceSpec): Subject => ({ kind: 'service', spec, stored });
  const name = nameOf(stored);
  const version = required(request, 'version').index;
  // An older leader would apply a later version to a spec that the forwarding manager has not judged.
  if (version > (service.meta?.version?.index ?? 0)) throw outOfSequence();
  if (request.rollback === Rollback.PREVIOUS) {
    const scope = scopeOf(tx, caller);
    const target = rollbackTarget(service, request.restoresRelease)?.spec ?? stored;
    const violations = judgeRollback(scope, subjectOf(stored), subjectOf(target));
    refuseViolations(caller, `roll back service ${name}`, violations);
    return;
  }

  const spec = required(request, 'spec');
  if (onlyScalesOrRestarts(stored, spec) && !request.skipsResponseCheck) return;
  const mayDeploy = isAllowed(caller, 'deploy', owningStack('service', service));
  // Scaling that lost a race with an update gets the error on which clients retry.
  if (!mayDeploy || onlyScalesOrRestarts(previousSpec, spec)) refuseStale(service, version);
  const action = request.skipsResponseCheck ? 'skip the response check of' : 'change';
  if (!mayDeploy) throw lacksRight(caller, 'deploy', `${action} service ${name}`);
  const subject = subjectOf(withClientRoutes(tx, spec, stored));
  // The stored spec's privileges do not count: they would pass to code that the caller chose.
  refuseViolations(caller, `update service ${name}`, judge(scopeOf(tx, caller), subject));
}

export function authorizeFileUpdate(
  actor: Actor,
  kind: FileKind,
  id: string,
  spec: ConfigSpec,
): void {
  const { tx, caller } = actor;
  const file = authorizeTarget(actor, 'relabel', kind, id);
  if (!file) return;
  const violations = judge(scopeOf(tx, caller), { kind, id, spec });
  refuseViolations(caller, `relabel ${kind} ${nameOf(file.spec)}`, violations);
}

export function authorizeNetworkRemoval(actor: Actor, id: string): void {
  const network = authorizeTarget(actor, 'remove', 'network', id);
  if (!network || (isOverlay(network) && !isIngress(network))) return;
  const what = `remove network ${nameOf(network.spec)}`;
  refuseViolations(actor.caller, what, ['it belongs to the nodes']);
}

/** `stored` with the replicas and the restart counter of `sent`, which is all that an operator may set. */
export function withOperatedFields(stored: ServiceSpec, sent: ServiceSpec): ServiceSpec {
  const task = stored.task && { ...stored.task, forceUpdate: sent.task?.forceUpdate ?? 0 };
  return { ...stored, mode: sent.mode, task };
}

function onlyScalesOrRestarts(stored: ServiceSpec, sent: ServiceSpec): boolean {
  const operated = withOperatedFields(stored, sent);
  return isSameMessage(ServiceSpec, withoutDerived(operated), withoutDerived(sent));
}

/** Clients send only the labels of these fields. */
function withoutDerived(spec: ServiceSpec): ServiceSpec {
  return { ...withRouting(spec, []), canary: undefined, autoscale: undefined };
}
