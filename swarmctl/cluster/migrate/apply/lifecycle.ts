// Stops and starts imported services at the target.

import type { ServiceObject, ServiceSpec } from '../../../../common/api/docker/objects.ts';
import { IMPORT_LIMITS } from '../../../../common/limits/import.ts';
import { CliError } from '../../../base/cli-error.ts';
import { filtersQuery, ignoreNotFound } from '../../../client/client.ts';
import { poll } from '../../../client/poll.ts';
import { findStack } from '../../../stack/api.ts';
import { applyActions, fetchMembers } from '../../../stack/lifecycle.ts';
import { isStopped, planActions } from '../../../stack/lifecycle-plan.ts';
import { type Container, SERVICE_ID_LABEL } from '../model.ts';
import { unique } from '../plan/scope.ts';
import { stoppedSpec } from '../plan/stopping.ts';
import { shouldServe, type Workload, workloadOf } from '../plan/workloads.ts';
import { commandFor, type Session, say } from '../session.ts';

/** Acts on the whole stacks of these workloads, in dependency order. */
export async function actOnServices(
  session: Session,
  workloads: readonly Workload[],
  action: 'stop' | 'start',
): Promise<void> {
  const { context } = session;
  for (const stack of unique(workloads.flatMap((one) => one.stack ?? []))) {
    if (!(await findStack(context, stack))) continue;
    const members = await fetchMembers(context, stack);
    if (action === 'stop' || members.some((one) => isStopped(one) && !one.OnDemand))
      await applyActions(context, stack, planActions(action, members, []), { quiet: true });
  }
  for (const workload of workloads.filter(({ stack }) => !stack))
    await (action === 'stop' ? stopLoneService : startLoneService)(session, workload);
}

/** The API stops only the services of stacks. Another one is scaled to 0, or removed if it is global. */
async function stopLoneService(session: Session, { name }: Workload): Promise<void> {
  const here = await inspect(session, name);
  if (!here) return;
  const { ID, Spec } = here.service;
  if (!Spec.Mode?.Replicated) await session.context.api.delete(`/services/${ID}`);
  else if (here.state === 'live') await update(session, here, stoppedSpec(here));
  const graceMs = (Spec.TaskTemplate.ContainerSpec?.StopGracePeriod ?? 0) / 1e6;
  const deadline = performance.now() + graceMs + IMPORT_LIMITS.stop.max * 1000;
  const query = filtersQuery([`label=${SERVICE_ID_LABEL}=${ID}`]);
  for await (const running of poll(() =>
    session.cluster.get<Container[]>('/containers/json', query),
  )) {
    if (running.length === 0) return;
    if (performance.now() > deadline)
      throw new CliError(`${name} did not stop here: see "swarmctl --cluster ps"`);
  }
}

async function startLoneService(session: Session, workload: Workload): Promise<void> {
  const here = await inspect(session, workload.name);
  if (here?.state === 'stopped') await update(session, here, here.spec);
  if (!here)
    say(
      session,
      `WARNING: ${workload.name} was removed here. To create it again with its volumes:`,
      `  ${commandFor(session, [workload], '--stop-source')}`,
    );
}

async function inspect({ context }: Session, name: string): Promise<Workload | undefined> {
  const service = await context.api.get<ServiceObject>(`/services/${name}`).catch(ignoreNotFound);
  return service && workloadOf({ tasks: [], engines: new Map() }, service);
}

async function update(
  { context }: Session,
  { service }: Workload,
  body: ServiceSpec,
): Promise<void> {
  const query = { version: service.Version.Index };
  await context.api.post(`/services/${service.ID}/update`, { body, query });
}

/** An interrupted way back leaves them stopped. */
export function resumeServices(session: Session, workloads: readonly Workload[]): Promise<void> {
  return actOnServices(session, workloads.filter(shouldServe), 'start');
}
