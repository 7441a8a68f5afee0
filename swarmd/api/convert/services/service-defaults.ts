import { compact } from '../../../../common/base/compact.ts';
import { msToDuration } from '../../../../common/formats/duration.ts';
import { containerIn, defaultOrderOf, isJob } from '../../../../manager/index.ts';
import {
  RestartPolicy_RestartCondition as Condition,
  EndpointSpec_ResolutionMode as ResolutionMode,
  type ServiceSpec,
  type TaskSpec,
} from '../../../../proto/gen/swarm/specs.ts';
import {
  UpdateConfig_FailureAction as FailureAction,
  type UpdateConfig,
} from '../../../../proto/gen/swarm/types.ts';

const STOP_GRACE_MS = 10_000;
const RESTART_DELAY_MS = 5_000;
const MONITOR_MS = 5_000;

const updateDefaults: Omit<UpdateConfig, 'order'> = {
  parallelism: 1,
  failureAction: FailureAction.PAUSE,
  monitor: msToDuration(MONITOR_MS),
  maxFailureRatio: 0,
};

/** The spec with everything the user left unset spelled out, as `insertDefaults=true` shows it. */
export function withDefaults(spec: ServiceSpec): ServiceSpec {
  const forJob = isJob({ spec });
  const defaults = { ...updateDefaults, order: defaultOrderOf(spec) };
  return {
    ...spec,
    task: spec.task && taskDefaults(spec.task, forJob),
    // A job is neither updated in steps nor rolled back.
    update: forJob ? spec.update : { ...defaults, ...compact(spec.update ?? {}) },
    rollback: forJob ? spec.rollback : { ...defaults, ...compact(spec.rollback ?? {}) },
    endpoint: spec.endpoint ?? { mode: ResolutionMode.VIP, ports: [] },
  };
}

function taskDefaults(task: TaskSpec, forJob: boolean): TaskSpec {
  const container = containerIn(task);
  return {
    ...task,
    ...(container && {
      runtime: {
        $case: 'container',
        container: {
          ...container,
          stopGracePeriod: container.stopGracePeriod ?? msToDuration(STOP_GRACE_MS),
          dnsConfig: container.dnsConfig ?? { nameservers: [], search: [], options: [] },
        },
      },
    }),
    restart: {
      condition: forJob ? Condition.ON_FAILURE : Condition.ANY,
      delay: msToDuration(RESTART_DELAY_MS),
      maxAttempts: 0,
      ...compact(task.restart ?? {}),
    },
  };
}
