import type { Culprit, FindingKind } from '../../../../common/api/health/findings.ts';
import { openedPorts } from '../../../../common/workloads/tasks/listening.ts';
import type { Service, Task } from '../../../../proto/gen/swarm/objects.ts';
import { TaskReason, TaskState } from '../../../../proto/gen/swarm/types.ts';
import { lifetime } from '../../../model/health/failures.ts';
import { listenStatusOf } from '../../../model/listen-wait.ts';
import { recordOf } from '../../../model/releases/record.ts';
import { culpritOf, reasonOf, sidecarOf } from '../../../model/tasks/reason.ts';
import { stateOf } from '../../../model/tasks/tasks.ts';
import { RECOVERING_MS } from '../../../model/thresholds.ts';
import { mustStopFirst } from '../../../model/volumes/local-volumes.ts';
import { stackOf } from '../../../store/index-keys.ts';
import { responseAdvice, timeoutSetting } from '../../../workloads/services/release-advice.ts';
import { serviceRef, splitRemedy } from '../describe.ts';
import { awaitedPortAdvice, closedRoutedPort } from './port-advice.ts';

/** Why a task ended by itself. */
export interface FailureCause {
  readonly kind: FindingKind;
  /** Follows the task's name: `exited with code 3`. Tasks are grouped by it. */
  readonly text: string;
  readonly details: readonly string[];
  readonly advice: string;
  readonly culprit?: Culprit;
}

const SIGNALS: Readonly<Record<number, string>> = {
  132: 'SIGILL',
  134: 'SIGABRT',
  137: 'SIGKILL',
  139: 'SIGSEGV',
  143: 'SIGTERM',
};

const DAEMON_LOG = 'read "journalctl -u swarmd" on that node';

/** Why a container could not start, or was lost. */
const OBSTACLES: Partial<Record<TaskReason, { text: string; advice: string }>> = {
  [TaskReason.DISK_FULL]: {
    text: 'the disk is full',
    advice: 'Free disk space on the node: see "swarmctl system df" there.',
  },
  [TaskReason.PORT_IN_USE]: {
    text: 'a host port is in use',
    advice: 'Stop the process that listens on the port on that node, or publish another port.',
  },
  [TaskReason.BAD_COMMAND]: {
    text: 'the command cannot be executed',
    advice: "Check the command and the entrypoint against the image's files and platform.",
  },
  [TaskReason.UNSUPPORTED_PLATFORM]: {
    text: 'the image is for another platform',
    advice:
      "Build or push the image for the node's platform, or restrict the service with a constraint on node.platform.arch.",
  },
  [TaskReason.MISPLACED_PLATFORM]: {
    text: 'the image is for another platform',
    advice:
      'The next task goes to a node of another architecture. A constraint on node.platform.arch avoids the first attempt.',
  },
  [TaskReason.MOUNT_FAILED]: {
    text: 'a mount failed',
    advice: 'Create the source on that node, or correct --mount.',
  },
  [TaskReason.IMAGE_UNAVAILABLE]: {
    text: 'the image is not available',
    advice:
      'Check the image name and tag, and that the node reaches the registry. For a private image, log in and update the service with --with-registry-auth.',
  },
  [TaskReason.REGISTRY_UNREACHABLE]: {
    text: 'the image is not available',
    advice: "Check the registry's name, that it is up, and that the node reaches it.",
  },
  [TaskReason.HOST_REBOOTED]: {
    text: 'the node rebooted',
    advice: 'If that was not intended, read "journalctl -b -1" on that node.',
  },
  [TaskReason.RUNTIME_FAILED]: {
    text: 'the container runtime failed',
    advice: `Check containerd, and ${DAEMON_LOG}.`,
  },
  [TaskReason.NETWORK_FAILED]: {
    text: 'its network could not be set up',
    advice: `Run "swarmctl network doctor", or ${DAEMON_LOG}.`,
  },
};

export function failureCause(task: Task, service: Service): FailureCause {
  const sidecar = sidecarOf(task);
  const error = task.status?.err ?? '';
  const cause = { ...containerCause(task, service, error), culprit: culpritOf(task) };
  if (!sidecar) return cause;
  const isOom = cause.kind === 'oom-killed';
  return {
    ...cause,
    text: `${cause.text} (sidecar ${sidecar})`,
    ...(isOom && { advice: sidecarOomAdvice(sidecar) }),
  };
}

export function sidecarOomAdvice(sidecar: string): string {
  return `Raise the memory limit or reservation of sidecar ${sidecar}, or use less memory.`;
}

function containerCause(task: Task, service: Service, error: string): FailureCause {
  const { name } = serviceRef(service);
  const reason = reasonOf(task);
  if (reason === TaskReason.HOOK_FAILED) {
    return {
      kind: 'task-failed',
      text: 'failed a post-start hook',
      details: [error],
      advice:
        'Fix the hook. It runs as soon as the container has started, so it must wait for the application itself. If it is only slow, raise --post-start-timeout, or x-swarm.post_start_timeout in a Compose file.',
    };
  }
  if (reason === TaskReason.OOM_KILLED) {
    return {
      kind: 'oom-killed',
      text: 'ran out of memory',
      details: [error],
      advice: oomAdvice(task, name),
    };
  }
  if (reason === TaskReason.LISTEN_TIMEOUT) {
    return {
      kind: 'listen-timeout',
      text: `did not listen on a ${closedRoutedPort(task) ? 'routed' : 'published'} port in time`,
      details: [error],
      advice: awaitedPortAdvice(task, service),
    };
  }
  if (reason === TaskReason.BAD_RESPONSES) {
    const remedy = recordOf(service).candidate ? ` ${responseAdvice(service)}` : '';
    return {
      kind: 'bad-responses',
      text: 'failed the check of its responses',
      details: [error],
      advice: `Look for the cause in "swarmctl service logs ${name}". If the new version is slow to start, raise ${timeoutSetting(service, mustStopFirst(service) ? 'listen' : 'response')}.${remedy}`,
    };
  }
  if (reason === TaskReason.UNHEALTHY) {
    return {
      kind: 'unhealthy',
      text: 'failed the health check',
      details: [error],
      advice:
        'Fix the application or its health check. If it only starts slowly, raise --health-start-period.',
    };
  }
  return reason === TaskReason.EXITED ? exitCause(task, name) : obstacleCause(task, error);
}

export function oomAdvice(task: Task, service: string): string {
  return task.spec?.resources?.limits?.memoryBytes
    ? `Raise the limit with "swarmctl service update --limit-memory SIZE ${service}", or use less memory.`
    : "The node ran out of memory. Set --reserve-memory and --limit-memory on the node's services.";
}

function exitCause(task: Task, service: string): FailureCause {
  const { status } = task;
  const code = status?.container?.exitCode ?? 0;
  const signal = SIGNALS[code] ? ` (${SIGNALS[code]})` : '';
  const logs = `Look for the cause in "swarmctl service logs ${service}".`;
  const cause = { kind: 'task-failed', text: `exited with code ${code}${signal}` } as const;
  if (code === 0) return { ...cause, details: [], advice: endsByDesign(task) ?? logs };
  // The runtime's reason, if any, follows the exit code.
  const details = status && !status.err.endsWith(`(${code})`) ? [status.err] : [];
  return { ...cause, details, advice: logs };
}

/** A server that has worked, and then exits with 0, was told to stop. */
function endsByDesign(task: Task): string | undefined {
  const hasListened = openedPorts(listenStatusOf(task)).length > 0;
  if (hasListened || lifetime(task) >= RECOVERING_MS) return undefined;
  const remedy = stackOf('task', task)
    ? 'set restart: "no" in the Compose file'
    : 'use --mode replicated-job';
  return `A service's command must stay in the foreground. For work that ends, ${remedy}.`;
}

function obstacleCause(task: Task, error: string): FailureCause {
  const reason = reasonOf(task);
  if (reason === TaskReason.DATA_UNAVAILABLE) {
    const { problem, advice } = splitRemedy(error);
    return { kind: 'volume-unavailable', text: `could not start: ${problem}`, details: [], advice };
  }
  const known = OBSTACLES[reason];
  const advice = known?.advice ?? `Correct the service, or ${DAEMON_LOG}.`;
  const isLoss = reason === TaskReason.HOST_REBOOTED || reason === TaskReason.RUNTIME_FAILED;
  if (isLoss && stateOf(task) !== TaskState.REJECTED)
    return { kind: 'task-lost', text: `was lost: ${known?.text}`, details: [error], advice };
  // A full disk also ends tasks that have run.
  const verb =
    reason === TaskReason.DISK_FULL && stateOf(task) === TaskState.FAILED
      ? 'failed'
      : 'could not start';
  const text = known ? `${verb}: ${known.text}` : verb;
  return { kind: 'task-rejected', text, details: [error], advice };
}
