import type { Culprit, FindingKind } from '../../../../common/api/health/findings.ts';
import type { Advice } from '../../../../common/api/health/remedies.ts';
import { socketAdviceIn } from '../../../../common/docker/containers/socket-sources.ts';
import { advise, sentences } from '../../../../common/remedies/advise.ts';
import { FREE_REVISION_IMAGES, freeSpaceAdvice } from '../../../../common/remedies/disk-space.ts';
import type { Remedy } from '../../../../common/remedies/remedy.ts';
import type { Setting } from '../../../../common/remedies/settings.ts';
import { settingName } from '../../../../common/remedies/settings.ts';
import type { Subject } from '../../../../common/remedies/subject.ts';
import { sidecarsIn } from '../../../../common/workloads/tasks/containers.ts';
import { openedPorts } from '../../../../common/workloads/tasks/listening.ts';
import type { Service, Task } from '../../../../proto/gen/swarm/objects.ts';
import { TaskReason, TaskState } from '../../../../proto/gen/swarm/types.ts';
import { listenStatusOf } from '../../../model/listen-wait.ts';
import { recordOf } from '../../../model/releases/record.ts';
import { raise, remedySubject } from '../../../model/specs/remedy-subject.ts';
import { selfCheckAdvice } from '../../../model/specs/self-check.ts';
import { culpritOf, reasonOf, sidecarOf } from '../../../model/tasks/reason.ts';
import { lifetime, stateOf } from '../../../model/tasks/tasks.ts';
import { RECOVERING_MS } from '../../../model/thresholds.ts';
import { mustStopFirst } from '../../../model/volumes/local-volumes.ts';
import { responseAdvice } from '../../../workloads/services/release-advice.ts';
import { serviceRef, splitRemedy } from '../describe.ts';
import { awaitedPortAdvice, closedRoutedPort } from './port-advice.ts';

/** Why a task ended by itself. */
export interface FailureCause extends Advice {
  readonly kind: FindingKind;
  /** Follows the task's name: `exited with code 3`. Tasks are grouped by it. */
  readonly text: string;
  readonly details: readonly string[];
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
const OBSTACLES: Partial<
  Record<TaskReason, { text: string; advice: string | ((service: Subject) => Advice) }>
> = {
  [TaskReason.DISK_FULL]: {
    text: 'the disk is full',
    advice: `${freeSpaceAdvice()} ${FREE_REVISION_IMAGES}`,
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
    advice: (service) =>
      advise`Create the source on that node, or correct ${settingName(service, 'mounts')}.`,
  },
  [TaskReason.IMAGE_UNAVAILABLE]: {
    text: 'the image is not available',
    advice: (service) =>
      advise`Check the image name and tag, and that the node reaches the registry. For a private image, log in and ${{ action: 'send-login', service }}.`,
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
  return sidecar ? { ...cause, text: `${cause.text} (sidecar ${sidecar})` } : cause;
}

function containerCause(task: Task, service: Service, error: string): FailureCause {
  const { name } = serviceRef(service);
  const reason = reasonOf(task);
  if (reason === TaskReason.HOOK_FAILED) {
    return {
      kind: 'task-failed',
      text: 'failed a post-start hook',
      details: [error],
      ...advise`Fix the hook. It runs as soon as the container has started, so it must wait for the application itself. If it is only slow, ${raise(service, 'post-start-timeout', sidecarOf(task))}.`,
    };
  }
  if (reason === TaskReason.OOM_KILLED) {
    return {
      kind: 'oom-killed',
      text: 'ran out of memory',
      details: [error],
      ...oomAdvice(task, service),
    };
  }
  if (reason === TaskReason.LISTEN_TIMEOUT) {
    return {
      kind: 'listen-timeout',
      text: `did not listen on a ${closedRoutedPort(task) ? 'routed' : 'published'} port in time`,
      details: [error],
      ...awaitedPortAdvice(task, service),
    };
  }
  if (reason === TaskReason.BAD_RESPONSES) {
    const remedy = recordOf(service).candidate && advise` ${responseAdvice(service)}`;
    return {
      kind: 'bad-responses',
      text: 'failed the check of its responses',
      details: [error],
      ...advise`Look for the cause in "swarmctl service logs ${name}". If the new version is slow to start, ${raise(service, mustStopFirst(service) ? 'listen-timeout' : 'response-timeout')}.${remedy}`,
    };
  }
  if (reason === TaskReason.UNHEALTHY) {
    return {
      kind: 'unhealthy',
      text: 'failed the health check',
      details: [error],
      ...(selfCheckAdvice(task, service) ??
        advise`Fix the application or its health check. If it only starts slowly, ${raise(service, 'health-start-period', sidecarOf(task))}.`),
    };
  }
  if (reason === TaskReason.STOPPED) {
    return {
      kind: 'task-failed',
      text: exitCause(task, service).text,
      details: ['A user or a tool stopped its container, as with "docker stop" or "docker kill".'],
      advice: 'If that was not intended, check what uses the engine socket on that node.',
    };
  }
  return reason === TaskReason.EXITED
    ? exitCause(task, service)
    : obstacleCause(task, service, error);
}

export function oomAdvice(task: Task, service: Service): Advice {
  const sidecar = sidecarOf(task);
  const owner = sidecarsIn(task.spec).find(({ name }) => name === sidecar) ?? task.spec;
  if (owner?.resources?.limits?.memoryBytes)
    return sentences(advise`${raise(service, 'memory-limit', sidecar)}, or use less memory.`);
  const key = (setting: Setting) => settingName(remedySubject(service, sidecar), setting);
  return advise`The node ran out of memory. Set ${key('memory-reservation')} and ${key('memory-limit')}, and likewise for the node's other services.`;
}

function exitCause(task: Task, service: Service): FailureCause {
  const { status } = task;
  const code = status?.container?.exitCode ?? 0;
  const signal = SIGNALS[code] ? ` (${SIGNALS[code]})` : '';
  const logs = `Look for the cause in "swarmctl service logs ${serviceRef(service).name}".`;
  const cause = { kind: 'task-failed', text: `exited with code ${code}${signal}` } as const;
  if (code === 0) return { ...cause, details: [], advice: logs, ...endsByDesign(task, service) };
  // The runtime's reason, if any, follows the exit code.
  const details = status && !status.err.endsWith(`(${code})`) ? [status.err] : [];
  return { ...cause, details, advice: logs };
}

/** A server that has worked, and then exits with 0, was told to stop. */
function endsByDesign(task: Task, service: Service): Advice | undefined {
  const hasListened = openedPorts(listenStatusOf(task)).length > 0;
  if (hasListened || lifetime(task) >= RECOVERING_MS) return undefined;
  const remedy: Remedy = {
    action: 'set',
    service: remedySubject(service, sidecarOf(task)),
    values: { restart: 'none' },
  };
  return advise`A service's command must stay in the foreground. For work that ends, ${remedy}.`;
}

function obstacleCause(task: Task, service: Service, error: string): FailureCause {
  const reason = reasonOf(task);
  if (reason === TaskReason.DATA_UNAVAILABLE) {
    const { problem, advice } = splitRemedy(error);
    return { kind: 'volume-unavailable', text: `could not start: ${problem}`, details: [], advice };
  }
  const socketAdvice = reason === TaskReason.MOUNT_FAILED && socketAdviceIn(error);
  const known = socketAdvice
    ? { text: 'a mounted socket does not exist', advice: socketAdvice }
    : OBSTACLES[reason];
  const given = known?.advice ?? `Correct the service, or ${DAEMON_LOG}.`;
  const advice =
    typeof given === 'string' ? { advice: given } : given(remedySubject(service, sidecarOf(task)));
  const isLoss = reason === TaskReason.HOST_REBOOTED || reason === TaskReason.RUNTIME_FAILED;
  if (isLoss && stateOf(task) !== TaskState.REJECTED)
    return { kind: 'task-lost', text: `was lost: ${known?.text}`, details: [error], ...advice };
  // A full disk also ends tasks that have run.
  const verb =
    reason === TaskReason.DISK_FULL && stateOf(task) === TaskState.FAILED
      ? 'failed'
      : 'could not start';
  const text = known ? `${verb}: ${known.text}` : verb;
  return { kind: 'task-rejected', text, details: [error], ...advice };
}
