// Which tasks and updates have their HTTP responses compared with those of the old version.

import { parseTimeout } from '../../../common/docker/timeout-label.ts';
import { isRouted } from '../../../common/net/routed-ports.ts';
import { RESPONSE_TIMEOUT } from '../../../common/routes/response-timeout.ts';
import { type Route, routeName } from '../../../common/routes/route.ts';
import type { Service, Task } from '../../../proto/gen/swarm/objects.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import {
  ResponseCheck_Phase as Phase,
  type ResponseCheck,
  UpdateStatus_UpdateState as UpdateState,
} from '../../../proto/gen/swarm/types.ts';
import type { ReadTx } from '../../store/types.ts';
import { supportsLevel } from '../cluster-level.ts';
import { RESPONSE_TIMEOUT_MS } from '../health/thresholds.ts';
import { hasEnded, isRunning } from '../tasks.ts';
import { routesOf } from './hosts.ts';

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

/** The task runs, and its update may yet fail for what it answers. */
export function isOnProbation({ updateStatus }: Service, task: Task): boolean {
  const { state, protocolCheck } = updateStatus ?? {};
  const checksProtocol =
    state === UpdateState.UPDATING && !!protocolCheck && protocolCheck.phase !== Phase.PASSED;
  return isRunning(task) && (checksProtocol || isUnproven(task));
}

/** Whether entry nodes report what each of the service's tasks answers. */
export function reportsResponses(service: Service): boolean {
  return service.updateStatus?.state === UpdateState.UPDATING && !!newResponseCheck(service);
}

/** The route of the same name in another version of its service, unless that is a redirect. */
export function counterpartOf(route: Route, spec: ServiceSpec | undefined): Route | undefined {
  return routesOf(spec).find((one) => one.port > 0 && routeName(one) === routeName(route));
}

export function routesWithNewProtocol({ spec, previousSpec }: Service): Route[] {
  return routesOf(spec).filter(
    (route) => route.port > 0 && counterpartOf(route, previousSpec)?.h2c === !route.h2c,
  );
}
