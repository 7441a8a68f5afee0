// Admission of the policies that labels give a service: canary, autoscale and cron.

import { failedPrecondition, invalid, SwarmError } from '../../../common/base/errors.ts';
import { closestWord } from '../../../common/base/spelling.ts';
import { VOLUME_POLICY_LABEL } from '../../../common/data/volume-policy.ts';
import { CRON_LABELS, hasSchedule } from '../../../common/formats/cron/labels.ts';
import { parseCronLabels } from '../../../common/formats/cron/settings.ts';
import { durationMs } from '../../../common/formats/duration.ts';
import { CLUSTER_LIMITS } from '../../../common/limits/cluster.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import { wording } from '../../../common/remedies/advise.ts';
import { settingName, withoutPolicy } from '../../../common/remedies/settings.ts';
import { formatAutoscale, parseAutoscale } from '../../../common/workloads/policies/autoscale.ts';
import { parseCanary } from '../../../common/workloads/policies/canary.ts';
import {
  AUTOSCALE_FROZEN,
  AUTOSCALE_LABEL,
  isNoPolicy,
  SERVICE_POLICIES,
  SERVICE_POLICY_LABELS,
  type ServicePolicyName,
} from '../../../common/workloads/policies/labels.ts';
import type { AutoscalePolicy } from '../../../proto/gen/swarm/autoscale.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { routesOf } from '../../model/routes/hosts.ts';
import {
  awake,
  frozenByData,
  pinnedDataProblem,
  rollbackSpec,
  withKeptCount,
  withReplicas,
} from '../../model/services/autoscale.ts';
import { activeCanary, hasStableVersion, stableVersionOf } from '../../model/services/canary.ts';
import { canaryObstacle } from '../../model/services/canary-obstacle.ts';
import { changesTasks, isNewRelease } from '../../model/services/dirty.ts';
import { isJob, replicasOf } from '../../model/specs/modes.ts';
import { asDeployed, remedySubject, setTo } from '../../model/specs/remedy-subject.ts';
import { containerOf, mountsIn, nameOf } from '../../model/specs/specs.ts';
import { isKeptAnonymous, servicePolicy } from '../../model/volumes/local-volumes.ts';
import { stackOf } from '../../store/index-keys.ts';
import type { ReadTx } from '../../store/types.ts';
import { type Violations, violation } from '../violations.ts';
import { footprintOverLimits } from './limits.ts';

/**
 * Derives `canary` and `autoscale` from their labels. Their values in a request are discarded.
 * A label that an older release stored as plain text has no effect until its value changes.
 */
export function withDerivedPolicies(
  sent: ServiceSpec,
  stored: ServiceSpec | undefined,
): ServiceSpec {
  const isKept = (name: ServicePolicyName) =>
    policyLabelOf(sent, name) === policyLabelOf(stored, name);
  const canary = isKept('canary') ? stored?.canary : parseCanary(policyLabelOf(sent, 'canary'));
  const autoscale = isKept('autoscale')
    ? stored?.autoscale
    : parseAutoscale(policyLabelOf(sent, 'autoscale'));
  if (canary === sent.canary && autoscale === sent.autoscale) return sent;
  return { ...sent, canary, autoscale };
}

/** The labels that look like policies, and have no effect. */
export function* policyLabelWarnings(spec: ServiceSpec | undefined): Iterable<string> {
  for (const name of SERVICE_POLICIES) {
    const label = SERVICE_POLICY_LABELS[name];
    const resembles = (key: string) =>
      key === `x-${name}` ||
      key.startsWith(label.slice(0, -1)) ||
      (key.startsWith('swarm') && closestWord(key, [label]));
    const misspelled = Object.keys(spec?.annotations?.labels ?? {}).find(
      (key) => key !== label && resembles(key),
    );
    if (misspelled) yield `The label ${misspelled} is ignored: did you mean ${label}?`;
    if (spec?.[name]) continue;
    if (!isNoPolicy(policyLabelOf(spec, name)))
      yield `The label ${label} is ignored: an older release stored it. To enable it, remove it and then add it again`;
    const misplaced = Object.keys(containerOf(spec)?.labels ?? {}).find(resembles);
    if (misplaced)
      yield `The container label ${misplaced} is ignored: set ${label} as a service label (deploy.labels in Compose)`;
  }
}

export function policyLabelOf(spec: ServiceSpec | undefined, name: ServicePolicyName): string {
  return spec?.annotations?.labels[SERVICE_POLICY_LABELS[name]] ?? '';
}

/** An obstacle that appeared later, such as an image's volume, refuses the next release but no scale. */
export function admitCanary(
  stored: Service | undefined,
  service: Service,
  isDeploy: boolean,
): void {
  const { spec } = service;
  if (!spec?.canary) {
    if (stored && !isNewRelease(stored.spec, spec)) refuseInCanary(stored, 'drop its policy');
    return;
  }
  if (stored?.spec?.canary && !isNewRelease(stored.spec, spec)) return;
  const obstacle = canaryObstacle(service);
  if (!obstacle) return;
  const subject = remedySubject(isDeploy ? asDeployed(service) : service);
  throw invalid(
    `service ${nameOf(spec)} cannot have a canary: ${obstacle.reason}`,
    `${obstacle.remedy}, or ${withoutPolicy(subject, 'canary')}.`,
  );
}

/** For requests that would roll the new version out unjudged. */
export function refuseInCanary(service: Service, action: string): void {
  if (!hasStableVersion(service)) return;
  const name = nameOf(service.spec);
  const promote = activeCanary(service) ? `"swarmctl service promote ${name}" or ` : '';
  throw failedPrecondition(
    `service ${name} cannot ${action} while a canary is in progress`,
    `First run ${promote}"swarmctl service rollback ${name}".`,
  );
}

// What an autoscale policy requires of its service, and who decides the replica count.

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
    if (spec.autoscale && isChosen) throw manualScaleRefusal(stored, spec.autoscale, sent);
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
        `Copy the data to a named volume, and mount that there. If its data is disposable, mount it with volume-label=${VOLUME_POLICY_LABEL}=any.`,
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

function manualScaleRefusal(service: Service, policy: AutoscalePolicy, count: number): Error {
  const name = nameOf(service.spec);
  const min = count || policy.min;
  const idleMs = min === 0 ? policy.idleMs : 0;
  const range = formatAutoscale({ ...policy, min, max: Math.max(min, policy.max), idleMs });
  return invalid(
    `service ${name} is autoscaled between ${policy.min} and ${policy.max} replicas, so its count cannot be set`,
    `To change min or max, ${wording(setTo(service, { autoscale: range }))}. To turn autoscaling off, ${wording(setTo(service, { autoscale: 'none', replicas: count }))}. With the docker CLI, change the label ${AUTOSCALE_LABEL}.`,
  );
}

/** Throws SWM_INVALID_ARGUMENT for cron labels that are wrong, or that do not suit the rest of the spec. */
export function validateCron(spec: ServiceSpec): void {
  const { annotations, mode, task } = spec;
  // The more lenient rule. An edited schedule is checked again when it gets the other one.
  const settings = parseCronLabels(annotations?.labels, 'legacy');
  if (!settings) return;
  settings.schedule.requireInstants();
  if (mode?.$case === 'replicatedJob') {
    const { totalCompletions, maxConcurrent } = mode.replicatedJob;
    if (totalCompletions === 0 || maxConcurrent === 0) {
      throw invalid(
        'a cron job needs at least one replica',
        `Replicas are the tasks of each run. To pause the job, set ${CRON_LABELS.suspend}=true.`,
      );
    }
    const kept = totalCompletions * settings.history;
    checkLimit(CLUSTER_LIMITS.cronTasks, `replicas × ${CRON_LABELS.history}`, kept);
  } else if (mode?.$case !== 'globalJob') {
    throw invalid(
      'only a job can have a schedule',
      `Set ${settingName(remedySubject({ spec }), 'mode')} to replicated-job or global-job.`,
    );
  }
  if (durationMs(task?.restart?.window, 0) > 0) {
    throw invalid(
      'a cron job cannot have a restart window: a failing run might never end',
      'Restart attempts are counted per run. Remove the window.',
    );
  }
}

/** An update activates the cron labels that an earlier release stored, so even unchanged ones must be valid. */
export function validateCronUpdate(stored: Service, spec: ServiceSpec): void {
  if (hasSchedule(spec.annotations?.labels) && isJob({ spec })) validateCron(spec);
  else if (stored.cronStatus) {
    throw new SwarmError('SWM_NOT_IMPLEMENTED', 'the schedule of a cron job cannot be removed', {
      hint: `To stop its runs, use "swarmctl job suspend" or the label ${CRON_LABELS.suspend}=true.`,
    });
  }
}
