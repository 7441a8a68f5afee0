import assert from 'node:assert/strict';
import type { BackupObject } from '../../../common/api/data/backups.ts';
import { BACKUP_RUN_LIMITS } from '../../../common/limits/backup-runs.ts';
import { VOLUME_MOVE_LIMITS } from '../../../common/limits/volume-move.ts';
import { Api } from '../../bench/support/api.ts';
import { type Lab, lines, run } from '../../e2e/lab.ts';
import type { Hosts } from '../storm/hosts.ts';
import { TARGET } from './project.ts';

export interface Figure {
  readonly name: string;
  readonly value: number;
  /** The growth in half a year that counts as noise. Without it, the figure only helps a diagnosis. */
  readonly tolerance?: number;
  /** Of a history that a year may not fill: it may grow up to this. */
  readonly limit?: number | undefined;
}

const MB = 1e6;
/** The finished records of a kind, and one under way. */
const RECORD_LIMITS: Readonly<Record<string, number>> = {
  backupRun: BACKUP_RUN_LIMITS.records.max + 1,
  move: VOLUME_MOVE_LIMITS.records.max + 1,
};

/** Shell commands that print a line for each resource of a host. The tolerances allow one more task. */
const COUNTS: readonly (readonly [name: string, command: string, tolerance: number])[] = [
  ['file descriptors', 'ls /proc/$(cat /run/swarm/swarmd.pid)/fd', 15],
  ['processes', 'ls -d /proc/[0-9]*', 5],
  ['mounts', 'grep -E " /(run|var/lib/swarm)/" /proc/1/mounts', 5],
  ['namespaces', 'ls /run/netns', 2],
  ['links', 'in_all ip -o link', 8],
  ['nftables rules', 'in_all nft -j list ruleset | grep -o \'{"rule":\'', 70],
  ['files in /run', 'find /run -xdev', 50],
];
const IN_ALL_NAMESPACES =
  'in_all() { "$@"; for n in /run/netns/*; do nsenter --net=$n "$@"; done; }';

export async function sampleFigures(hosts: Hosts, repository: string): Promise<Figure[]> {
  const { lab } = hosts;
  const ofHost = async (host: string): Promise<Figure[]> => {
    const figures = await Promise.all([memory, counts, disk].map((sample) => sample(lab, host)));
    return figures.flat().map((figure) => ({ ...figure, name: `${host}: ${figure.name}` }));
  };
  return [
    ...(await Promise.all(lab.hosts.map(ofHost))).flat(),
    ...(await raft(hosts)),
    ...(await backups(hosts, repository)),
  ];
}

/** The sum of the rows of `system df`, as a share of the state directory. */
export async function explainedShare(lab: Lab, host: string): Promise<number> {
  const rows = lines(await lab.swarmctl(host, 'system', 'df', '--format', 'json'));
  const bytes = rows.reduce((sum, row) => sum + Number(JSON.parse(row).DiskBytes ?? 0), 0);
  return bytes / MB / (await megabytesOf(lab.stateFile(host, '')));
}

/** The first sample of a metric, or NaN. */
export function gaugeOf(metrics: string, name: string): number {
  return Number(new RegExp(`^${name}\\b.* (.*)`, 'm').exec(metrics)?.[1]);
}

async function memory(lab: Lab, host: string): Promise<Figure[]> {
  const probe = new Api(lab.file(host, 'run/swarm/probe.sock'));
  const usage = await probe.call<NodeJS.MemoryUsage>('GET', '/memory').finally(() => probe.close());
  return [
    { name: 'RSS MB', value: usage.rss / MB, tolerance: 15 },
    { name: 'V8 pages MB', value: usage.heapTotal / MB },
    { name: 'live heap MB', value: usage.heapUsed / MB, tolerance: 3 },
    { name: 'buffers MB', value: usage.external / MB, tolerance: 3 },
  ];
}

async function counts(lab: Lab, host: string): Promise<Figure[]> {
  const script = [IN_ALL_NAMESPACES, ...COUNTS.map(([, command]) => `${command} | wc -l`)];
  const values = lines(await lab.exec(host, 'sh', '-c', script.join('\n'))).map(Number);
  return COUNTS.map(([name, , tolerance], i) => {
    assert.ok(values[i], `counted no ${name} on ${host}`);
    return { name, value: values[i], tolerance };
  });
}

async function disk(lab: Lab, host: string): Promise<Figure[]> {
  const dir = lab.stateFile(host, '');
  const [total, ...parts] = await du(dir, '--block-size=1', '--max-depth=1');
  // restic's cache gradually makes 256 directories for each kind of file.
  const [inodes] = await du(dir, '--inodes', '--exclude=restic', '--summarize');
  return [
    { name: 'inodes', value: inodes!.value, tolerance: 200 },
    { name: 'disk MB', value: total!.value / MB, tolerance: 15 },
    ...parts.map(({ name, value }) => ({ name: `disk MB in ${name}`, value: value / MB })),
  ];
}

async function raft(hosts: Hosts): Promise<Figure[]> {
  const { lab } = hosts;
  const metrics = await hosts.api(lab.manager).call<string>('GET', '/metrics');

  const objects = [...metrics.matchAll(/^swarm_store_objects\{kind="(.*)"\} (\d+)/gm)];
  const onDisk = await megabytesOf(lab.stateFile(lab.manager, 'swarm/raft'));
  return [
    { name: `${lab.manager}: metric lines`, value: lines(metrics).length, tolerance: 20 },
    { name: 'raft: disk MB', value: onDisk, tolerance: 4 },
    { name: 'raft: log MB', value: gaugeOf(metrics, 'swarm_raft_log_bytes') / MB, tolerance: 3 },
    { name: 'raft: last index', value: gaugeOf(metrics, 'swarm_raft_last_index') },
    ...objects.map(([, kind, count]) => ({
      name: `raft: objects of ${kind}`,
      value: Number(count),
      limit: RECORD_LIMITS[kind!],
      tolerance: 5,
    })),
  ];
}

/** Each restore leaves a kept backup, which only `backup rm` removes. So the size is not judged. */
async function backups(hosts: Hosts, repository: string): Promise<Figure[]> {
  const all = await hosts
    .api(hosts.lab.manager)
    .call<BackupObject[]>('GET', `/backups?target=${TARGET}`);
  const kept = all.filter(({ Kept }) => Kept).length;
  return [
    { name: 'repository: MB', value: await megabytesOf(repository) },
    { name: 'repository: kept backups', value: kept },
    { name: 'repository: other backups', value: all.length - kept, tolerance: 2 },
  ];
}

async function megabytesOf(dir: string): Promise<number> {
  const [total] = await du(dir, '--block-size=1', '--summarize');
  return total!.value / MB;
}

/** The total comes first. The exit code is ignored, since files vanish while `du` runs. */
async function du(dir: string, ...flags: string[]): Promise<Figure[]> {
  const { stdout } = await run('du', ['--one-file-system', ...flags, dir], '');
  return lines(stdout)
    .reverse()
    .map((line) => {
      const [value, path = ''] = line.split('\t');
      return { name: path.slice(dir.length), value: Number(value) };
    });
}
