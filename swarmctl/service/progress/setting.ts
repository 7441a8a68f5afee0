// A setting, such as a scale or a label, leaves a halted update as it is.

import type { ServiceObject } from '../../../common/api/docker/objects.ts';
import { ERROR_GRACE_MS } from '../../../common/api/health/findings.ts';
import { CliError } from '../../base/cli-error.ts';
import { poll } from '../../client/poll.ts';
import type { Context } from '../../output/context.ts';
import { waitForServiceRoutes } from '../routes.ts';
import { OutcomeFollower } from './outcome.ts';
import { waitUntilScaled } from './progress.ts';
import { outageText } from './serving.ts';

/** False for an older daemon, where any write resumes the update. */
export function isHalted({ Releases, UpdateStatus }: ServiceObject): boolean {
  return Boolean(Releases && (UpdateStatus?.State?.endsWith('paused') || UpdateStatus?.KeptTasks));
}

/** Waits for the effect of the write that followed `before`. False at once unless it has left an update halted. */
export async function waitedForSetting(
  context: Context,
  before: ServiceObject,
  options: { readonly quiet?: boolean } = {},
): Promise<boolean> {
  if (!isHalted(before)) return false;
  const service = await context.api.get<ServiceObject>(`/services/${before.ID}`);
  const { ID, Spec, UpdateStatus } = service;
  if (!isHalted(service) || UpdateStatus?.StartedAt !== before.UpdateStatus?.StartedAt)
    return false;
  if (Spec.Mode?.Replicated?.Replicas !== before.Spec.Mode?.Replicated?.Replicas)
    await waitUntilScaled(context, ID, options);
  await awaitServing(context, ID);
  const change = { spec: Spec, before: before.Spec, replaced: before.Spec };
  await waitForServiceRoutes(context, ID, change, { quiet: true });
  return true;
}

/** The halted update may have left slots down, which is no fault of the setting. */
async function awaitServing({ api }: Context, serviceId: string): Promise<void> {
  const follower = new OutcomeFollower(api, { services: [serviceId], stableMs: 0 });
  const deadline = performance.now() + ERROR_GRACE_MS;
  for await (const [outcome] of poll(() => follower.next())) {
    if (outcome?.serving !== false) return;
    if (outcome.isFinal || performance.now() > deadline)
      throw new CliError(`the change is stored, but ${outageText(outcome)}`);
  }
}
