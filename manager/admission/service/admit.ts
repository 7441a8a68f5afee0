import { isDeepStrictEqual } from 'node:util';
import type { Caller } from '../../../common/api/access/roles.ts';
import { PRE_START_LABEL } from '../../../common/api/stacks/stack.ts';
import { invalid, SwarmError } from '../../../common/base/errors.ts';
import { bindTargetsOf, isIngressPort, publishedOn } from '../../../common/edge/published-ports.ts';
import { routeName } from '../../../common/edge/routes/route.ts';
import { LABEL_TABLE } from '../../../common/workloads/labels/table.ts';
import { activeOptions, optionLabel } from '../../../common/workloads/options/labels.ts';
import { Service } from '../../../proto/gen/swarm/objects.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import type { EntryAdmission } from '../../../proto/gen/swarm/stack_limits.ts';
import type { Version } from '../../../proto/gen/swarm/types.ts';
import type { VolumeGroup } from '../../../proto/gen/swarm/volumes.ts';
import { portIdentity } from '../../model/networks/allow-lists.ts';
import { attachmentsOf, driverOf } from '../../model/networks/networks.ts';
import { routesOf } from '../../model/routes/hosts.ts';
import { isJob } from '../../model/specs/modes.ts';
import { containerOf, withContainer } from '../../model/specs/specs.ts';
import { refuseTakenName } from '../../store/transaction.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';
import { admitFeatures } from '../feature-gate.ts';
import { protectionViolations } from '../protection/service.ts';
import { refuseRouteConflicts } from '../routes/conflicts.ts';
import { withClientRoutes } from '../routes/derive.ts';
import { refuseDroppingTakenRoutes, type Taking } from '../routes/handovers.ts';
import { withSparePorts } from '../routes/old-tasks.ts';
import { checkRouteSecrets } from '../routes/secrets.ts';
import { refuseNew, type Violations, violation } from '../violations.ts';
import { withSettledAllowLists } from './allow-lists.ts';
import { footprintOverLimits, specOverLimits, totalsOverLimits } from './limits.ts';
import { disabledOptions } from './options.ts';
import {
  admitCanary,
  autoscaleViolations,
  validateCronUpdate,
  withAdmittedCount,
  withDerivedPolicies,
} from './policies.ts';
import { attachmentViolations, refuseRemovedReferences, resolveReferences } from './references.ts';
import { sidecarNameConflicts } from './sidecars.ts';
import { serviceViolations } from './spec.ts';
import { withVolumeDefaults } from './volumes/defaults.ts';
import { admitWritersChange, writersViolations } from './volumes/writers.ts';

export interface ServiceWrite {
  /** A client sends back what it read, a stack states the whole spec, a rollback has the previous spec. */
  readonly source: 'client' | 'stack' | 'rollback';
  readonly spec: ServiceSpec;
  /** The version of the service whose spec the client has edited. */
  readonly readVersion?: number | undefined;
  /** The spec version that a rollback restores. */
  readonly version?: Version | undefined;
  readonly skipsResponseCheck?: boolean | undefined;
  /** The spec is that of an earlier revision of the stack. */
  readonly isStackRollback?: boolean;
  /** It completes a release that has had its canary. */
  readonly skipsCanary?: boolean;
  /** From a stack's plan, which also knows the services that are written later. */
  readonly group?: VolumeGroup | undefined;
  /** Undefined for an admin. */
  readonly caller?: Caller | undefined;
  readonly admission?: EntryAdmission | undefined;
  /** A client's `--take-routes`. A stack's plan names the routes in `admission`. */
  readonly takesRoutes?: boolean | undefined;
}

export function isRollback({ source, isStackRollback }: ServiceWrite): boolean {
  return source === 'rollback' || Boolean(isStackRollback);
}

export function takingOf(write: ServiceWrite): Taking {
  const { source, admission, takesRoutes } = write;
  const planned = new Set(admission?.takenRoutes.map(({ route }) => route));
  return {
    takes: (name) => (source === 'client' ? takesRoutes === true : planned.has(name)),
    awaitsDeploy: source === 'stack',
    isProbed: !isRollback(write) && !write.skipsResponseCheck,
    skipsResponseCheck: write.skipsResponseCheck,
  };
}

/**
 * The one pass over every spec that a request or a stack gives a service. Returns service `id`, stored or
 * new, with that spec. A rule that the stored spec breaks in the same way does not refuse the write.
 */
export function admitService(tx: WriteTx, id: string, write: ServiceWrite, now: number): Service {
  const stored = tx.get('service', id);
  const base = stored ?? Service.fromPartial({ id });
  let { spec } = write;
  const check = (rules: (spec: ServiceSpec) => Violations) =>
    refuseNew(rules(spec), base.spec && rules(base.spec));

  // Defaults: what a client cannot express stays as it is stored.
  if (write.source === 'client') {
    spec = withSettledPorts(withoutInheritedOptions(spec, base.spec), base.spec);
    // A stack's plan has derived its routes and policies, and a previous spec has its own.
    spec = withDerivedPolicies(withClientRoutes(tx, spec, base.spec), base.spec);
  }
  spec = withAdmittedCount(spec, stored, write);

  // The spec and its references. That of a rollback was valid once, so only the limits apply to it.
  const isPrevious = write.source === 'rollback';
  if (isPrevious) {
    refuseRemovedReferences(tx, id, spec);
    check(specOverLimits);
  } else {
    check(serviceViolations);
    // A stack's model was checked before its pre-start jobs got their label.
    if (write.source === 'client') check(serverLabelViolations);
    spec = resolveReferences(tx, spec);
    // Early, since this conflict is what a user who repeats a command should hear of.
    if (!stored) refuseTakenName(tx, 'service', { ...base, spec });
    check((one) => attachmentViolations(one, attachmentsOf(tx, one)));
  }

  // A stack's plan orders the handover of a name itself.
  if (write.source !== 'stack') check((one) => sidecarNameConflicts(tx, one));

  // Limits that depend on other objects.
  check((one) => footprintOverLimits(tx, one));
  check((one) => totalsOverLimits(tx, id, one));

  // Immutable fields.
  if (stored && !isPrevious) refuseFixedChanges(stored.spec, spec);
  if (stored) validateCronUpdate(stored, spec);

  // Routes. Since a previous spec was stored, a certificate may have expired or a route been taken.
  const handedOver = write.source === 'stack' ? (write.admission?.heldRoutes ?? []) : undefined;
  refuseUnroutable(tx, spec);
  checkRouteSecrets(tx, spec, [...routesOf(base.spec), ...(handedOver ?? [])], now);
  refuseRouteConflicts(tx, { ...base, spec }, handedOver, {
    ...takingOf(write),
    caller: write.caller,
  });
  if (isPrevious) refuseDroppingTakenRoutes(base, new Set(routesOf(spec).map(routeName)));
  else spec = withSparePorts(spec, base.spec);

  // Volume policies are defaulted late: they need a valid spec, and are subject to the feature gates.
  const service = { ...base, spec };
  const admitted = withVolumeDefaults(tx, { service, stored, group: write.group });
  if (!isRollback(write)) {
    // A pre-start step is judged with its service.
    if (!spec.annotations?.labels[PRE_START_LABEL]) {
      admitWritersChange(tx, stored, admitted);
      refuseNew(writersViolations(tx, admitted), stored && writersViolations(tx, stored));
    }
    admitCanary(stored, admitted, write.source === 'stack');
    refuseNew(autoscaleViolations(tx, admitted), stored && autoscaleViolations(tx, stored));
  }
  admitFeatures(tx, 'service', { before: stored, after: admitted });
  // A stack's rollback must not fail for a backup target that was removed since.
  if (!write.isStackRollback) {
    const rules = (one: Service) => protectionViolations(tx, one, write.caller?.Stacks);
    refuseNew(rules(admitted), stored && rules(stored));
  }
  return admitted;
}

function refuseFixedChanges(current: ServiceSpec | undefined, wanted: ServiceSpec): void {
  const refuse = (message: string) => new SwarmError('SWM_NOT_IMPLEMENTED', message);
  if (current?.annotations?.name !== wanted.annotations?.name) {
    throw refuse('renaming services is not supported');
  }
  if (current?.mode?.$case !== wanted.mode?.$case) {
    throw refuse('service mode change is not allowed');
  }
  const before = current?.networks ?? [];
  const moved = wanted.task?.networks.length ?? 0;
  if (moved === 0 && before.length > 0 && !isDeepStrictEqual(before, wanted.networks)) {
    throw refuse('networks must be migrated to TaskSpec before being changed');
  }
}

/** The service labels that no client may write, not even an admin's. */
function* serverLabelViolations({ annotations }: ServiceSpec): Violations {
  for (const [key, value] of Object.entries(annotations?.labels ?? {})) {
    if (LABEL_TABLE.get(key)?.writer !== 'server') continue;
    const message = `the label ${key} is reserved: only the managers write it`;
    yield violation(invalid(message, 'Remove the label.'), value);
  }
}

/** Throws SWM_INVALID_ARGUMENT for routes to tasks that entry nodes cannot reach. */
function refuseUnroutable(tx: ReadTx, spec: ServiceSpec): void {
  if (!spec.routing) return;
  if (isJob({ spec }))
    throw invalid('a job cannot have routes', 'Give them to a replicated or global service.');
  const hint = 'Entry nodes reach tasks over the ingress network. Remove the routes, or';
  if (attachmentsOf(tx, spec).some(({ network }) => driverOf(network) === 'host'))
    throw invalid('a service on the host network cannot have routes', `${hint} the host network.`);
  const container = containerOf(spec);
  if (container && activeOptions(container).includes('network-mode'))
    throw invalid('a service with network-mode none cannot have routes', `${hint} the option.`);
}

/**
 * The spec as it is kept. Clients of Docker read a spec, change something and send it back without the
 * fields that they do not know. So what a port does not say of these stays as it was `before`, and an
 * empty list of addresses, `false` or 0 removes it.
 */
export function withSettledPorts(sent: ServiceSpec, before?: ServiceSpec): ServiceSpec {
  const spec = withSettledAllowLists(sent, before);
  const { endpoint } = spec;
  if (!endpoint) return spec;
  // Reversed, so that the first of several with one identity is found.
  const earlier = new Map(
    before?.endpoint?.ports.toReversed().map((port) => [portIdentity(port), port]),
  );
  const ports = endpoint.ports.map((port) => {
    const same = earlier.get(portIdentity(port));
    const kept = isIngressPort(port) ? same : undefined;
    const preferLocal = (port.preferLocal ?? kept?.preferLocal) || undefined;
    const proxyProtocol = (port.proxyProtocol ?? kept?.proxyProtocol) || undefined;
    const wanted = port.on?.names ?? (same && bindTargetsOf(same));
    const isLifted = port.on?.names.length === 0;
    return { ...publishedOn(port, isLifted ? undefined : wanted), preferLocal, proxyProtocol };
  });
  return { ...spec, endpoint: { ...endpoint, ports } };
}

/**
 * Clients send back every label when they update a service. A label that an older release stored as
 * plain text must not take effect that way, so it stays disabled until its value changes.
 */
function withoutInheritedOptions(sent: ServiceSpec, stored?: ServiceSpec): ServiceSpec {
  const [before, container] = [containerOf(stored), containerOf(sent)];
  if (!before || !container) return sent;
  const inherited: string[] = disabledOptions(before).filter(
    (name) => container.labels[optionLabel(name)] === before.labels[optionLabel(name)],
  );
  if (inherited.length === 0) return sent;
  const enabledOptions = container.enabledOptions.filter((name) => !inherited.includes(name));
  return withContainer(sent, { enabledOptions });
}
