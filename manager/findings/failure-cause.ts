import {
  isListenTimeout,
  isOomKill,
  isPostStartFailure,
  isUnhealthy,
  SIDECAR_COMPLETED,
  splitSidecarText,
} from '../../common/docker/task-errors.ts';
import type { FindingKind } from '../../common/findings.ts';
import type { Service, Task } from '../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../proto/gen/swarm/types.ts';
import { stateOf } from '../model/tasks.ts';
import { stackOf } from '../store/index-keys.ts';
import { serviceRef, splitRemedy } from './describe.ts';
import { awaitedPortAdvice, closedRoutedPort } from './port-advice.ts';

/** Why a task ended by itself. */
export interface FailureCause {
  readonly kind: FindingKind;
  /** Follows the task's name: `exited with code 3`. Tasks are grouped by it. */
  readonly text: string;
  readonly details: readonly string[];
  readonly advice: string;
}

const SIGNALS: Readonly<Record<number, string>> = {
  132: 'SIGILL',
  134: 'SIGABRT',
  137: 'SIGKILL',
  139: 'SIGSEGV',
  143: 'SIGTERM',
};

/** Errors of a container that never ran. The first match applies. */
const START_ERRORS: readonly { pattern: RegExp; text: string; advice: string }[] = [
  {
    pattern: /no space left|disk (is )?full/i,
    text: 'the disk is full',
    advice: 'Free disk space on the node: see "swarmctl system df" there.',
  },
  {
    pattern: /port is already|address already in use/i,
    text: 'a host port is in use',
    advice: 'Stop the process that listens on the port on that node, or publish another port.',
  },
  {
    pattern: /executable file not found|exec format error|exec: /i,
    text: 'the command cannot be executed',
    advice: "Check the command and the entrypoint against the image's files and platform.",
  },
  {
    pattern: /\b(mount|bind source|volume)\b/i,
    text: 'a mount failed',
    advice: 'Create the source on that node, or correct --mount.',
  },
  {
    pattern: /\b(image|manifest|registry|pull|repository)\b/i,
    text: 'the image is not available',
    advice:
      'Check the image name and tag, and that the node reaches the registry. For a private image, log in and update the service with --with-registry-auth.',
  },
];

export function failureCause(task: Task, service: Service): FailureCause {
  const { sidecar, text } = splitSidecarText(task.status?.err ?? '');
  const cause = containerCause(task, service, text);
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
  if (isPostStartFailure(error)) {
    return {
      kind: 'task-failed',
      text: 'failed a post-start hook',
      details: [error],
      advice:
        'Fix the hook. It runs as soon as the container has started, so it must wait for the application itself. If it is only slow, raise --post-start-timeout, or x-swarm.post_start_timeout in a Compose file.',
    };
  }
  if (isOomKill(error)) {
    return {
      kind: 'oom-killed',
      text: 'ran out of memory',
      details: [error],
      advice: oomAdvice(task, name),
    };
  }
  if (isListenTimeout(error)) {
    return {
      kind: 'listen-timeout',
      text: `did not listen on a ${closedRoutedPort(task) ? 'routed' : 'published'} port in time`,
      details: [error],
      advice: awaitedPortAdvice(task, service),
    };
  }
  if (isUnhealthy(error)) {
    return {
      kind: 'unhealthy',
      text: 'failed the health check',
      details: [error],
      advice:
        'Fix the application or its health check. If it only starts slowly, raise --health-start-period.',
    };
  }
  if (stateOf(task) === TaskState.COMPLETE || error === SIDECAR_COMPLETED) {
    return {
      kind: 'task-failed',
      text: 'exited with code 0',
      details: [],
      advice: `A service's command must stay in the foreground. For work that ends, ${
        stackOf('task', task)
          ? 'set restart: "no" in the Compose file'
          : 'use --mode replicated-job'
      }.`,
    };
  }
  return error.includes('non-zero exit') ? exitCause(task, name) : startCause(error);
}

export function oomAdvice(task: Task, service: string): string {
  return task.spec?.resources?.limits?.memoryBytes
    ? `Raise the limit with "swarmctl service update --limit-memory SIZE ${service}", or use less memory.`
    : "The node ran out of memory. Set --reserve-memory and --limit-memory on the node's services.";
}

function exitCause({ status }: Task, service: string): FailureCause {
  const code = status?.container?.exitCode ?? 0;
  const signal = SIGNALS[code] ? ` (${SIGNALS[code]})` : '';
  return {
    kind: 'task-failed',
    text: `exited with code ${code}${signal}`,
    // The runtime's reason, if any, follows the exit code.
    details: status && !status.err.endsWith(`(${code})`) ? [status.err] : [],
    advice: `Look for the cause in "swarmctl service logs ${service}".`,
  };
}

/** The node found other data than the managers expected. Such an error ends with its remedy. */
const DATA_ERROR = /^(volume|bind source) .*: .*"swarmctl volume (adopt|release) /;

function startCause(error: string): FailureCause {
  if (DATA_ERROR.test(error)) {
    const { problem, advice } = splitRemedy(error);
    return { kind: 'volume-unavailable', text: `could not start: ${problem}`, details: [], advice };
  }
  const known = START_ERRORS.find(({ pattern }) => pattern.test(error));
  return {
    kind: 'task-rejected',
    text: known ? `could not start: ${known.text}` : 'could not start',
    details: [error],
    advice: known?.advice ?? 'Correct the service, or read "journalctl -u swarmd" on that node.',
  };
}
