// What a machine keeps outside a cluster: volumes, standby copies and standalone containers.
import type { VolumeStatus } from '../../../../common/api/data/cluster-volumes.ts';
import type { Info } from '../../../../common/api/docker/objects.ts';
import { truncatedList } from '../../../../common/base/text.ts';
import { PROVISION_LIMITS } from '../../../../common/limits/provision.ts';
import { ignoreNotFound } from '../../../client/client.ts';
import { renderTable } from '../../../output/table.ts';
import { eventually } from '../node-steps.ts';
import { type Problem, warning } from '../plan/problem.ts';
import type { Machine } from '../remote/machine.ts';

const LIST = '[ ! -d "$1" ] || ls -A -- "$1"';
/** The daemon reads the directory when it starts. Containers survive the restart. */
const DELETE_STANDBY = `
systemctl stop swarmd.socket swarmd
rm -rf --one-file-system -- "$1"
status=$?
systemctl start swarmd && exit $status
`;

export interface LocalVolume {
  readonly Name: string;
  readonly Mountpoint: string;
  readonly Status?: Pick<VolumeStatus, 'State' | 'KeptCopyOf'>;
}

export interface Contents {
  readonly volumes: readonly LocalVolume[];
  /** Standalone ones, with the names of their volumes. */
  readonly containers: readonly { readonly name: string; readonly volumes: readonly string[] }[];
  /** Undefined without standby copies. */
  readonly standbyDirectory: string | undefined;
}

interface ContainerSummary {
  readonly Id: string;
  readonly Names: readonly string[];
  readonly Labels: Readonly<Record<string, string>> | null;
  readonly Mounts: readonly { readonly Name?: string }[] | null;
}

export async function readContents(machine: Machine): Promise<Contents> {
  const { DockerRootDir } = await machine.api<Info>('GET', '/info');
  const { Volumes } = await machine.api<{ Volumes: LocalVolume[] | null }>('GET', '/volumes');
  const all = await machine.api<ContainerSummary[]>('GET', '/containers/json?all=1');
  const containers = all
    .filter(({ Labels }) => !Labels?.['com.docker.swarm.task.id'])
    .map(({ Id, Names, Mounts }) => ({
      name: Names[0]?.slice(1) ?? Id,
      volumes: (Mounts ?? []).flatMap(({ Name }) => Name || []),
    }));
  const directory = `${DockerRootDir}/volumes/.standby`;
  const hasStandby = (await machine.run(LIST, { args: [directory] })).trim() !== '';
  return {
    volumes: Volumes ?? [],
    containers,
    standbyDirectory: hasStandby ? directory : undefined,
  };
}

/** The standalone container that mounts the volume, which therefore is never deleted. */
export function containerUsing({ containers }: Contents, volume: string): string | undefined {
  return containers.find(({ volumes }) => volumes.includes(volume))?.name;
}

/** For a machine that has left its cluster. Returns what it keeps. */
export async function settleVolumes(machine: Machine, deletes: boolean): Promise<Contents> {
  const contents = await eventually(() => readContents(machine));
  if (!deletes) return contents;
  for (const { Name } of contents.volumes) {
    if (containerUsing(contents, Name)) continue;
    await eventually(() => machine.api('DELETE', `/volumes/${Name}`).catch(ignoreNotFound));
  }
  if (contents.standbyDirectory) {
    const timeoutMs = PROVISION_LIMITS.install.max * 1000;
    await machine.run(DELETE_STANDBY, { args: [contents.standbyDirectory], timeoutMs });
  }
  return eventually(() => readContents(machine));
}

/** Tells the live copy of a volume from the others. Empty for an anonymous volume. */
export function copyRole(status: LocalVolume['Status']): string {
  if (status?.KeptCopyOf) return `replaced copy of ${status.KeptCopyOf}`;
  return status?.State === 'current' ? 'live' : (status?.State ?? '');
}

/** Where the kept volumes are, by machine. Empty if there is none. */
export function keptText(machines: ReadonlyMap<string, Contents>): string {
  const rows = [...machines].flatMap(([name, { volumes, standbyDirectory }]) => [
    ...volumes.map(({ Name, Mountpoint, Status }) => [name, Name, copyRole(Status), Mountpoint]),
    ...(standbyDirectory ? [[name, '(standby copies)', '', standbyDirectory]] : []),
  ]);
  if (rows.length === 0) return '';
  const table = renderTable(['MACHINE', 'KEPT VOLUME', 'STATE', 'PATH'], rows);
  return `\n${table}\n\nTo delete one, run \`swarmctl volume rm NAME\` on its machine.`;
}

/** For a machine that is about to enter a cluster with the volumes of an earlier one. */
export function keptVolumeWarnings(machine: string, volumes: readonly LocalVolume[]): Problem[] {
  const names = (state: VolumeStatus['State']) =>
    truncatedList(
      volumes.filter(({ Status }) => Status?.State === state).map(({ Name }) => Name),
      20,
    );
  const [current, stale] = [names('current'), names('stale')];
  const remove = 'To delete one, run `swarmctl volume rm NAME` there.';
  const use = `A service that mounts such a name gets this data, unless the cluster has a newer copy. If the cluster has other data of that name, \`swarmctl why\` asks you to choose. ${remove}`;
  return [
    ...(current ? [warning(machine, `has volumes from before: ${current}`, use)] : []),
    ...(stale
      ? [warning(machine, `has stale copies, which nothing mounts: ${stale}`, remove)]
      : []),
  ];
}
