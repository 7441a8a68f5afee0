// Stops and starts imported services at the target.

import { findStack } from '../../../stack/api.ts';
import { applyActions, fetchMembers } from '../../../stack/lifecycle.ts';
import { isStopped, planActions } from '../../../stack/lifecycle-plan.ts';
import { unique } from '../plan/scope.ts';
import { shouldServe, type Workload } from '../plan/workloads.ts';
import type { Session } from '../session.ts';

/** Acts on the whole stacks of these workloads, in dependency order. */
export async function actOnServices(
  { context }: Session,
  workloads: readonly Workload[],
  action: 'stop' | 'start',
): Promise<void> {
  for (const stack of unique(workloads.flatMap((one) => one.stack ?? []))) {
    if (!(await findStack(context, stack))) continue;
    const members = await fetchMembers(context, stack);
    if (action === 'stop' || members.some((one) => isStopped(one) && !one.OnDemand))
      await applyActions(context, stack, planActions(action, members, []), { quiet: true });
  }
  for (const { name } of workloads.filter(({ stack }) => !stack))
    await context.api.post(`/services/${name}/${action}`);
}

/** An interrupted way back leaves them stopped. */
export function resumeServices(session: Session, workloads: readonly Workload[]): Promise<void> {
  return actOnServices(session, workloads.filter(shouldServe), 'start');
}
