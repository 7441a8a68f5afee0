import { CONFIG_FILE_LIMITS } from '../../../common/limits/config-file.ts';
import type { ApiOptions } from '../../client/client.ts';
import type { StoredContext } from '../store.ts';

/** The metadata field in which a user's context lists its cluster's managers. */
export const MANAGERS_FIELD = 'SwarmManagers';

export interface StoredManagers {
  readonly ClusterID: string;
  readonly Hosts: readonly string[];
}

export interface Endpoints {
  readonly clusterId: string;
  /** The context's own host. */
  readonly primary: string;
  /** Those of an SSH context include workers, since roles change. */
  readonly alternates: readonly string[];
}

export interface FailoverInit extends Endpoints {
  /** Where a slow failure is remembered for later commands. */
  readonly outageFile: string;
  readonly options: ApiOptions;
}

/** Undefined if the context has nowhere to fail over to. */
export function endpointsOf({ Metadata }: StoredContext, primary: string): Endpoints | undefined {
  const managers = Metadata?.[MANAGERS_FIELD] as Partial<StoredManagers> | undefined;
  const clusterId: unknown = managers?.ClusterID ?? Metadata?.['SwarmClusterID'];
  if (typeof clusterId !== 'string' || !/^\w{1,64}$/.test(clusterId)) return undefined;
  const listed: unknown[] = Object.values(managers?.Hosts ?? Metadata?.['SwarmNodes'] ?? {});
  // Another scheme would use other credentials, or none.
  const scheme = `${primary.split(':', 1)[0]}:`;
  const alternates = [...new Set(listed.map(String))]
    .filter((host) => host !== primary && host.startsWith(scheme))
    .slice(0, CONFIG_FILE_LIMITS.contextEndpoints.max);
  return alternates.length > 0 ? { clusterId, primary, alternates } : undefined;
}
