import type { Command } from 'commander';
import type { ServiceObject } from '../../../common/api/docker/objects.ts';
import { STACK_LABEL } from '../../../common/api/stacks/stack.ts';
import { type Context, print } from '../../output/context.ts';
import { waitUntilConverged } from '../../service/progress/progress.ts';
import { waitForServiceRoutes } from '../../service/routes.ts';
import { findStack } from '../../stack/api.ts';
import { followRevision } from '../../stack/deploy/apply.ts';

interface PromoteFlags {
  readonly detach?: boolean;
  readonly quiet?: boolean;
}

export function register(service: Command, context: Context): void {
  service
    .command('promote')
    .description("Accept a service's canary at any step, and finish its update")
    .argument('<service>')
    .option('-d, --detach', 'return without waiting for the service to converge')
    .option('-q, --quiet', 'do not print progress')
    .action((name: string, flags: PromoteFlags) => promote(context, name, flags));
}

async function promote(context: Context, name: string, flags: PromoteFlags): Promise<void> {
  const service = await context.api.get<ServiceObject>(`/services/${encodeURIComponent(name)}`);
  const stackName = service.Spec.Labels?.[STACK_LABEL];
  const stack = stackName && !flags.detach ? await findStack(context, stackName) : undefined;
  await context.api.post(`/services/${service.ID}/promote`);
  print(context, name);
  if (flags.detach) return;
  // The rest of the deploy can still fail, and roll this service back.
  if (stack?.State === 'deploying') {
    await followRevision(context, stack.Name, stack.Revision, flags);
    return;
  }
  await waitUntilConverged(context, service.ID, flags, service);
  await waitForServiceRoutes(context, service.ID, { spec: service.Spec }, flags);
}
