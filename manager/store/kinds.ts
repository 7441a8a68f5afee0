import { Alert, Webhook } from '../../proto/gen/swarm/alerts.ts';
import { BackupRun, BackupTarget } from '../../proto/gen/swarm/backups.ts';
import {
  Cluster,
  Config,
  Network,
  Node,
  Resource,
  Secret,
  Service,
  Task,
  Volume,
  VolumeClaim,
  VolumeHold,
  VolumeMove,
} from '../../proto/gen/swarm/objects.ts';
import { VolumeProtection } from '../../proto/gen/swarm/protection.ts';
import { HostCertificate, RouteConfig } from '../../proto/gen/swarm/routes.ts';
import { StackLimits } from '../../proto/gen/swarm/stack_limits.ts';
import { Stack, StackPart } from '../../proto/gen/swarm/stacks.ts';
import type { StoreObject } from '../../proto/gen/swarm/store.ts';
import { User } from '../../proto/gen/swarm/users.ts';
import { VolumeAccess } from '../../proto/gen/swarm/volume_access.ts';
import type { Kind, ObjectTypes } from './types.ts';

const messages = {
  cluster: Cluster,
  node: Node,
  network: Network,
  service: Service,
  task: Task,
  secret: Secret,
  config: Config,
  volume: Volume,
  resource: Resource,
  claim: VolumeClaim,
  move: VolumeMove,
  hold: VolumeHold,
  volumeAccess: VolumeAccess,
  user: User,
  webhook: Webhook,
  alert: Alert,
  stack: Stack,
  stackPart: StackPart,
  stackLimits: StackLimits,
  routeConfig: RouteConfig,
  certificate: HostCertificate,
  protection: VolumeProtection,
  backupTarget: BackupTarget,
  backupRun: BackupRun,
} satisfies Record<Kind, unknown>;

/** Every kind, in the order in which a snapshot holds them. */
export const kinds = Object.keys(messages) as readonly Kind[];

/** What any object has. */
export type AnyObject = ObjectTypes[Kind];

/** An object as the `oneof` that entries and snapshots carry. */
export function wrap(kind: Kind, object: AnyObject): StoreObject {
  return { object: { $case: kind, [kind]: object } as StoreObject['object'] };
}

/** The inverse of `wrap`; undefined for an object of a kind this version does not know. */
export function unwrap(wrapped: StoreObject | undefined): [Kind, AnyObject] | undefined {
  const inner = wrapped?.object;
  if (!inner) return undefined;
  return [inner.$case, (inner as unknown as Record<Kind, AnyObject>)[inner.$case]];
}

/** An object of `kind` with nothing but its id. */
export function emptyObject(kind: Kind, id: string): AnyObject {
  return messages[kind].fromPartial({ id });
}

/**
 * The name that is unique within its kind, case-insensitively; undefined for nodes and tasks, whose
 * names are free.
 */
export function uniqueName(kind: Kind, object: AnyObject): string | undefined {
  if (kind === 'node' || kind === 'task') return undefined;
  const named = kind === 'resource' ? annotated(object) : specOf(object);
  return named?.annotations?.name || undefined;
}

/** Whether it is remembered when the spec was last replaced: those of tasks never are. */
export function hasSpecVersion(kind: Kind): boolean {
  return kind !== 'task';
}

/** Objects are immutable: the same spec is the same object. */
export function hasSameSpec(a: AnyObject, b: AnyObject): boolean {
  return specOf(a) === specOf(b);
}

interface Annotated {
  readonly annotations?: { readonly name: string } | undefined;
}

function annotated(object: AnyObject): Annotated {
  return object as Annotated;
}

function specOf(object: AnyObject): Annotated | undefined {
  return (object as { spec?: Annotated }).spec;
}
