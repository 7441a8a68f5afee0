import type { StatePlan, UnmetConstraint } from '../../../common/docker/api-recovery.ts';
import { shellWord } from '../../../common/text.ts';
import type { Node } from '../../../proto/gen/swarm/objects.ts';
import { NodeRole } from '../../../proto/gen/swarm/types.ts';
import { splitConstraint } from '../../model/constraint.ts';
import { nodeName } from '../../model/node-name.ts';
import { routeConfigOf } from '../../model/routes/config.ts';
import { satisfies } from '../../model/satisfies.ts';
import { nameOf } from '../../model/specs.ts';
import { usesOf } from '../../model/volumes/claims.ts';
import {
  firstTask,
  isOnNodeDisk,
  serviceVolumes,
  stableName,
  volumeMounts,
} from '../../model/volumes/local-volumes.ts';
import type { ReadTx } from '../../store/types.ts';
import { type Fork, isRollingOut } from './fork-state.ts';

const COUNTED = ['stack', 'service', 'secret', 'config', 'user', 'certificate'] as const;

/** What a recovery will do with the state `tx`. */
export function planRecovery(
  tx: ReadTx,
  { node, volumes, listings }: Pick<Fork, 'node' | 'volumes' | 'listings'>,
): StatePlan {
  const rollouts = [...tx.all('stack')].filter(isRollingOut).map(({ spec }) => nameOf(spec));
  const unreadable = listings.filter(({ error }) => error);
  return {
    Objects: Object.fromEntries(COUNTED.map((kind) => [kind, tx.count(kind)])),
    Nodes: Array.from(tx.all('node'), ({ id, role, spec }) => ({
      Hostname: nodeName(tx, id),
      Role: role === NodeRole.MANAGER ? 'manager' : 'worker',
      Labels: spec?.annotations?.labels ?? {},
    })),
    Volumes: volumes.groups.flat().map(({ volume, target, id, takenAtMs, bytes }) => ({
      Name: volume,
      Target: target,
      BackupID: id,
      TakenAt: new Date(takenAtMs).toISOString(),
      Bytes: bytes,
    })),
    LostVolumes: volumes.lost.flatMap(({ claim, reason }) => {
      const users = new Set(usesOf(tx, claim).map(({ owner }) => owner.service));
      if (users.size === 0 && claim.stamp?.isRemote) return [];
      return [{ Name: claim.id, Reason: reason, Services: [...users] }];
    }),
    Constraints: unmetConstraints(tx, node),
    Warnings: [
      ...unreadable.map(({ target, error }) => `target ${target} cannot be read: ${error}`),
      ...rollouts.map((name) => `stack ${name} was being deployed: deploy it again`),
      ...untrackedVolumes(tx),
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
    ...services.flatMap(({ spec }) =>
      unmet(
        `service ${nameOf(spec)}`,
        spec?.task?.placement?.constraints ?? [],
        (one) =>
          `run "swarmctl service update -d --constraint-rm ${shellWord(one)} ${nameOf(spec)}"`,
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

/** Those of global services, and those under the policy `any`: no slot owns them. */
function untrackedVolumes(tx: ReadTx): string[] {
  return [...tx.all('service')].flatMap((service) => {
    const tracked = serviceVolumes(service).map(({ name }) => name);
    return volumeMounts(service.spec?.task)
      .filter((mount) => mount.source && isOnNodeDisk(mount))
      .filter((mount) => !tracked.includes(stableName(mount, firstTask(service)) ?? ''))
      .map(
        ({ source }) =>
          `service ${nameOf(service.spec)} gets an empty volume ${source}, as on any new node`,
      );
  });
}
