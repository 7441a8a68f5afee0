import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, request } from 'node:http';
import { join } from 'node:path';
import { duplexPair } from 'node:stream';
import type { TestContext } from 'node:test';
import { pino } from 'pino';
import { type Clock, systemClock } from '../../../../../../common/async/clock.ts';
import { systemRandom } from '../../../../../../common/base/random.ts';
import { ignoringErrors } from '../../../../../../common/base/system-errors.ts';
import type { RestoreJob } from '../../../../../../common/data/backups/jobs.ts';
import type { JobOptions, SnapshotVolume } from '../../../../../../common/data/backups/snapshot.ts';
import type {
  BackupTags,
  StoredBackup,
} from '../../../../../../common/data/backups/stored-backup.ts';
import { BackupTargetSpec } from '../../../../../../proto/gen/swarm/backups.ts';
import { ResticExecutor } from '../../../../../../swarmd/node-rpc/data/backup-executor.ts';
import { serveBackup } from '../../../../../../swarmd/node-rpc/server/backup.ts';
import { deleteVolume, recreateMissing } from '../../../../../../worker/engine/data/install.ts';
import {
  BackupJobs,
  type BackupJobsComponents,
} from '../../../../../../worker/engine/data/restic/jobs.ts';
import { Restic } from '../../../../../../worker/engine/data/restic/restic.ts';
import { Staging } from '../../../../../../worker/engine/data/transfer/staging.ts';
import { summarize } from '../../../../../../worker/engine/data/transfer/tree-summary.ts';
import { Reclaimer } from '../../../../../../worker/engine/disk/reclaimer.ts';
import { Volumes, type VolumesComponents } from '../../../../../../worker/engine/volume/volumes.ts';
import type { BackupServer } from '../../../../../support/backup-servers.ts';
import { onEnd, tempDir } from '../../../../../support/cleanup.ts';
import { PINNED } from '../../../../../support/tools.ts';

export const PASSWORD = 'canary-password "$x\' é';
export const { signal } = new AbortController();
export const OPTIONS: JobOptions = { signal, onProgress: () => {} };
export const SEARCH_PATH = `${PINNED}:${process.env['PATH']}`;

export type Place = Pick<BackupServer, 'address' | 'repositoryDir'> & Partial<BackupServer>;
export type Rig = Awaited<ReturnType<typeof rig>>;

export function targetAt({ address, credentials }: Partial<Place>): BackupTargetSpec {
  return BackupTargetSpec.fromPartial({ address, credentials, password: PASSWORD });
}

export function newTags(): BackupTags {
  return { clusterId: 'c', snapshotId: randomUUID(), volume: '', stack: '', group: [] };
}

export function restoreJob(backups: readonly Pick<StoredBackup, 'id' | 'volume'>[]): RestoreJob {
  const volumes = backups.map(({ id, volume }) => ({
    name: volume,
    backupId: id,
    stack: 'shop',
    keptAs: `${volume}-old`,
  }));
  return { id: randomUUID(), epoch: 1, nodeId: 'n1', volumes };
}

export async function smallDisk(t: TestContext, size: string): Promise<string> {
  const dir = await tempDir(t);
  execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${size}`, 'tmpfs', dir]);
  onEnd(t, () => execFileSync('umount', ['--lazy', dir]));
  return dir;
}

/** The processes below `parent`, with their command lines. */
export function descendants(parent = process.pid): { pid: number; command: string }[] {
  const rows = execFileSync('ps', ['-ewwo', 'pid=,ppid=,args='], { encoding: 'utf8' })
    .split('\n')
    .map((row) => row.trim().split(/ +/));
  const below = (ppid: string): string[][] =>
    rows.filter((row) => row[1] === ppid).flatMap((row) => [row, ...below(row[0] ?? '')]);
  return below(`${parent}`).map(([pid, , ...args]) => ({
    pid: Number(pid),
    command: args.join(' '),
  }));
}

export const locksIn = (repositoryDir: string): string[] =>
  (ignoringErrors(['ENOENT'], () => readdirSync(join(repositoryDir, 'locks'))) ?? []).filter(
    (name) => /^\w{64}$/.test(name),
  );

/** An executor and one node without containers, over in-process HTTP. */
export async function rig(t: TestContext, init: { dir?: string; clock?: Clock } = {}) {
  const { dir = await tempDir(t), clock = systemClock } = init;
  const nothing = async () => {};
  const components = {
    logger: pino({ level: 'silent' }),
    random: systemRandom,
    clock,
    database: { putVolume: nothing, deleteVolume: nothing, volumes: async () => [] },
    events: { emit: nothing },
    reserve: { freeSpace: nothing },
    deleteVolume,
    recreateMissing,
    users: () => [],
  };
  const volumes = new Volumes(components as unknown as VolumesComponents, {
    dir: join(dir, 'volumes'),
  });
  const staging = new Staging(
    { ...components, reclaimer: new Reclaimer(components, { dir }) },
    { dir: join(dir, 'volumes/.staging') },
  );
  const restic = new Restic(components, { dir: join(dir, 'restic'), searchPath: SEARCH_PATH });
  await Promise.all([volumes.load(), staging.start()]);
  onEnd(t, () => Promise.all([restic.stop(), staging.stop()]));
  const jobs = new BackupJobs({ restic, snapshots: inPlace(volumes), staging, volumes });
  /** All that the node has received. */
  const received: string[] = [];
  const createConnection = () => {
    const [ours, theirs] = duplexPair();
    ours.once('close', () => theirs.destroy());
    theirs.once('close', () => ours.destroy());
    createServer((...call) => serveBackup({ jobs, flushVolumes: nothing }, ...call)).emit(
      'connection',
      theirs,
    );
    theirs.on('data', (chunk) => received.push(`${chunk}`));
    return ours;
  };
  const headers = { connection: 'keep-alive' };
  const executor = new ResticExecutor({
    clock,
    restic: () => restic,
    engines: () => ({
      request: (_, options) => request({ ...options, headers, createConnection }),
    }),
    nodeName: (id) => id,
  });
  const dataOf = (name: string) => volumes.inspect(name).mountpoint;
  return {
    ...{ dataOf, dir, executor, received, restic, staging, volumes },
    read: (name: string) => readFileSync(join(dataOf(name), 'file'), 'utf8'),
    async write(name: string, content: string | Buffer): Promise<void> {
      writeFileSync(join((await volumes.create({ name })).mountpoint, 'file'), content);
    },
    backUp(target: BackupTargetSpec, names: readonly string[], options = OPTIONS, clusterId = 'c') {
      const id = randomUUID();
      const sources = names.map((name) => ({ name, dataId: '', generation: 0 }));
      const snapshot = { id, volumes: sources, maxPauseMs: 0, hooks: [] };
      const stacks = Object.fromEntries(names.map((name) => [name, 'shop']));
      const job = {
        id,
        epoch: 1,
        nodeId: 'n1',
        node: `${clusterId}-1`,
        clusterId,
        takenAtMs: Date.now(),
      };
      return executor.backUp(target, { ...job, snapshot, stacks }, options);
    },
  };
}

/** Without writers, a volume is its own snapshot. */
function inPlace(volumes: Volumes): BackupJobsComponents['snapshots'] {
  return {
    async use({ id, volumes: sources }, _purpose, options, action) {
      const described: SnapshotVolume[] = [];
      for (const { name } of sources) {
        const { labels, mountpoint } = volumes.inspect(name);
        const size = summarize(mountpoint);
        const stamp = await volumes.stamps.countSnapshot(name, size, Date.now());
        if (stamp) described.push({ name, labels, stamp, ...size });
      }
      const dirOf = (name: string) => volumes.directoryOf(name);
      return action({ id, pausedMs: 0, volumes: described }, dirOf, options.signal);
    },
  };
}
