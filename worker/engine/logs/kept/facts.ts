import type { ExitReason } from '../../../../common/docker/logs/annotations.ts';
import { membershipOf, type TaskIdentity } from '../../../../common/docker/logs/log-selector.ts';
import { SIDECAR_LABEL } from '../../../../common/workloads/options/sidecars.ts';
import type { Container } from '../../types.ts';
import type { TaskExit, TaskLogFacts } from './types.ts';

type TaskContainer = Pick<
  Container,
  'config' | 'createdAt' | 'hostConfig' | 'id' | 'state' | 'stoppedByUser' | 'taskId'
>;

/** Without the task's identity, the container's labels give all of it but the owner. */
export function taskLogFacts(
  container: TaskContainer,
  details: Readonly<Record<string, string>>,
  identity: TaskIdentity = labelledIdentity(container),
): TaskLogFacts {
  return {
    ...identity,
    containerId: container.id,
    sidecar: sidecarOf(container),
    tty: container.config.Tty ?? false,
    hasLog: container.hostConfig.LogConfig?.Type !== 'none',
    details,
    createdAt: container.createdAt,
    exit: exitOf(container),
  };
}

/** Empty for a task's main container, which never joins another's network, whatever its labels say. */
export function sidecarOf({
  config,
  hostConfig,
}: Pick<Container, 'config' | 'hostConfig'>): string {
  return hostConfig.NetworkMode?.startsWith('container:')
    ? (config.Labels?.[SIDECAR_LABEL] ?? '')
    : '';
}

export function exitOf(container: TaskContainer): TaskExit | undefined {
  const { status, finishedAt, exitCode } = container.state;
  if (['created', 'running', 'paused', 'restarting'].includes(status)) return undefined;
  return { at: finishedAt, code: exitCode, reason: exitReason(container) };
}

function exitReason({ state, stoppedByUser }: TaskContainer): ExitReason {
  if (state.oomKilled && state.exitCode !== 0) return 'oom-killed';
  if (!stoppedByUser) return state.lostWith ?? 'exited';
  return state.health === 'unhealthy' ? 'unhealthy' : 'stopped';
}

function labelledIdentity({ config, taskId }: TaskContainer): TaskIdentity {
  const labels = config.Labels ?? {};
  const label = (key: string) => labels[`com.docker.swarm.${key}`] ?? '';
  return {
    taskId,
    nodeId: label('node.id'),
    serviceId: label('service.id'),
    serviceName: label('service.name'),
    slot: Number(label('task.name').split('.').at(-2)) || 0,
    owner: '',
    ...membershipOf(labels),
  };
}
