import { existsSync } from 'node:fs';
import type { Command } from 'commander';
import { ApiClient, DEFAULT_HOST } from '../../client/client.ts';
import { overridingVariable } from '../../contexts/selection.ts';
import type { Context } from '../../output/context.ts';

/** The command that `swarmctl -H ssh://…` runs on the remote host. */
export function register(system: Command, context: Context): void {
  system
    .command('dial-stdio', { hidden: true })
    .description('Proxy stdin and stdout to the API socket')
    .action(() => apiOf(context).carry(context.input, context.out.raw));
}

/** The current context of a node's user may lead back to this node, or to another cluster. */
function apiOf({ api, env, targetFlags }: Context): ApiClient {
  const isExplicit = targetFlags?.host || targetFlags?.context || overridingVariable(env);
  if (isExplicit || !api.host.startsWith('ssh:')) return api;
  return existsSync(new URL(DEFAULT_HOST).pathname) ? new ApiClient(DEFAULT_HOST) : api;
}
