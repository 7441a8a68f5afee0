import { setTimeout as delay } from 'node:timers/promises';
import type { ServiceObject, TaskObject } from '../../../common/docker/api-types.ts';
import type { FindingKind } from '../../../common/findings.ts';
import { CliError } from '../../cli-error.ts';
import { filtersQuery } from '../../client.ts';
import type { Context } from '../../context.ts';
import { Lines } from '../../output/lines.ts';
import { describeFinding, serviceFindings } from '../../service/findings.ts';

const POLL_MS = 500;
/** Errors from before the data was back last until the task's next restart. */
const ERROR_TIMEOUT_MS = 60_000;
const STARTING: readonly FindingKind[] = ['starting', 'slow-start', 'awaiting-port'];

/**
 * Waits until the slot `SERVICE.N` runs on a node. Unlike `waitUntilConverged` it ignores the state of
 * the last update, which the loss of the data may have paused.
 */
export async function waitForSlot(context: Context, name: string, nodeId: string): Promise<void> {
  const [service = '', slot] = name.split('.');
  const screen = new Lines(context, {});
  const { Spec } = await context.api.get<ServiceObject>(`/services/${service}`);
  // Jobs, and slots that were scaled away, are not meant to run.
  if (Number(slot) > (Spec.Mode?.Replicated?.Replicas ?? 0)) return;
  const began = performance.now();
  for (;;) {
    const query = filtersQuery([`service=${service}`, `node=${nodeId}`, 'desired-state=running']);
    const tasks = await context.api.get<TaskObject[]>('/tasks', query);
    if (tasks.some(({ Slot, Status }) => Slot === Number(slot) && Status.State === 'running'))
      return screen.show([]);
    screen.show([`starting ${name}`]);
    if (performance.now() - began > ERROR_TIMEOUT_MS) {
      const findings = (await serviceFindings(context.api, service)).filter(({ task }) => task);
      if (!findings.some(({ kind }) => STARTING.includes(kind))) {
        const [cause = `See "swarmctl why ${service}".`] = findings.map(describeFinding);
        throw new CliError(`the data is in place, but ${name} does not run\n${cause}`);
      }
    }
    await delay(POLL_MS);
  }
}
