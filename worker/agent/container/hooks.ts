import {
  type HookPhase,
  type LifecycleHook,
  parseHooks,
  parseHookTimeout,
} from '../../../common/workloads/options/hooks.ts';
import { optionValues } from '../../../common/workloads/options/labels.ts';
import { stopGraceMs } from '../../../common/workloads/tasks/containers.ts';
import type { ContainerSpec } from '../../../proto/gen/swarm/specs.ts';

const POST_START_TIMEOUT = '2m';
/** With a grace period of 0, a hook would be killed before it could do anything. */
const PRE_STOP_MIN_MS = 2_000;

export function hooksOf(
  { enabledOptions, labels }: ContainerSpec,
  phase: HookPhase,
): LifecycleHook[] {
  return enabledOptions.includes(phase) ? optionValues(labels, phase).flatMap(parseHooks) : [];
}

export function hookTimeoutMs(spec: ContainerSpec, phase: HookPhase): number {
  if (phase === 'pre-stop') return Math.max(stopGraceMs(spec), PRE_STOP_MIN_MS);
  return parseHookTimeout(optionValues(spec.labels, 'post-start-timeout')[0] ?? POST_START_TIMEOUT);
}
