// What `x-writers: many` requires of a service: all tasks that mount the volume run on its one node.

import { abbreviate } from '../../../../common/base/abbreviate.ts';
import { failedPrecondition, invalid } from '../../../../common/base/errors.ts';
import { truncatedList } from '../../../../common/base/text.ts';
import {
  seedsFiles,
  VOLUME_POLICY_LABEL,
  WRITERS,
  WRITERS_FEATURE_LEVEL,
  WRITERS_LABEL,
} from '../../../../common/data/volume-policy.ts';
import { settingName } from '../../../../common/remedies/settings.ts';
import type { Service } from '../../../../proto/gen/swarm/objects.ts';
import {
  type Mount,
  Mount_MountType,
  type ServiceSpec,
} from '../../../../proto/gen/swarm/specs.ts';
import { PortConfig_PublishMode as PublishMode } from '../../../../proto/gen/swarm/types.ts';
import { supportsLevel } from '../../../model/nodes/cluster-level.ts';
import { nodeName } from '../../../model/nodes/node-name.ts';
import { type DataProblem, withReplicas } from '../../../model/services/autoscale.ts';
import { peakCanaryReplicas } from '../../../model/services/canary.ts';
import { hasClients, isGlobal, replicasOf } from '../../../model/specs/modes.ts';
import { remedySubject } from '../../../model/specs/remedy-subject.ts';
import { mountsIn, nameOf } from '../../../model/specs/specs.ts';
import { isRunnable, mayBeRunning } from '../../../model/tasks/tasks.ts';
import { useOf } from '../../../model/volumes/claims.ts';
import { copyState } from '../../../model/volumes/copy-state.ts';
import { volumeNames } from '../../../model/volumes/holds.ts';
import {
  allowsManyWriters,
  firstTask,
  isOnNodeDisk,
  labelledPolicy,
  manyWriterMounts,
  serviceVolumes,
  stableName,
  volumeMounts,
} from '../../../model/volumes/local-volumes.ts';
import {
  endedManyWriters,
  isDatabaseMount,
  manyWritersRemedy,
} from '../../../model/volumes/many-writers.ts';
import { stackOf } from '../../../store/index-keys.ts';
import type { ReadTx } from '../../../store/types.ts';
import { type Violations, violation } from '../../violations.ts';

const SHOWN_LENGTH = 80;
const NODES_SHOWN = 10;
const SETTING = '"x-writers: many"';

export function* writersLabelViolations(spec: ServiceSpec): Violations {
  for (const mount of mountsIn(spec.task)) {
    const label = mount.volumeOptions?.labels[WRITERS_LABEL];
    const problem = label !== undefined && labelProblem(spec, mount);
    if (!problem) continue;
    const setting = `${WRITERS_LABEL}=${abbreviate(label, SHOWN_LENGTH)}`;
    yield violation(invalid(`invalid mount of ${mount.target}: ${setting} ${problem}`));
  }
}

/** `service` has its volume defaults. */
export function* writersViolations(tx: ReadTx, service: Service): Violations {
  const [name] = localNames(tx, service);
  const misfit = name && oneNodeMisfit(service);
  if (misfit) {
    const message = `volume ${name} has ${SETTING}, so all tasks of ${nameOf(service.spec)} run on its node: ${misfit.message}`;
    yield violation(invalid(message, misfit.hint));
  }
  // A deploy writes a stack's services one by one, so its plan compares those.
  const stack = stackOf('service', service);
  yield* disagreements(tx, service, (other) => !stack || stackOf('service', other) !== stack);
}

/** Compares the service with the others that mount its volumes, and for which `counts` is true. */
export function* disagreements(
  tx: ReadTx,
  service: Service,
  counts: (other: Service) => boolean = () => true,
): Violations {
  // A step inherits the label before its service gets it.
  const isJudged = (one: Service) =>
    !one.stackStamp?.preStartOf && volumeMounts(one.spec?.task).length > 0;
  if (!isJudged(service)) return;
  const own = localNames(tx, service);
  for (const other of tx.all('service')) {
    if (other.id === service.id || !isJudged(other) || !counts(other)) continue;
    for (const name of own) yield* disagreement(name, service, other);
    for (const name of localNames(tx, other)) yield* disagreement(name, other, service);
  }
}

/** Throws if the writers would use separate copies, or if turning the label off would leave several. */
export function admitWritersChange(
  tx: ReadTx,
  stored: Service | undefined,
  service: Service,
): void {
  const before = stored ? localNames(tx, stored) : [];
  for (const name of localNames(tx, service))
    if (!before.includes(name)) requireOneCopy(tx, service, name);
  if (stored) refuseSplit(tx, stored, service);
  const peak = peakReplicas(service.spec);
  for (const mount of peak > 1 ? endedManyWriters(stored?.spec?.task, service.spec?.task) : []) {
    const name = stableName(mount, firstTask(service));
    const volume = serviceVolumes(service).find((one) => one.name === name);
    if (!volume || !before.includes(volume.name) || !(volume.isWritable || volume.isPerNode))
      continue;
    throw failedPrecondition(
      `volume ${name} would lose ${SETTING}, although service ${nameOf(service.spec)} runs up to ${peak} replicas with it`,
      'Keep the setting, or go down to one replica in the same update.',
    );
  }
}

/**
 * New replicas on other nodes would answer clients from empty copies, and keep what those upload.
 * Docker allows that, so outside our stacks it is only a warning.
 */
function refuseSplit(tx: ReadTx, stored: Service, service: Service): void {
  if (!stored.stackStamp || !hasClients(service.spec) || peakReplicas(stored.spec) > 1) return;
  if (!supportsLevel(tx, WRITERS_FEATURE_LEVEL)) return;
  for (const volume of serviceVolumes(service)) {
    const { name, policy, isPerNode, isWritable } = volume;
    if (policy !== 'pin' || !isPerNode || !isWritable) continue;
    const mount = volumeMounts(service.spec?.task).find(({ source }) => source === name);
    // A policy is the user's choice, and each copy of a seeded volume gets the project's files.
    if (!mount || labelledPolicy(mount) || seedsFiles(mount.volumeOptions)) continue;
    const home = tx
      .find('claim', { volume: name })
      .find(({ owners }) => owners.some((owner) => owner.service === nameOf(service.spec)));
    if (!home || home.stamp?.isRemote) continue;
    throw failedPrecondition(
      `more replicas of ${nameOf(service.spec)} would serve clients without the data that volume ${name} has on ${nodeName(tx, home.nodeId)}`,
      `${manyWritersRemedy(service, volume)}. If a copy per node is intended, give the volume the label ${VOLUME_POLICY_LABEL}=prefer.`,
    );
  }
}

function labelProblem(spec: ServiceSpec, mount: Mount): string | undefined {
  const label = mount.volumeOptions?.labels[WRITERS_LABEL];
  if (!WRITERS.some((one) => one === label)) return 'must be one or many';
  if (label === 'one')
    return allowsManyWriters(spec.task, mount) ? 'contradicts another mount of it' : undefined;
  if (mount.type !== Mount_MountType.VOLUME || !mount.source) return 'requires a named volume';
  const task = firstTask({ id: 'id', spec });
  const name = stableName(mount, task);
  if (name === undefined || name !== stableName(mount, { ...task, slot: task.slot + 1 }))
    return 'requires a volume name that is the same for all tasks';
  if (isDatabaseMount(mount))
    return "is for files such as uploads: a second writer would corrupt this database's directory";
  const sameVolume = volumeMounts(spec.task).filter(({ source }) => source === mount.source);
  const policy = sameVolume.map(labelledPolicy).find((one) => one && one !== 'pin');
  return policy && isOnNodeDisk(mount)
    ? `keeps one pinned copy, and the volume policy "${policy}" does not: remove that policy`
    : undefined;
}

/** The service's volumes with many writers. Remote storage ties no task to a node. */
function localNames(tx: ReadTx, service: Service): string[] {
  const names = manyWriterMounts(service.spec?.task)
    .filter(isOnNodeDisk)
    .flatMap((mount) => stableName(mount, firstTask(service)) ?? []);
  return [...new Set(names)].filter((volume) => {
    const copies = tx.find('claim', { volume });
    return copies.length === 0 || copies.some(({ stamp }) => !stamp?.isRemote);
  });
}

function oneNodeMisfit(service: Service): DataProblem | undefined {
  const { spec } = service;
  const { maxReplicas = 0, preferences = [] } = spec?.task?.placement ?? {};
  if (isGlobal(service)) {
    return {
      message: 'a global service runs on every node',
      hint: 'Use a replicated service, or remote storage such as NFS.',
    };
  }
  if (preferences.length > 0) {
    return {
      message: 'a placement preference cannot spread them',
      hint: 'Remove the preference, or use remote storage such as NFS.',
    };
  }
  const replicas = peakReplicas(spec);
  const amount = replicas + peakCanaryReplicas(spec && withReplicas(spec, replicas));
  if (maxReplicas > 0 && amount > maxReplicas) {
    return {
      message: `it needs ${amount} tasks there${amount > replicas ? ' with a canary' : ''}, and max_replicas_per_node is ${maxReplicas}`,
      hint: `Remove or raise that limit (${settingName(remedySubject({ spec }), 'replicas-per-node')}).`,
    };
  }
  const port = spec?.endpoint?.ports.find(
    ({ publishMode, publishedPort }) => publishMode === PublishMode.HOST && publishedPort !== 0,
  );
  if (!port || replicas <= 1) return undefined;
  return {
    message: `only one of its ${replicas} replicas can publish port ${port.publishedPort} in host mode`,
    hint: 'Use a route or an ingress port.',
  };
}

function peakReplicas(spec: ServiceSpec | undefined): number {
  return spec?.autoscale?.max ?? replicasOf(spec) ?? 0;
}

/** A service without the label may share the volume, one task at a time, if it stays with the one copy. */
function* disagreement(name: string, declarer: Service, other: Service): Violations {
  const mounts = volumeMounts(other.spec?.task).filter(
    (mount) => stableName(mount, firstTask(other)) === name,
  );
  if (mounts.every((mount) => allowsManyWriters(other.spec?.task, mount))) return;
  const volume = serviceVolumes(other).find((one) => one.name === name);
  const subject = `service ${nameOf(declarer.spec)} mounts volume ${name} with ${SETTING}, but service ${nameOf(other.spec)}`;
  if (mounts.some(({ volumeOptions }) => volumeOptions?.labels[WRITERS_LABEL] === 'one')) {
    const hint = `Give both the same setting, or remove x-writers (the label ${WRITERS_LABEL}) from one.`;
    yield violation(invalid(`${subject} with "x-writers: one"`, hint));
  } else if (volume?.policy !== 'pin' || volume.isPerNode) {
    const hint = `Give its mount the label ${WRITERS_LABEL}=many too, or run it as one pinned replica.`;
    yield violation(invalid(`${subject} would use separate copies on other nodes`, hint));
  }
}

/** Only a user can tell which of the replicas' separate copies is the data, or merge them. */
function requireOneCopy(tx: ReadTx, service: Service, volume: string): void {
  const name = nameOf(service.spec);
  const owned = tx
    .find('claim', { volume })
    .filter((claim) => copyState(claim) === 'current')
    .filter(({ owners }) =>
      owners.some(
        (owner) => owner.service === name || useOf(tx, owner, volume)?.volume.hasManyWriters,
      ),
    );
  // Under the policy `any`, a task owns no copy.
  const running = tx
    .find('task', { serviceId: service.id })
    .filter((task) => isRunnable(task) && mayBeRunning(task))
    .filter((task) => volumeNames(tx, task).includes(volume));
  const nodeIds = new Set([...owned, ...running].map(({ nodeId }) => nodeId));
  if (nodeIds.size <= 1) return;
  const nodes = truncatedList(Array.from(nodeIds, (id) => nodeName(tx, id)).sort(), NODES_SHOWN);
  const { target } = volumeMounts(service.spec?.task).find(({ source }) => source === volume) ?? {};
  // Through archives, because a directory on the client would lose the files' owners.
  const [fetch, store] = stackOf('service', service)
    ? [`stack cp --index N ${name}:${target}/. - >N.tar`, `stack cp - ${name}:${target} <N.tar`]
    : [`--cluster cp CONTAINER:${target}/. - >N.tar`, `--cluster cp - CONTAINER:${target} <N.tar`];
  throw failedPrecondition(
    `volume ${volume} cannot have ${SETTING} yet: its tasks have separate copies, on ${nodes}`,
    `Fetch each replica's files with "swarmctl ${fetch}", scale ${name} to one replica, and add them with "swarmctl ${store}". Then give up each other copy with "swarmctl volume release NODE/${volume}". That removes no files.`,
  );
}
