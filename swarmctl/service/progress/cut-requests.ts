// Warns of the requests that an update has cut. With start-first, old tasks stop after it has completed.

import { setTimeout as delay } from 'node:timers/promises';
import type { TaskObject } from '../../../common/api/docker/objects.ts';
import type { Finding } from '../../../common/api/health/findings.ts';
import { plural } from '../../../common/base/text.ts';
import { filtersQuery } from '../../client/client.ts';
import type { Context } from '../../output/context.ts';
import { escapeLine } from '../../output/text-output.ts';
import { currentOutcomes } from './outcome.ts';

const POLL_MS = 500;
/** A grace period may be hours long. */
const WAIT_MAX_MS = 60_000;

/** `filter` selects the tasks. Never rejects: the update has succeeded, whatever happens here. */
export async function warnOfCutRequests(
  context: Context,
  filter: string,
  { quiet }: { readonly quiet?: boolean },
): Promise<Finding[]> {
  const shown: Finding[] = [];
  const warn = (text: string) => context.err.write(`WARNING: ${escapeLine(text)}\n`);
  const query = filtersQuery([filter, 'desired-state=shutdown']);
  const list = () => context.api.get<TaskObject[]>('/tasks', query).catch(() => []);
  const deadline = performance.now() + WAIT_MAX_MS;
  let tasks = await list();
  const busy = () => tasks.filter(isFinishingRequests).length;
  if (busy() > 0 && !quiet)
    context.err.write(`Waiting for the requests in flight at ${plural(busy(), 'old task')}...\n`);
  while (busy() > 0 && performance.now() < deadline) {
    await delay(POLL_MS);
    tasks = await list();
  }
  const cut = tasks.filter(({ Status }) => Status.ContainerStatus?.RequestsCut);
  for (const object of new Set(cut.flatMap(({ ServiceID }) => ServiceID ?? []))) {
    const [outcome] = await currentOutcomes(context.api, { services: [object] }).catch(() => []);
    const found = outcome?.cutRequests;
    if (!found) continue;
    shown.push(found);
    warn([`${found.object.name}: ${found.summary}.`, ...found.details, found.advice].join(' '));
  }
  if (busy() > 0)
    warn(
      `${plural(busy(), 'old task')} may still have requests in flight. If the stop grace period cuts them, "swarmctl why" will say so.`,
    );
  return shown;
}

function isFinishingRequests({ Status }: TaskObject): boolean {
  return Status.Reason === 'finishing-requests';
}
