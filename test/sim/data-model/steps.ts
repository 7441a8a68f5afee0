/** The vocabulary of the model test. Like the generator and the oracle, it imports nothing from the product. */

export const STACK = 'app';
export const HOSTS = ['n1', 'n2', 'n3'] as const;
export const SLOT_TEMPLATE = '{{.Task.Slot}}';
/** A cron schedule that practically never fires. */
export const NEVER = '0 0 29 2 *';

export type Order = 'stop-first' | 'start-first';

export type ContainerCommand = 'start' | 'restart' | 'stop' | 'kill' | 'pause' | 'unpause' | 'rm';

export interface Mount {
  /** A name, which may contain `SLOT_TEMPLATE`, or the path of a bind source. */
  readonly volume: string;
  /** The spec has no source, and `volume` is the name under which a stack keeps it. */
  readonly isAnonymous?: boolean;
  readonly isReadOnly?: boolean;
  /** `x-writers: many` */
  readonly hasManyWriters?: boolean;
}

/** A service that is created with one replica by default, or a cron job that runs only on request. */
export interface Workload {
  /** Includes the stack's prefix. */
  readonly name: string;
  readonly mounts: readonly Mount[];
  readonly isCron?: boolean;
  readonly replicas?: number;
  /** A changed version first runs as a canary. */
  readonly hasCanary?: boolean;
}

export interface StackFile {
  readonly services: readonly Workload[];
  /** An environment variable: changing it replaces the tasks. */
  readonly version: number;
  readonly order: Order;
}

/** What a user does, or what happens to a host. Each is valid in any state, though it may be refused. */
export type Operation<Host = string> =
  | { readonly kind: 'deploy' | 'rename'; readonly file: StackFile; readonly prune: boolean }
  | { readonly kind: 'rollback' | 'remove-stack' | 'rebalance' }
  | { readonly kind: 'failover' | 'backup' | 'recover' }
  /** `stack down --volumes` */
  | { readonly kind: 'down' }
  /** `volume kept --remove --yes` */
  | { readonly kind: 'remove-kept' }
  /** Every machine is lost, and `backup recover` builds a cluster from the last `backup` and the repository. */
  | { readonly kind: 'disaster' }
  /** Backups on request, of which the last `keep` are retained, or one a day. */
  | { readonly kind: 'backup-policy'; readonly volume: string; readonly keep: number | 'daily' }
  /** `start` also wakes a service. */
  | { readonly kind: 'stop' | 'sleep' | 'start'; readonly service: string }
  /** `stack run`, with the service's own command or another. `job` is unique in a scenario. */
  | {
      readonly kind: 'run';
      readonly service: string;
      readonly command: 'own' | 'other';
      readonly job: number;
    }
  /** `empty` deletes a volume's files. `import` restores the tar archive of the last `export` of that name. */
  | { readonly kind: 'empty' | 'export' | 'import'; readonly host: Host; readonly volume: string }
  /** `rewind` cuts the power, and writes the host's last `image` back to its disk. */
  | { readonly kind: 'image' | 'rewind'; readonly host: Host }
  /** `node rm` of the node IDs that hosts had before they joined again. */
  | { readonly kind: 'remove-old-nodes' }
  | { readonly kind: 'release'; readonly copy: string }
  | { readonly kind: 'standby' | 'no-standby' | 'promote'; readonly volume: string }
  | { readonly kind: 'back-up-volume' | 'restore-volume'; readonly volume: string }
  | { readonly kind: 'create'; readonly workload: Workload }
  | { readonly kind: 'remove' | 'cron-run' | 'promote-canary'; readonly service: string }
  | { readonly kind: 'scale'; readonly service: string; readonly replicas: number }
  | { readonly kind: 'update'; readonly service: string; readonly order: Order }
  | { readonly kind: 'move'; readonly host: Host; readonly volume: string; readonly to: string }
  | { readonly kind: 'drain'; readonly host: Host; readonly movesVolumes: boolean }
  | { readonly kind: 'leave'; readonly host: Host; readonly removesNode: boolean }
  | { readonly kind: 'pause' | 'activate' | 'power-off' | 'power-on' | 'join'; readonly host: Host }
  | { readonly kind: 'prune'; readonly host: Host }
  /** Without `checksSpecs`, a simulated node removes the volume as under a leader of 0.4.0. */
  | {
      readonly kind: 'remove-volume';
      readonly host: Host;
      readonly volume: string;
      readonly checksSpecs?: true;
    }
  | { readonly kind: 'adopt'; readonly host: Host; readonly volume: string }
  /** On each container of a host's tasks that has exited (`finished`), or has not (`current`). */
  | {
      readonly kind: 'container';
      readonly command: ContainerCommand;
      readonly of: 'current' | 'finished';
      readonly host: Host;
    }
  /** A standalone container. The next three apply to all of them. */
  | { readonly kind: 'run-container'; readonly host: Host; readonly volume: string }
  | { readonly kind: 'stop-containers' | 'start-containers' | 'remove-containers' };

export type Kind = Operation['kind'];

/** Resolved when the step runs, since the generator cannot know where the scheduler puts the data. */
export type HostChoice =
  | string
  | { readonly homeOf: string }
  /** The host of the last, or the first, fault that this kind of step repairs. */
  | { readonly isPrevious: true }
  | { readonly isEarliest: true };

export interface Step {
  readonly operation: Operation<HostChoice>;
  /** Until the next step. A short delay makes two operations race. */
  readonly delayMs: number;
}

export interface Scenario {
  /** Also seeds the simulator's timing. */
  readonly seed: number;
  readonly managers: number;
  readonly steps: readonly Step[];
}

export function isBind({ volume }: Mount): boolean {
  return volume.startsWith('/');
}

export function isOfStack(name: string): boolean {
  return name.startsWith(`${STACK}_`);
}

export function retentionOf(keep: number | 'daily'): string {
  return keep === 'daily' ? 'daily=7' : `last=${keep}`;
}

export function volumeOf({ volume }: Mount, slot: number): string {
  return volume.replace(SLOT_TEMPLATE, `${slot}`);
}

export function describeOperation(operation: Operation): string {
  if ('file' in operation) {
    const { services, version, order } = operation.file;
    const names = services.map(({ name }) => name).join(' ');
    return `deploy ${names}, v${version}, ${order}${operation.prune ? ', --prune' : ''}`;
  }
  if (operation.kind === 'create') return `create ${operation.workload.name}`;
  const { kind, ...rest } = operation;
  return [kind, ...Object.entries(rest).map(([key, value]) => `${key}=${value}`)].join(' ');
}
