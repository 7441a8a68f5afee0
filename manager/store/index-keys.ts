import { STACK_LABEL } from '../../common/api/stacks/stack.ts';
import { isSlotVolumeName } from '../../common/data/volume-stamp.ts';
import { VERSION_OF_LABEL, versionPrefix } from '../../common/workloads/file-versions.ts';
import { containersIn } from '../../common/workloads/tasks/containers.ts';
import type { BackupRun } from '../../proto/gen/swarm/backups.ts';
import type {
  Config,
  NetworkAttachment,
  Node,
  Service,
  Task,
  VolumeClaim,
  VolumeHold,
  VolumeMove,
} from '../../proto/gen/swarm/objects.ts';
import type { NetworkAttachmentConfig, TaskSpec } from '../../proto/gen/swarm/specs.ts';
import type { StackPart } from '../../proto/gen/swarm/stacks.ts';
import { NodeRole, TaskState } from '../../proto/gen/swarm/types.ts';
import { VolumeStamp_State } from '../../proto/gen/swarm/volumes.ts';
import { type AnyObject, uniqueName } from './kinds.ts';
import type { Kind, Selector } from './types.ts';

/** Length of the prefix by which ids and names are bucketed. */
const BUCKET = 2;

/**
 * The keys under which a table's one index lists an object, without repetition. A key is the
 * index's letter and the value, so that all indexes of a kind share a map.
 */
export function keysOf(kind: Kind, object: AnyObject): readonly string[] {
  const keys = [`i${object.id.slice(0, BUCKET)}`];
  const name = uniqueName(kind, object)?.toLowerCase();
  if (name) keys.push(`n${name}`, `p${name.slice(0, BUCKET)}`);
  const stack = stackOf(kind, object);
  if (stack) keys.push(`k${stack}`);
  switch (kind) {
    case 'task':
      if ((object as Task).oneOff?.exclusion) keys.push('!');
      return keys.concat(taskKeys(object as Task));
    case 'service':
      return [...keys, ...new Set(serviceKeys(object as Service))];
    case 'node':
      return [...keys, ...nodeKeys(object as Node)];
    case 'secret':
    case 'config':
      return [...keys, ...versionKeys(object as Config, name)];
    case 'move':
      return [...keys, ...moveKeys(object as VolumeMove)];
    case 'backupRun':
      return [...keys, ...new Set((object as BackupRun).volumes.map(({ name }) => `v${name}`))];
    case 'hold':
      return [...keys, ...copyKeys(object as VolumeHold)];
    case 'volumeAccess':
      return object.id.includes('{{') ? [...keys, '{'] : keys;
    case 'claim':
      return [...keys, ...claimKeys(object as VolumeClaim)];
    default:
      return keys;
  }
}

/** The name of the stack that an object belongs to. */
export function stackOf(kind: Kind, object: AnyObject): string | undefined {
  switch (kind) {
    case 'task':
      return (object as Task).serviceAnnotations?.labels[STACK_LABEL];
    case 'service':
    case 'network':
    case 'secret':
    case 'config':
      return (object as Service).spec?.annotations?.labels[STACK_LABEL];
    case 'stackPart':
      return (object as StackPart).stack;
    default:
      return undefined;
  }
}

/**
 * How to answer a selector: the objects under `key`, of which `accept`, if there, must hold too;
 * no key means a scan.
 */
export interface Lookup {
  readonly key?: string;
  readonly accept?: (object: AnyObject) => boolean;
}

export function lookupOf(kind: Kind, by: Selector): Lookup {
  if ('name' in by) return { key: `n${by.name.toLowerCase()}` };
  if ('versionOf' in by) return { key: `b${by.versionOf.toLowerCase()}` };
  if ('serviceId' in by) return { key: `s${by.serviceId}` };
  if ('nodeId' in by) return { key: `h${by.nodeId}` };
  if ('volume' in by) return { key: `v${by.volume}` };
  if ('isTemplate' in by) return { key: '{' };
  if ('dataId' in by) return { key: `g${by.dataId}` };
  if ('keptOf' in by) return { key: `=${by.keptOf}` };
  if ('isSetAside' in by) return { key: '~' };
  if ('slotVolumesOf' in by) return { key: `t${by.slotVolumesOf}` };
  if ('stack' in by) return { key: `k${by.stack}` };
  if ('slot' in by) return { key: slotKey(by.slot.serviceId, by.slot.slot) };
  if ('desiredState' in by) return { key: `d${by.desiredState}` };
  if ('networkId' in by) return { key: `w${by.networkId}` };
  if ('address' in by) return { key: addressKey(by.address.networkId, by.address.ip) };
  if ('publishedPort' in by) {
    return { key: portKey(by.publishedPort.protocol, by.publishedPort.port) };
  }
  if ('routeHost' in by) return { key: `u${by.routeHost}` };
  if ('hasRoutes' in by) return { key: '/' };
  if ('excludesWriters' in by) return { key: '!' };
  if ('secretId' in by) return { key: `x${by.secretId}` };
  if ('configId' in by) return { key: `c${by.configId}` };
  if ('mayLead' in by) return { key: '*' };
  if ('role' in by) return { key: `r${by.role}` };
  return 'idPrefix' in by ? idLookup(by.idPrefix) : nameLookup(kind, by.namePrefix.toLowerCase());
}

function idLookup(prefix: string): Lookup {
  return prefixLookup('i', prefix, (object) => object.id.startsWith(prefix));
}

function nameLookup(kind: Kind, prefix: string): Lookup {
  return prefixLookup('p', prefix, (object) =>
    Boolean(uniqueName(kind, object)?.toLowerCase().startsWith(prefix)),
  );
}

function prefixLookup(letter: string, prefix: string, accept: (o: AnyObject) => boolean): Lookup {
  return prefix.length < BUCKET
    ? { accept }
    : { key: `${letter}${prefix.slice(0, BUCKET)}`, accept };
}

function slotKey(serviceId: string, slot: number): string {
  return `l${serviceId}/${slot}`;
}

/** `address` may carry a prefix length, which is cut off. */
function addressKey(networkId: string, address: string): string {
  const slash = address.indexOf('/');
  return `a${networkId}/${slash < 0 ? address : address.slice(0, slash)}`;
}

function portKey(protocol: number, port: number): string {
  return `o${protocol}/${port}`;
}

function attachmentKeys(attachments: readonly NetworkAttachment[]): string[] {
  return attachments.flatMap(({ network, addresses }) =>
    addresses.map((address) => addressKey(network?.id ?? '', address)),
  );
}

/** A manager that is down counts too, since it can lead when it returns. */
export function mayLead({ role, spec }: Node): boolean {
  return role === NodeRole.MANAGER || spec?.desiredRole === NodeRole.MANAGER;
}

function* nodeKeys(node: Node): Iterable<string> {
  if (mayLead(node)) yield '*';
  yield `r${node.role}`;
  for (const { network } of node.attachments) yield `w${network?.id}`;
  yield* attachmentKeys(node.attachments);
}

/** The label alone does not make a version: the name, in lower case here, must extend the base's. */
function versionKeys({ spec }: Config, name = ''): string[] {
  const base = spec?.annotations?.labels[VERSION_OF_LABEL];
  if (!base || name === base.toLowerCase()) return [];
  return name.startsWith(versionPrefix(base).toLowerCase()) ? [`b${base.toLowerCase()}`] : [];
}

function copyKeys({ volume, nodeId }: Pick<VolumeClaim, 'volume' | 'nodeId'>): string[] {
  return [`v${volume}`, `h${nodeId}`];
}

function* claimKeys(claim: VolumeClaim): Iterable<string> {
  const { volume, stamp, desiredStamp } = claim;
  yield* copyKeys(claim);
  if (stamp) yield `g${stamp.id}`;
  if (desiredStamp && desiredStamp.id !== stamp?.id) yield `g${desiredStamp.id}`;
  if (stamp?.kept) yield `=${stamp.kept.volume}`;
  if (stamp?.kept || stamp?.state === VolumeStamp_State.SUPERSEDED) yield '~';
  // A slot volume's name has its last dot after the service's name.
  if (stamp?.target || isSlotVolumeName(volume))
    yield `t${volume.slice(0, volume.lastIndexOf('.'))}`;
}

function moveKeys({ volumes, fromNodeId, toNodeId }: VolumeMove): string[] {
  return [...volumes.map((volume) => `v${volume}`), `h${fromNodeId}`, `h${toNodeId}`];
}

/** No generator, which would allocate for each key: every manager indexes each change of a task twice. */
function taskKeys(task: Task): string[] {
  const { desiredState, networks, nodeId, serviceId, slot, spec, status } = task;
  const holdsAddresses = (status?.state ?? TaskState.NEW) <= TaskState.RUNNING;
  const attached = networks.map(({ network }) => network?.id ?? '');
  return [`s${serviceId}`, `h${nodeId}`, slotKey(serviceId, slot), `d${desiredState}`].concat(
    holdsAddresses ? attachmentKeys(networks) : [],
    referenceKeys(spec, spec?.networks ?? [], attached),
  );
}

function* serviceKeys(service: Service): Iterable<string> {
  yield* specKeys(service);
  for (const { host } of service.spec?.routing?.routes ?? []) yield* ['/', `u${host}`];
  const reserve = service.autoscaleStatus?.reserve;
  if (reserve) yield `h${reserve.nodeId}`;
  for (const { networkId, addresses } of reserve?.networks ?? [])
    for (const address of addresses) yield addressKey(networkId, address);
  // A canary's stable version still starts tasks, and must be able to return.
  const { previousSpec, stableEndpoint } = service;
  if (stableEndpoint) yield* specKeys({ ...service, spec: previousSpec, endpoint: stableEndpoint });
}

function* specKeys(service: Service): Iterable<string> {
  const { spec } = service;
  const wanted = spec?.task?.networks.length ? spec.task.networks : (spec?.networks ?? []);
  const held = service.endpoint?.virtualIps.map(({ networkId }) => networkId) ?? [];
  yield* referenceKeys(spec?.task, wanted, held);
  for (const { networkId, addr } of service.endpoint?.virtualIps ?? []) {
    if (addr) yield addressKey(networkId, addr);
  }
  yield* publishedPortKeys(service);
  for (const { cert, basicAuth } of spec?.routing?.routes ?? []) {
    if (cert) yield `x${cert.id}`;
    if (basicAuth) yield `x${basicAuth.id}`;
  }
}

function publishedPortKeys({ spec, endpoint }: Service): Set<string> {
  const ports = [...(spec?.endpoint?.ports ?? []), ...(endpoint?.ports ?? [])];
  const published = ports.filter(({ publishedPort }) => publishedPort !== 0);
  return new Set(published.map((port) => portKey(port.protocol, port.publishedPort)));
}

/** What a task template refers to, and the networks of which addresses are held. */
function referenceKeys(
  spec: TaskSpec | undefined,
  wanted: readonly NetworkAttachmentConfig[],
  held: readonly string[],
): string[] {
  const keys = wanted.map(({ target }) => `w${target}`).concat(held.map((id) => `w${id}`));
  for (const { secrets, configs, privileges } of containersIn(spec)) {
    for (const { secretId } of secrets) keys.push(`x${secretId}`);
    for (const { configId } of configs) keys.push(`c${configId}`);
    const credential = privileges?.credentialSpec?.source;
    if (credential?.$case === 'config') keys.push(`c${credential.config}`);
  }
  return keys.length > 1 ? [...new Set(keys)] : keys;
}
