// The `deploy` key of a service.
import type {
  ResourceRequirements,
  Resources,
  ServiceMode,
  ServiceSpec,
  UpdateConfig,
} from '../../common/api/docker/service-spec.ts';
import { duration, type Mapping, size } from './values.ts';

export function deployOf(spec: ServiceSpec): Mapping {
  const { Resources, RestartPolicy, Placement } = spec.TaskTemplate;
  return {
    ...modeOf(spec.Mode),
    endpoint_mode: spec.EndpointSpec?.Mode === 'dnsrr' ? 'dnsrr' : undefined,
    resources: resourcesOf(Resources),
    placement: {
      constraints: Placement?.Constraints,
      preferences: Placement?.Preferences?.map(({ Spread }) => ({
        spread: Spread.SpreadDescriptor,
      })),
      max_replicas_per_node: Placement?.MaxReplicas || undefined,
    },
    restart_policy: {
      condition: RestartPolicy?.Condition,
      delay: duration(RestartPolicy?.Delay),
      max_attempts: RestartPolicy?.MaxAttempts || undefined,
      window: duration(RestartPolicy?.Window),
    },
    update_config: spec.UpdateConfig && updateOf(spec.UpdateConfig),
    rollback_config: spec.RollbackConfig && updateOf(spec.RollbackConfig),
  };
}

export function resourcesOf({ Limits, Reservations }: ResourceRequirements = {}): Mapping {
  const amounts = ({ NanoCPUs, MemoryBytes, GenericResources = [] }: Resources = {}) => ({
    cpus: NanoCPUs ? NanoCPUs / 1e9 : undefined,
    memory: size(MemoryBytes),
    generic_resources: GenericResources.flatMap(({ DiscreteResourceSpec: one }) =>
      one ? [{ discrete_resource_spec: { kind: one.Kind, value: one.Value } }] : [],
    ),
  });
  return {
    limits: { ...amounts(Limits), pids: Limits?.Pids || undefined },
    reservations: amounts(Reservations),
  };
}

function modeOf({ Replicated, Global, ReplicatedJob, GlobalJob }: ServiceMode = {}): Mapping {
  if (Global) return { mode: 'global' };
  if (GlobalJob) return { mode: 'global-job' };
  if (ReplicatedJob) return { mode: 'replicated-job', replicas: ReplicatedJob.TotalCompletions };
  return { replicas: Replicated?.Replicas };
}

function updateOf(update: UpdateConfig): Mapping {
  return {
    parallelism: update.Parallelism,
    delay: duration(update.Delay || undefined),
    order: update.Order,
    failure_action: update.FailureAction,
    monitor: duration(update.Monitor),
    max_failure_ratio: update.MaxFailureRatio || undefined,
  };
}
