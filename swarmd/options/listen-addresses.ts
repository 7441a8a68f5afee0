import { readFile } from 'node:fs/promises';
import type { Logger } from '../../common/log/logger.ts';
import type { ListenAddress } from '../api/index.ts';
import type { PassedSocket } from '../supervision/supervision.ts';
import { apiAddresses, clusterAddresses, isPlainTcp, metricsAddress } from './api-addresses.ts';
import type { DaemonOptions } from './options.ts';

export interface ListenAddresses {
  readonly api: readonly ListenAddress[];
  readonly cluster: readonly ListenAddress[];
  readonly metrics: ListenAddress | undefined;
}

/** Throws SWM_INVALID_ARGUMENT, and warns of addresses without authentication. */
export async function listenAddresses(
  options: DaemonOptions,
  passed: readonly PassedSocket[],
  logger: Logger,
): Promise<ListenAddresses> {
  const groups = await readFile('/etc/group', 'utf8').catch(() => '');
  const environment = { passed, groups };
  const api = apiAddresses(options, environment);
  const cluster = options.clusterApi === 'true' ? clusterAddresses(options, api, environment) : [];
  const metrics = options.metricsAddr ? metricsAddress(options.metricsAddr) : undefined;
  for (const address of api.filter(isPlainTcp)) {
    logger.warn(
      { address },
      'this address has no authentication: every local user has root access through it',
    );
  }
  return { api, cluster, metrics };
}
