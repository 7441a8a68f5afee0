import type {
  LostVolume,
  RegistryImages,
  StatePlan,
  UnmetConstraint,
} from '../../../common/api/data/recovery.ts';
import { groupBy } from '../../../common/base/group-by.ts';
import { shellWord } from '../../../common/base/text.ts';
import { splitDomain, splitReference } from '../../../common/docker/images/reference.ts';
import { uploadOwner } from '../../../common/docker/images/uploaded-images.ts';
import { wording } from '../../../common/remedies/advise.ts';
import { containersIn } from '../../../common/workloads/tasks/containers.ts';
import type { Node, UnrestoredVolume } from '../../../proto/gen/swarm/objects.ts';
import { NodeRole } from '../../../proto/gen/swarm/types.ts';
import { splitConstraint } from '../../model/nodes/constraint.ts';
import { nodeName } from '../../model/nodes/node-name.ts';
import { satisfies } from '../../model/nodes/satisfies.ts';
import { routeConfigOf } from '../../model/routes/config.ts';
import { replaceConstraint } from '../../model/specs/remedy-subject.ts';
import { shortImage } from '../../model/specs/spec-changes.ts';
import { nameOf } from '../../model/specs/specs.ts';
import type { ReadTx } from '../../store/types.ts';
import type { Restore } from './choose-backups.ts';
import { type Fork, isRollingOut } from './fork-state.ts';
import { unrestoredVolumes } from './unrestored.ts';
import type { UsedImage } from './used-images.ts';

const COUNTED = ['stack', 'service', 'secret', 'config', 'user'] as const;

/** What a recovery will do with the state `tx`. `images` are those that its backup lacks. */
export function planRecovery(
  tx: ReadTx,
  { node, volumes, listings }: Pick<Fork, 'node' | 'volumes' | 'listings'>,
  images: readonly UsedImage[],
): StatePlan {
  const unrestored = unrestoredVolumes(tx, volumes);
  const rollouts = [...tx.all('stack')].filter(isRollingOut).map(({ spec }) => nameOf(spec));
  const unreadable = listings.filter(({ error }) => error);
  return {
    Objects: {
      ...Object.fromEntries(COUNTED.map((kind) => [kind, tx.count(kind)])),
      certificate: [...tx.all('certificate')].filter(({ issued }) => issued).length,
    },
    Nodes: Array.from(tx.all('node'), ({ id, role, spec }) => ({
      Hostname: nodeName(tx, id),
      Role: role === NodeRole.MANAGER ? 'manager' : 'worker',
      Labels: spec?.annotations?.labels ?? {},
    })),
    Volumes: volumes.groups.flat().map((one) => ({
      Name: one.volume,
      Node: one.copyOf,
      Target: one.target,
      BackupID: one.id,
      TakenAt: new Date(one.takenAtMs).toISOString(),
      Bytes: one.bytes,
      Notes: [...one.notes, ...newerSecrets(tx, one)],
    })),
    LostVolumes: unrestored.filter(({ claimId }) => claimId).map(asLost),
    EmptyVolumes: unrestored.filter(({ claimId }) => !claimId).map(asLost),
    Registries: registryImages(images),
    Constraints: unmetConstraints(tx, node),
    Warnings: [
      ...unreadable.map(({ target, error }) => `target ${target} cannot be read: ${error}`),
      ...rollouts.map((name) => `stack ${name} was being deployed: deploy it again`),
    ],
  };
}

function unmetConstraints(tx: ReadTx, node: Node): UnmetConstraint[] {
  const unmet = (Subject: string, all: readonly string[], change: (one: string) => string) =>
    all
      .filter((one) => !satisfies(node, [one]))
      .map((one) => ({ Subject, Constraint: one, Remedy: remedyOf(one, change(one)) }));
  const services = [...tx.all('service')].filter(({ stackStamp }) => !stackStamp?.preStartOf);
  return [
    ...services.flatMap((service) =>
      unmet(
        `service ${nameOf(service.spec)}`,
        service.spec?.task?.placement?.constraints ?? [],
        (one) => wording({ ...replaceConstraint(service, one), detaches: true }),
      ),
    ),
    ...unmet(
      'routes',
      routeConfigOf(tx).spec?.constraints ?? [],
      () => 'change it with "swarmctl route config"',
    ),
  ];
}

function remedyOf(constraint: string, change: string): string {
  const parts = splitConstraint(constraint, '==');
  const [key, value] = [parts?.key.trim() ?? '', parts?.value.trim() ?? ''];
  const label = /^node\.labels\.(.+)$/i.exec(key)?.[1];
  if (label) return `run "swarmctl node update --label-add ${shellWord(`${label}=${value}`)} NODE"`;
  if (key.toLowerCase() === 'node.id') return `all nodes get new IDs, so ${change}`;
  if (/^\s*node\.role\b/i.test(constraint)) return 'join a worker';
  return `join a node that satisfies it, or ${change}`;
}

function asLost({ claimId, volume, reason, services }: UnrestoredVolume): LostVolume {
  return { Name: claimId || volume, Reason: reason, Services: services };
}

/** A password that was rotated after the volume's backup is new in the secret, and old in the database. */
function newerSecrets(tx: ReadTx, { copy, takenAtMs }: Restore): string[] {
  const references = (copy?.services ?? [])
    .flatMap((name) => tx.find('service', { name }))
    .flatMap(({ spec }) => containersIn(spec?.task))
    .flatMap(({ secrets }) => secrets);
  const newer = references
    .flatMap(({ secretId }) => tx.get('secret', secretId) ?? [])
    .filter(({ meta }) => (meta?.createdAt?.getTime() ?? 0) > takenAtMs);
  return [...new Set(newer)].map(
    ({ spec }) =>
      `secret ${nameOf(spec)} is newer than the backup, whose data may expect the former one`,
  );
}

function registryImages(images: readonly UsedImage[]): RegistryImages[] {
  const pulled = images
    .filter(({ isCurrent, isLocalOnly }) => isCurrent && !isLocalOnly)
    .map(({ reference }) => reference)
    .filter((one) => uploadOwner(one) === undefined);
  const registryOf = (reference: string) => splitDomain(splitReference(reference).name).domain;
  return [...groupBy(pulled.sort(), registryOf)].map(([Registry, images]) => ({
    Registry,
    Images: images.map(shortImage),
  }));
}
