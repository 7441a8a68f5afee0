// `init` with ForceNewCluster on a manager. The cluster exists, so the request updates its settings.
import { isDeepStrictEqual } from 'node:util';
import type { FastifyRequest } from 'fastify';
import { retry } from '../../../../common/async/retry.ts';
import { errorMessage, invalid, isSwarmError, SwarmError } from '../../../../common/base/errors.ts';
import { JsonReader } from '../../../../common/formats/json/reader.ts';
import { parseCidr } from '../../../../common/net/cidr.ts';
import { admitCluster, type ManagerApi } from '../../../../manager/index.ts';
import type { Cluster } from '../../../../proto/gen/swarm/objects.ts';
import type { ClusterSpec, NodeSpec_Availability } from '../../../../proto/gen/swarm/specs.ts';
import type { ApiComponents } from '../../components.ts';
import { stepOrigin } from '../../control.ts';
import {
  clusterSpecFromApi,
  clusterSpecToApi,
  defaultClusterSpec,
} from '../../convert/cluster/cluster.ts';
import { requireManager } from '../../guards.ts';
import { clusterOf } from '../../lookup.ts';
import type { InitRequest } from '../../node-api.ts';

/** What the CLIs send without the flag. */
const DEFAULT_SUBNET_SIZE = 24;
/** Pointers in Go, so a client's 0 is meant. */
const KEEPS_ZERO = /^(TaskHistoryRetentionLimit|KeepOldSnapshots)$/i;
/** The new leader writes these objects too. */
const RETRY = {
  attempts: 5,
  delayMs: 100,
  isRetryable: (error: unknown) => isSwarmError(error, 'SWM_OUT_OF_SEQUENCE'),
};

export interface ForcedInit {
  readonly init: InitRequest;
  readonly json: JsonReader;
  /** Undefined keeps that of the node. */
  readonly availability: NodeSpec_Availability | undefined;
}

/** Resolves with the node's ID. Settings that can be judged beforehand are refused before anything changes. */
export async function forceNewCluster(
  { node, clock }: ApiComponents,
  request: FastifyRequest,
  forced: ForcedInit,
): Promise<string> {
  const known = node.manager?.readLocal((tx) => [...tx.all('cluster')][0]);
  if (known) wantedSpec(known, forced);
  const nodeId = await node.init(forced.init);
  try {
    const manager = requireManager(node);
    await retry(clock, RETRY, () => updateSpec(manager, request, forced));
    await retry(clock, RETRY, () => updateAvailability(manager, request, nodeId, forced));
  } catch (error) {
    const message = `this node is now the only manager, but the settings were not applied: ${errorMessage(error)}`;
    throw new SwarmError(isSwarmError(error) ? error.code : 'SWM_INTERNAL', message, {
      hint: 'Set them with "swarmctl swarm update" and "swarmctl node update".',
      cause: error,
    });
  }
  return nodeId;
}

async function updateSpec(
  manager: ManagerApi,
  request: FastifyRequest,
  forced: ForcedInit,
): Promise<void> {
  const cluster = await manager.read(clusterOf);
  const spec = wantedSpec(cluster, forced);
  if (!spec) return;
  const rotation = { workerJoinToken: false, managerJoinToken: false, managerUnlockKey: false };
  await manager.control.updateCluster(
    { clusterId: '', version: cluster.meta?.version, spec, rotation },
    stepOrigin(request, 'swarm.update'),
  );
}

async function updateAvailability(
  manager: ManagerApi,
  request: FastifyRequest,
  nodeId: string,
  { availability }: ForcedInit,
): Promise<void> {
  if (availability === undefined) return;
  const { meta, spec } = (await manager.read((tx) => tx.get('node', nodeId))) ?? {};
  if (!spec || spec.availability === availability) return;
  await manager.control.updateNode(
    { nodeId, version: meta?.version, spec: { ...spec, availability } },
    stepOrigin(request, 'node.update'),
  );
}

/** The stored spec with what the request sets; undefined if that is the same. Throws SWM_INVALID_ARGUMENT. */
function wantedSpec(cluster: Cluster, { init, json }: ForcedInit): ClusterSpec | undefined {
  refuseFixedSettings(cluster, init);
  const stored = clusterSpecToApi(cluster.spec ?? defaultClusterSpec);
  const given = json.object('Spec') ?? new JsonReader({});
  const merged: Record<string, unknown> = { ...stored };
  const sections = new JsonReader(merged);
  // Of two spellings of a name, the later one is read.
  for (const name of given.names.filter((key) => isSet(given.value(key)))) {
    const section =
      /^(Name|Labels)$/i.test(name) || !sections.has(name) ? undefined : given.object(name);
    merged[name] = section
      ? { ...(sections.value(name) as object), ...setFields(section) }
      : given.value(name);
  }
  const read = (fields: object) =>
    clusterSpecFromApi(new JsonReader({ ...fields }), { isUpdate: true });
  const autoLockManagers = autolockOf(json) ?? Boolean(stored.EncryptionConfig.AutoLockManagers);
  const spec = { ...read(merged), encryptionConfig: { autoLockManagers } };
  if (isDeepStrictEqual(spec, read(stored))) return undefined;
  admitCluster(spec, cluster.spec);
  return spec;
}

/** Go clients send `false` in both places when the user said nothing. */
function autolockOf(json: JsonReader): boolean | undefined {
  const outer = json.optionalBoolean('AutoLockManagers');
  const inner = json
    .object('Spec')
    ?.object('EncryptionConfig')
    ?.optionalBoolean('AutoLockManagers');
  return outer || inner || (outer === undefined ? inner : undefined);
}

function setFields(section: JsonReader): Record<string, unknown> {
  const fields = section.names.map((name) => [name, section.value(name)] as const);
  return Object.fromEntries(
    fields.filter(([name, value]) => isSet(value) || (value === 0 && KEEPS_ZERO.test(name))),
  );
}

/** Go clients do not tell a zero value from an absent one. */
function isSet(value: unknown): boolean {
  return typeof value === 'object' ? Object.keys(value ?? {}).length > 0 : Boolean(value);
}

/** Existing networks and the other nodes depend on these. */
function refuseFixedSettings(cluster: Cluster, init: InitRequest): void {
  const refuse = (setting: string, stored: string | number, flag: string): never => {
    const message = `the ${setting} of an existing swarm cannot be changed: it is ${stored}`;
    throw invalid(message, `Omit ${flag}.`);
  };
  const { dataPathPort, defaultAddrPool, subnetSize } = init;
  if (dataPathPort !== 0 && dataPathPort !== cluster.vxlanUdpPort) {
    refuse('data path port', cluster.vxlanUdpPort, '--data-path-port');
  }
  const hasPools = defaultAddrPool.length > 0;
  const parsed = (pools: readonly string[]) => pools.map((pool) => parseCidr(pool));
  if (hasPools && !isDeepStrictEqual(parsed(defaultAddrPool), parsed(cluster.defaultAddressPool))) {
    refuse('default address pool', cluster.defaultAddressPool.join(', '), '--default-addr-pool');
  }
  if (![0, DEFAULT_SUBNET_SIZE, cluster.subnetSize].includes(subnetSize)) {
    refuse('subnet size', cluster.subnetSize, '--default-addr-pool-mask-length');
  }
}
