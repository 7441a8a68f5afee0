import { HIDDEN, withoutHiddenValues } from '../../../common/workloads/hidden-values.ts';
import { containersIn, sidecarsIn } from '../../../common/workloads/tasks/containers.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import { TaskReason } from '../../../proto/gen/swarm/types.ts';
import { mountsIn } from '../specs/specs.ts';
import { reasonOf, sidecarOf } from './reason.ts';

/** Masking a short value or a plain word would garble other messages, and so reveal the value. */
const DISTINCTIVE = /^(?=.*[=:/]).{8}/s;

/** The task's error as every role may read it, also if it quotes the spec in an unknown wording. */
export function publicTaskError(task: Task): string {
  const error = task.status?.err ?? '';
  // The API shows health check output by role.
  if (error === '' || (reasonOf(task) === TaskReason.UNHEALTHY && !sidecarOf(task))) return error;
  return hiddenValuesOf(task)
    .filter((value) => error.includes(value) && DISTINCTIVE.test(value))
    .sort((a, b) => b.length - a.length)
    .reduce((text, value) => text.replaceAll(value, HIDDEN), withoutHiddenValues(error));
}

function hiddenValuesOf({ spec, logDriver }: Task): string[] {
  const env = containersIn(spec).flatMap((container) => container.env);
  const mounts = mountsIn(spec);
  const drivers = [
    logDriver,
    ...sidecarsIn(spec).map((sidecar) => sidecar.logDriver),
    ...mounts.map(({ volumeOptions }) => volumeOptions?.driverConfig),
  ];
  const options = drivers.flatMap((driver) => Object.values(driver?.options ?? {}));
  const publicPaths = mounts.map(({ source, target }) => `${source}\n${target}`).join('\n');
  const parts = options.flatMap((option) => [option, ...option.split(',')]);
  return [...env, ...parts.filter((part) => !publicPaths.includes(part))];
}
