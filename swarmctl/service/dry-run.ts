import type { ServicePlan } from '../../common/api/stacks/stack.ts';
import { CliError } from '../base/cli-error.ts';
import { type ApiClient, isNotFound } from '../client/client.ts';
import { type Context, print } from '../output/context.ts';
import { escapeLine } from '../output/text-output.ts';

export const DRY_RUN = ['--dry-run', 'print the plan, and change nothing'] as const;

/** Plans have their own routes, because an older daemon would ignore a flag and apply the request. */
export async function printServicePlan(
  context: Context,
  path: string,
  request: Parameters<ApiClient['post']>[1],
): Promise<void> {
  const { servicePlanLines } = await import('../../common/stacks/plan-lines.ts');
  const plan = await context.api.post<ServicePlan>(path, request).catch((error) => {
    if (!isNotFound(error) || error.message !== 'page not found') throw error;
    throw new CliError(
      `the daemon at ${context.api.host} does not support --dry-run for services: upgrade it to swarm-ts 0.3.0 or later`,
    );
  });
  for (const warning of plan.Warnings) context.err.write(`WARNING: ${escapeLine(warning)}\n`);
  print(context, servicePlanLines(plan).join('\n'));
}
