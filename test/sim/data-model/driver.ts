import type { Operation } from './steps.ts';

/** One run of a container. */
export interface Accessor {
  readonly id: string;
  /** Empty for a standalone container. */
  readonly service: string;
  readonly slot: number;
  /** Its task was replaced while its host was down, which has not heard of that yet. */
  readonly isReplaced?: boolean;
  /** Set for a one-off job of `service`: the number in its `run` step. */
  readonly job?: number | undefined;
}

/** A volume on one host. It holds a log, to which each write appends a unique line. */
export interface Found {
  readonly host: string;
  readonly volume: string;
  /** The log's first line, which tells unrelated data of one name apart. Empty without a log. */
  readonly origin: string;
  readonly length: number;
}

export interface Copy extends Found {
  /** A backup has no host. */
  readonly kind: 'volume' | 'standby' | 'backup';
  readonly log: readonly string[];
}

/** What a container found in a volume, including its own write. Reporting a write acknowledges it. */
export interface Access extends Found {
  readonly by: Accessor;
  readonly isWrite: boolean;
}

/** Called before a container touches a volume; the result is called afterwards. */
export type BeginAccess = () => (access: Access) => void;

export interface ServiceState {
  readonly name: string;
  /** 1 for a cron job. */
  readonly replicas: number;
  /** What the cluster says about the tasks that do not run. */
  readonly reasons: string;
}

/** A cluster whose containers access their volumes when they start, while they run, and as they stop. */
export interface Driver {
  /** Resolves once the cluster has accepted the operation, or with the message of its refusal. */
  perform(operation: Operation): Promise<string | undefined>;
  pass(ms: number): Promise<void>;
  /** Read from the disks, also from those of hosts without power. */
  copies(): Promise<Copy[]>;
  services(): Promise<ServiceState[]>;
  /** The volumes that the plan of the last `disaster` restores, or names as lost. */
  recoveryPlan?(): readonly string[];
  /** The copies that the last `remove-kept` listed for removal. */
  confirmed?(): readonly Copy[];
  /** A line for each backup or restore that has not ended. */
  unfinishedRuns?(): Promise<string[]>;
  /** The volumes that lack their standby copy for no stated reason. */
  unprotected?(): Promise<string[]>;
  /** The standby copies that a user gave up, and that reachable nodes still have. */
  lingering?(): Promise<string[]>;
}

export function copyOf(
  kind: Copy['kind'],
  host: string,
  volume: string,
  log: readonly string[],
): Copy {
  return { kind, host, volume, log, origin: log[0] ?? '', length: log.length };
}

export function describeCopy({ kind, host, volume }: Copy): string {
  if (kind === 'backup') return `a backup of ${volume}`;
  return `${kind === 'standby' ? 'the standby copy' : 'the volume'} ${host}/${volume}`;
}

export function nameOf({ id, service }: Accessor): string {
  return `${service === '' ? 'container' : 'task'} ${id}`;
}
