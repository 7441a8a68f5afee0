import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { CliError } from '../base/cli-error.ts';
import type { ApiOptions } from '../client/client.ts';
import { type Credentials, filesIn } from '../client/connection.ts';
import { endpointsOf } from './failover/endpoints.ts';
import { CONNECT_TIMEOUT_MS, Failover, type RecoveryLoader } from './failover/failover.ts';
import { contextHost, contextPaths, readContext } from './store.ts';

export interface ContextTarget extends Credentials {
  readonly host: string;
  /** Set if the context knows other managers. */
  readonly createFailover?: (options: ApiOptions) => Failover;
}

/** Throws CliError for a context that is missing or unusable. */
export function contextTarget(
  env: NodeJS.ProcessEnv,
  name: string,
  loadRecovery: RecoveryLoader,
): ContextTarget {
  const { meta: path, tls: certificates } = contextPaths(env, name);
  const context = readContext(env, name);
  const host = context && contextHost(context);
  if (!host) {
    const problem = existsSync(path) ? `has no host in ${path}` : 'does not exist';
    throw new CliError(
      `context "${name}" ${problem} (choose another from "swarmctl context ls", or use -H)`,
    );
  }
  if (context.Endpoints?.docker?.SkipTLSVerify) {
    throw new CliError(
      `Docker context "${name}" disables TLS verification (SkipTLSVerify), which swarmctl does not support: use -H and the --tls flags`,
    );
  }
  const target = { ...(existsSync(certificates) ? filesIn(certificates) : {}), host };
  const endpoints = endpointsOf(context, host);
  if (!endpoints) return target;
  const outageFile = join(dirname(path), 'failover.json');
  return {
    ...target,
    connectTimeoutMs: CONNECT_TIMEOUT_MS,
    createFailover: (options) => new Failover({ ...endpoints, outageFile, options }, loadRecovery),
  };
}
