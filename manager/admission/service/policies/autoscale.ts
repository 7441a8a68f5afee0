// What an autoscale policy requires of its service, and who decides the replica count.

import { invalid } from '../../../../common/base/errors.ts';
import { VOLUME_POLICY_LABEL } from '../../../../common/data/volume-policy.ts';
import { formatAutoscale } from '../../../../common/workloads/policies/autoscale.ts';
import { AUTOSCALE_FROZEN, AUTOSCALE_LABEL } from '../../../../common/workloads/policies/labels.ts';
import type { AutoscalePolicy } from '../../../../proto/gen/swarm/autoscale.ts';
import type { Service } from '../../../../proto/gen/swarm/objects.ts';
import type { ServiceSpec } from '../../../../proto/gen/swarm/specs.ts';
import { routesOf } from '../../../model/routes/hosts.ts';
import {
  awake,
  frozenByData,
  pinnedDataProblem,
  rollbackSpec,
  withKeptCount,
  withReplicas,
} from '../../../model/services/autoscale.ts';
import { stableVersionOf } from '../../../model/services/canary.ts';
import { changesTasks } from '../../../model/services/dirty.ts';
import { replicasOf } from '../../../model/specs/modes.ts';
import { mountsIn, nameOf } from '../../../model/specs/specs.ts';
import { isKeptAnonymous, servicePolicy } from '../../../model/volumes/local-volumes.ts';
import { stackOf } from '../../../store/index-keys.ts';
import type { ReadTx } from '../../../store/types.ts';
import { type Violations, violation } from '../../violations.ts';
import { footprintOverLimits } from '../limits.ts';

interface CountWrite {
  readonly source: 'client' | 'stack' | 'rollback';
  readonly readVersion?: number | undefined;
}

/**
 * `spec` with the count that the write stores. A written service is awake, so that the client can
 * wait for a task of its spec.
 */
export function withAdmittedCount(
  spec: ServiceSpec,
  stored: Service | undefined,
  { source, readVersion }: CountWrite,
): ServiceSpec {
  if (stored && source === 'rollback') return rollbackSpec(stored, spec);
  const sent = replicasOf(spec);
  if (stored && readVersion !== undefined && sent !== undefined) {
    const isChosen = !countsSince(stored, readVersion).includes(sent);
    if (spec.autoscale && isChosen) throw manualScaleRefusal(spec, spec.autoscale, sent);
    if (!spec.autoscale && stored.spec?.autoscale && !isChosen)
      return withReplicas(spec, replicasOf(stored.spec) || 1);
  }
  // The count of a canary that this write ends may come from its own range.
  const base = stored && changesTasks(stored.spec, spec) ? stableVersionOf(stored) : stored;
  return awake(withKeptCount(spec, base?.spec));
}

/** `service` has its volume defaults. */
export function* autoscaleViolations(tx: ReadTx, service: Service): Violations {
  const { spec } = service;
  if (!spec?.autoscale) return;
  const { min, max, rps, concurrency } = spec.autoscale;
  if (replicasOf(spec) === undefined) {
    const hint = 'Global services and jobs have no replica count: remove the policy.';
    yield violation(invalid('only a replicated service can be autoscaled', hint));
    return;
  }
  const routed = (min === 0 && 'min=0') || (rps && 'rps') || (concurrency && 'concurrency');
  if (routed && routesOf(spec).every(({ redirect }) => redirect)) {
    yield violation(
      invalid(
        `autoscale ${routed} needs a route, since only routed requests ${min === 0 ? 'wake a service' : 'are counted'}`,
        'Add a route to the service, or use min=1 or more with a cpu target.',
      ),
    );
  }
  const pinned = max > 1 && pinnedDataProblem(service);
  if (pinned) yield violation(invalid(pinned.message, pinned.hint), max);
  // A stack keeps such a volume for the slot.
  const lost = !stackOf('service', service) && mountsIn(spec.task).find(isKeptAnonymous);
  if (min === 0 && lost && servicePolicy(service) !== 'any') {
    yield violation(
      invalid(
        `with autoscale min=0, the anonymous volume at ${lost.target} would be lost whenever the service sleeps`,
        `Name the volume. If its data is disposable, mount it with volume-label=${VOLUME_POLICY_LABEL}=any.`,
      ),
    );
  }
  yield* footprintOverLimits(tx, withReplicas(spec, max));
}

export function autoscaleWarnings(tx: ReadTx, service: Service | undefined): string[] {
  const problem = service && frozenByData(tx, service);
  return problem ? [`${AUTOSCALE_FROZEN}: ${problem.message}. ${problem.hint}`] : [];
}

/** The counts that a client may have read at `version`: the autoscaler's writes are no conflict. */
function countsSince({ spec, meta, autoscaleStatus }: Service, version: number) {
  const decisions = version === meta?.version?.index ? [] : (autoscaleStatus?.decisions ?? []);
  return [replicasOf(spec), ...decisions.map(({ from }) => from)];
}

function manualScaleRefusal(spec: ServiceSpec, policy: AutoscalePolicy, count: number): Error {
  const name = nameOf(spec);
  const min = count || policy.min;
  const idleMs = min === 0 ? policy.idleMs : 0;
  const range = formatAutoscale({ ...policy, min, max: Math.max(min, policy.max), idleMs });
  return invalid(
    `service ${name} is autoscaled between ${policy.min} and ${policy.max} replicas, so its count cannot be set`,
    `Change min or max with "swarmctl service update --autoscale ${range} ${name}", or turn autoscaling off with "swarmctl service update --autoscale none --replicas ${count} ${name}". With the docker CLI, change the label ${AUTOSCALE_LABEL}.`,
  );
}
