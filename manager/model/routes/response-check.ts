// Which tasks and updates have their HTTP responses compared with those of the old version.

import { isRouted } from '../../../common/edge/routed-ports.ts';
import { RESPONSE_TIMEOUT } from '../../../common/edge/routes/response-timeout.ts';
import { parseTimeout } from '../../../common/formats/timeout-label.ts';
import type { Service, Task } from '../../../proto/gen/swarm/objects.ts';
import {
  ResponseCheck_Phase as Phase,
  type ResponseCheck,
  UpdateStatus_UpdateState as UpdateState,
} from '../../../proto/gen/swarm/types.ts';
import type { ReadTx } from '../../store/types.ts';
import { supportsLevel } from '../nodes/cluster-level.ts';
import { hasEnded, isRunning } from '../tasks/tasks.ts';
import { RESPONSE_TIMEOUT_MS } from '../thresholds.ts';

export const RESPONSES_FEATURE_LEVEL = 4;

/** An older manager would drop the checks and the entry nodes' reports. */
export function judgesResponses(tx: ReadTx): boolean {
  return supportsLevel(tx, RESPONSES_FEATURE_LEVEL);
}

/** Undefined for a service without routed ports, or with the check turned off. */
export function newResponseCheck({ spec }: Service): ResponseCheck | undefined {
  const label = spec?.annotations?.labels[RESPONSE_TIMEOUT.key];
  const timeoutMs = parseTimeout(RESPONSE_TIMEOUT, label) ?? RESPONSE_TIMEOUT_MS;
  if (timeoutMs === 0 || !isRouted(spec?.endpoint)) return undefined;
  return { phase: Phase.PROBING, timeoutMs, holdsTraffic: false, failure: '' };
}

export function isUndecided(check: ResponseCheck | undefined): boolean {
  return check?.phase === Phase.PROBING || check?.phase === Phase.TRIAL;
}

/** It has not passed its check, so it replaces no task yet. */
export function isUnproven(task: Task): boolean {
  const { responseCheck: check } = task;
  return check !== undefined && check.phase !== Phase.PASSED && !hasEnded(task);
}

/** An update gives running tasks another target, which clients get only once the tasks have passed on it. */
export function awaitsTargetCheck({ updateStatus }: Service): boolean {
  const { state, targetCheck } = updateStatus ?? {};
  const isOpen = state === UpdateState.UPDATING || state === UpdateState.PAUSED;
  return isOpen && targetCheck !== undefined && targetCheck.phase !== Phase.PASSED;
}

/** The task runs, and its update may yet fail for what it answers. */
export function isOnProbation(service: Service, task: Task): boolean {
  const isUpdating = service.updateStatus?.state === UpdateState.UPDATING;
  return isRunning(task) && ((isUpdating && awaitsTargetCheck(service)) || isUnproven(task));
}

/** Whether entry nodes report what each of the service's tasks answers. */
export function reportsResponses(service: Service): boolean {
  return service.updateStatus?.state === UpdateState.UPDATING && !!newResponseCheck(service);
}
