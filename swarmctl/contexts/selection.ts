import { CliError } from '../base/cli-error.ts';
import type { Caller, TargetFlags } from '../output/context.ts';
import { readDockerConfig } from './docker-config.ts';

/** Is not stored, and stands for the host of `-H` or the environment, or else the local socket. */
export const DEFAULT_CONTEXT = 'default';

const VARIABLES = ['SWARM_HOST', 'SWARM_CONTEXT', 'DOCKER_HOST', 'DOCKER_CONTEXT'] as const;

/** Options take precedence over our environment variables, and those over what `docker` uses. */
export function selectContext({ host, context }: TargetFlags, caller: Caller): string {
  if (host && context) throw new CliError('--host conflicts with --context: use one of them');
  if (context) return context;
  const { env } = caller;
  if (host || overridingVariable(env)?.endsWith('_HOST')) return DEFAULT_CONTEXT;
  return env['SWARM_CONTEXT']?.trim() || env['DOCKER_CONTEXT']?.trim() || configuredContext(caller);
}

/** The host of the default context, unless that is the local socket. */
export function selectHost({ host }: TargetFlags, env: NodeJS.ProcessEnv): string | undefined {
  return host?.at(-1) || env['SWARM_HOST']?.trim() || env['DOCKER_HOST']?.trim() || undefined;
}

/** The choice of `context use`. */
export function configuredContext(caller: Caller): string {
  const { currentContext } = readDockerConfig<{ currentContext: unknown }>(caller);
  return typeof currentContext === 'string' && currentContext ? currentContext : DEFAULT_CONTEXT;
}

export function overridingVariable(env: NodeJS.ProcessEnv): string | undefined {
  return VARIABLES.find((name) => env[name]?.trim());
}
