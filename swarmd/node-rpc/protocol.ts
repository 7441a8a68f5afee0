// The node-to-node API: the Engine API over member links, plus the paths below `/cluster`.
// Nodes of different releases exchange all of these, so no value or field may be renamed.
import type { TracerApi } from '../../netdriver/index.ts';

export const LINK_PROTOCOL = 'swarm-engine/1';
/** TCP keepalive, the only way to detect that the peer of an idle connection is gone. */
export const KEEP_ALIVE_MS = 15_000;
/** Identifies the manager's client in the node's log. */
export const CALLER_HEADER = 'x-swarm-asked-by';

/** Returns `NodeFacts`. */
export const FACTS_PATH = '/cluster/facts';
/** Returns the engine's resource usage. */
export const USAGE_PATH = '/cluster/usage';
/** Returns the `AuditResult` for the `AuditQuery` in `?query=`. */
export const AUDIT_PATH = '/cluster/audit';
/** Takes `{hosts}` in the body. Returns JSON lines: `{error, listeners}`, then the `RouteStats` of those hosts. */
export const PROXY_STATS_PATH = '/cluster/proxy-stats';
/** Takes an `AccessLogQuery` in the body, and returns the entries as JSON lines. */
export const PROXY_LOGS_PATH = '/cluster/proxy-logs';
/** Checks the paths to all peers over `?network=ID` (default: the ingress network). */
export const NETWORK_PATH = '/cluster/network';
/** Calls the tracer: `?method=`, with a JSON array in `?args=`. Returns `TracerResponse`. */
export const TRACER_PATH = '/cluster/tracer';
/**
 * Fetches the image `?reference=` and responds once it is stored. With `?bytes=` it is a replica, which
 * must leave disk space free; without, a container needs it and it is pulled as for a task.
 */
export const COPY_PATH = '/cluster/image-copy';
/**
 * One `?step=` of the move `?id=` of `?volume=`, in `?epoch=`.
 * The response to `offer` is the body of `admit`; that to
 * `index` is the body of `send`, whose response is the body of `receive`. That reports progress as JSON
 * lines, and a late failure as a last line with an error body. With `?standby=true`, these three steps
 * update a standby copy. There, and with `?stamped=true`, answers to probes are among the lines, and
 * follow the index in the body of `send`.
 */
export const TRANSFER_PATH = '/cluster/volume-transfer';
/** Takes a `StandbyRequest` as a JSON line, and responds as a job: see server/job.ts. */
export const STANDBY_PATH = '/cluster/standby';
/** A job whose body is a `KeptRequest`. */
export const KEPT_PATH = '/cluster/kept';

/** POST: a job of a backup run. The body is a `BackupRequest`, with the target's credentials. */
export const BACKUP_PATH = '/cluster/backup';

export type TransferStep =
  | 'offer'
  | 'admit'
  // Returns the `?data=` with which `index` starts from a standby copy.
  | 'data-id'
  | 'index'
  | 'send'
  | 'send-final'
  | 'receive'
  | 'install'
  | 'discard'
  // Backups. `inspect` rejects a volume that cannot be backed up.
  | 'inspect'
  | 'backup'
  | 'backup-stopped'
  // Restores, with `?force=`: the archive is the body of `unpack`; `replace` or `abandon` follows.
  | 'unpack'
  | 'unpack-running'
  | 'replace'
  | 'abandon';

export type TracerMethod = keyof TracerApi;
export type TracerResult<M extends TracerMethod> = Awaited<ReturnType<TracerApi[M]>>;

export interface TracerResponse<M extends TracerMethod = TracerMethod> {
  readonly result: TracerResult<M>;
}

/** A local-only image that a node is asked to replicate. */
export interface WantedImage {
  readonly reference: string;
  readonly bytes: number;
}

/** Stores a replica on this node. Rejects if there is not enough disk space. */
export type KeepImage = (image: WantedImage, signal?: AbortSignal) => Promise<void>;

export function imageWanted(query: URLSearchParams): WantedImage {
  return { reference: query.get('reference') ?? '', bytes: Number(query.get('bytes')) };
}
