// A pre-start step runs as a job service, which keeps its logs and which no failover starts twice.

import { createHash } from 'node:crypto';
import { PRE_START_LABEL, STACK_LABEL } from '../../../common/api/stacks/stack.ts';
import { VOLUME_POLICY_LABEL } from '../../../common/data/volume-policy.ts';
import { CLUSTER_LIMITS } from '../../../common/limits/cluster.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import {
  RestartPolicy_RestartCondition as Condition,
  ContainerSpec,
  EndpointSpec_ResolutionMode as ResolutionMode,
  ServiceSpec,
  TaskSpec,
} from '../../../proto/gen/swarm/specs.ts';
import type { StackEntry, StackRevision, StackService } from '../../../proto/gen/swarm/stacks.ts';
import { type JobOutcome, jobOutcome } from '../../model/services/jobs.ts';
import { withoutCredentials } from '../../model/specs/sidecars.ts';
import { containerOf, nameOf, registryOf, withContainer } from '../../model/specs/specs.ts';
import { contentOf, findStack } from '../../model/specs/stack-content.ts';
import {
  withoutPolicies,
  withoutProtection,
} from '../../model/volumes/copies/declared-policies.ts';
import { servicePolicy } from '../../model/volumes/local-volumes.ts';
import { stackOf } from '../../store/index-keys.ts';
import type { ReadTx } from '../../store/types.ts';
import { findByName } from './specs.ts';

/** `<service>-pre-start-<n>`, shortened to fit a DNS label. */
export function preStartName(service: string, step: number): string {
  const suffix = `-pre-start-${step + 1}`;
  const space = CLUSTER_LIMITS.dnsName.max - suffix.length;
  if (service.length <= space) return `${service}${suffix}`;
  const hash = createHash('sha256').update(service).digest('hex').slice(0, 8);
  return `${service.slice(0, space - hash.length)}${hash}${suffix}`;
}

/** The name of the service that a job is a pre-start step or a one-off job of. */
export function preStartOf({ stackStamp }: Service): string | undefined {
  return stackStamp?.preStartOf || undefined;
}

/** The job of a step that a rollback or a reverted file has withdrawn. It stays for its logs. */
export function isWithdrawnStep(tx: ReadTx, job: Service): boolean {
  const owner = preStartOf(job);
  if (!owner || job.oneOff) return false;
  const { revisions = [] } = findStack(tx, stackOf('service', job) ?? '') ?? {};
  const hashIn = (revision: StackRevision | undefined) =>
    contentOf(tx, revision).entries.find(({ service }) => nameOf(service?.spec) === owner)
      ?.preStartHash;
  // A job loses its hash once its service has been written.
  const { preStartHash: stamped, revisionId } = job.stackStamp ?? {};
  const own = stamped || hashIn(revisions.find(({ id }) => id === revisionId));
  const wanted = hashIn(revisions.at(-1));
  return wanted !== undefined && wanted !== own;
}

/** Changes when the steps have to run again: with their definition, or with the service's tasks. */
export function preStartHash({ spec, preStart }: StackService): string {
  const task = spec && withoutCredentials(withoutPolicies(spec)).task;
  if (!task || preStart.length === 0) return '';
  const hash = createHash('sha256').update(TaskSpec.encode(task).finish());
  for (const step of preStart) hash.update(ContainerSpec.encode(step).finish());
  return hash.digest('hex');
}

/** The job of a step, with the networks, placement, mounts, secrets and configs of the service `spec`. */
export function preStartSpec(
  spec: ServiceSpec,
  container: ContainerSpec,
  step: number,
): ServiceSpec {
  const main = containerOf(withoutProtection(spec)) ?? container;
  const task = spec.task as TaskSpec;
  const service = nameOf(spec);
  const image = container.image || main.image;
  const labels = {
    [STACK_LABEL]: spec.annotations?.labels[STACK_LABEL] ?? '',
    [PRE_START_LABEL]: service,
  };
  const policy = servicePolicy({ spec });
  const attachments = task.networks.length > 0 ? task.networks : spec.networks;
  const job = ServiceSpec.fromPartial({
    annotations: {
      name: preStartName(service, step),
      labels: { ...labels, ...(policy && { [VOLUME_POLICY_LABEL]: policy }) },
    },
    mode: { $case: 'replicatedJob', replicatedJob: { maxConcurrent: 1, totalCompletions: 1 } },
    endpoint: { mode: ResolutionMode.DNSRR },
    task: {
      restart: { condition: Condition.NONE },
      placement: task.placement,
      logDriver: task.logDriver,
      // Without aliases: the service's clients must not reach the job.
      networks: attachments.map(({ target }) => ({ target })),
      runtime: { $case: 'container', container: {} },
    },
  });
  return withContainer(job, {
    ...container,
    image,
    labels: { ...container.labels, ...labels },
    pullOptions: registryOf(image) === registryOf(main.image) ? main.pullOptions : undefined,
    mounts: union(main.mounts, container.mounts, ({ target }) => target),
    secrets: union(main.secrets, container.secrets, ({ file }) => file?.name),
    configs: union(main.configs, container.configs, ({ target }) =>
      target?.$case === 'file' ? target.file.name : undefined,
    ),
  });
}

/** A step cannot declare resources, so it inherits its service's where the stack's limits require them. */
export function withStepLimits(
  job: ServiceSpec,
  service: ServiceSpec,
  { admission }: StackEntry,
): ServiceSpec {
  const { nanoCpus, memoryBytes } = admission?.ceiling ?? {};
  if (!job.task || ![nanoCpus, memoryBytes].some(Number.isFinite)) return job;
  return { ...job, task: { ...job.task, resources: { limits: service.task?.resources?.limits } } };
}

/** The run of a step that counts for `entry`, whichever deploy started it. Undefined if there is none. */
export function preStartRun(
  tx: ReadTx,
  { service, preStartHash: hash }: StackEntry,
  step: number,
): { readonly job: Service; readonly outcome: JobOutcome } | undefined {
  const job = findByName(tx, 'service', preStartName(nameOf(service?.spec), step));
  return job?.stackStamp?.preStartHash === hash ? { job, outcome: jobOutcome(tx, job) } : undefined;
}

function union<T>(inherited: readonly T[], own: readonly T[], keyOf: (item: T) => unknown): T[] {
  return [...new Map([...inherited, ...own].map((item) => [keyOf(item), item])).values()];
}
