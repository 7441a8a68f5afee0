/** Mode, restarts, placement and rolling updates. */

import type {
  Placement,
  RestartPolicy,
  ServiceMode,
  ServiceSpec,
  UpdateConfig,
} from '../../../../common/api/docker/service-spec.ts';
import { compact } from '../../../../common/base/compact.ts';
import type * as Compose from '../../../compose/project.ts';
import { parseRestart } from '../../../options/container-values.ts';
import { hasRoutes } from '../../../output/objects/routes.ts';
import { mayOverlap } from '../../../service/update-order.ts';
import type { Report } from '../report.ts';
import type { ServiceScope } from '../scope.ts';
import { nonEmpty } from '../values.ts';

const MODES = ['replicated', 'global', 'replicated-job', 'global-job'] as const;

/** `mustComplete` turns a service into a job. */
export function convertMode({ service, report }: ServiceScope, mustComplete: boolean): ServiceMode {
  const at = report.at('deploy');
  const mode = at.at('mode').oneOf(service.deploy?.mode || undefined, MODES) ?? 'replicated';
  const replicas = service.deploy?.replicas ?? service.scale;
  const isJob = mustComplete || mode.endsWith('-job');
  if (mode.startsWith('global')) {
    if (replicas !== undefined) at.at('replicas').refuse(`the mode ${mode} runs one task per node`);
    return isJob ? { GlobalJob: {} } : { Global: {} };
  }
  return isJob
    ? { ReplicatedJob: compact({ MaxConcurrent: replicas, TotalCompletions: replicas }) }
    : { Replicated: compact({ Replicas: replicas }) };
}

export function convertRestart(
  { service, report }: ServiceScope,
  isAwaited: boolean,
): RestartPolicy | undefined {
  const policy = service.deploy?.restart_policy;
  if (policy) {
    const at = report.at('deploy', 'restart_policy', 'condition');
    return compact({
      Condition: at.oneOf(policy.condition, ['none', 'on-failure', 'any']),
      Delay: policy.delay,
      MaxAttempts: policy.max_attempts,
      Window: policy.window,
    });
  }
  // By default a job is retried forever, and the services that wait for it would never learn that it failed.
  const text = service.restart || (isAwaited ? 'no' : undefined);
  const restart = text && report.at('restart').attempt(() => parseRestart(text));
  if (!restart) return undefined;
  if (restart.Name !== 'on-failure') return { Condition: restart.Name === 'no' ? 'none' : 'any' };
  return compact({ Condition: 'on-failure', MaxAttempts: restart.MaximumRetryCount || undefined });
}

export function convertPlacement({ service }: ServiceScope): Placement {
  const { constraints, preferences, max_replicas_per_node } = service.deploy?.placement ?? {};
  const [OS, Architecture] = service.platform?.split('/') ?? [];
  return compact({
    Constraints: nonEmpty(constraints),
    Preferences: nonEmpty(
      preferences?.map(({ spread = '' }) => ({ Spread: { SpreadDescriptor: spread } })),
    ),
    MaxReplicas: max_replicas_per_node || undefined,
    // No node reports `wasi`: the service's runtime provides it.
    Platforms: OS && OS !== 'wasi' ? [compact({ Architecture, OS })] : undefined,
  });
}

export function convertUpdates(
  { stack, name, service, report, deployed }: ServiceScope,
  { Labels, Mode, TaskTemplate, EndpointSpec }: ServiceSpec,
): Pick<ServiceSpec, 'UpdateConfig' | 'RollbackConfig'> {
  const { deploy = {} } = service;
  if (Mode?.ReplicatedJob || Mode?.GlobalJob) {
    for (const key of ['update_config', 'rollback_config'] as const) {
      if (deploy[key]) report.at('deploy', key).warn('ignored: a changed job runs again');
    }
    return {};
  }
  const overlaps = mayOverlap(TaskTemplate, EndpointSpec);
  const defaults = overlaps &&
    hasRoutes({ Labels }) && { order: deploy.update_config?.order ?? 'start-first' };
  const written = (key: 'update_config' | 'rollback_config') =>
    deploy[key] && updateConfig({ ...defaults, ...deploy[key] }, report.at('deploy', key));
  const [update, rollback] = [written('update_config'), written('rollback_config')];
  if (update) return compact({ UpdateConfig: update, RollbackConfig: rollback });
  // A migrated service keeps Docker's defaults until an update needs ours, so that its plan is empty.
  if (stack.migration && deployed && !deployed.UpdateConfig && !stack.replaced?.has(name)) {
    stack.deferred.add(name);
    return compact({ RollbackConfig: rollback });
  }
  const Order = overlaps ? 'start-first' : 'stop-first';
  return {
    UpdateConfig: { Parallelism: 1, FailureAction: 'rollback', Order },
    RollbackConfig: rollback ?? { Parallelism: 1, Order },
  };
}

function updateConfig(config: Compose.UpdateConfig, report: Report): UpdateConfig {
  return compact({
    Parallelism: config.parallelism ?? 1,
    Delay: config.delay,
    FailureAction: report
      .at('failure_action')
      .oneOf(config.failure_action, ['pause', 'continue', 'rollback']),
    Monitor: config.monitor,
    MaxFailureRatio: config.max_failure_ratio,
    Order: config.order,
  });
}
