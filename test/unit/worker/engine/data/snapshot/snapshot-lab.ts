import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type {
  SnapshotRequest,
  SnapshotResult,
} from '../../../../../../common/data/backups/snapshot.ts';
import type { SnapshotPurpose } from '../../../../../../worker/engine/data/snapshot/store.ts';
import { dataPath } from '../../../../../../worker/engine/data/transfer/staged-index.ts';
import type { ContainerCreateBody, Engine } from '../../../../../../worker/engine/index.ts';
import {
  type Freezer,
  freezerOf,
  freezerState,
} from '../../../../../../worker/runtime/system/freezer.ts';
import { readOrEmptySync } from '../../../../../../worker/runtime/system/optional-files.ts';
import { DEADLINE_MS } from '../../../../../support/eventually.ts';
import { kernelLacks } from '../../../../../support/skips.ts';
import { demultiplexed, type Lab, skipReason } from '../../harness.ts';

export type Filesystem = 'ext4' | 'xfs' | 'btrfs';

export interface Take extends Partial<Pick<SnapshotRequest, 'hooks' | 'maxPauseMs'>> {
  readonly purpose?: SnapshotPurpose;
  readonly signal?: AbortSignal;
  /** Called after each pass. After the final one, the writers are still frozen. */
  readonly onProgress?: () => void;
  readonly action?: (dataOf: (volume: string) => string, signal: AbortSignal) => unknown;
}

export function take(
  engine: Engine,
  names: readonly string[],
  options: Take = {},
): Promise<SnapshotResult> {
  const { hooks = [], maxPauseMs = DEADLINE_MS, purpose = 'standby' } = options;
  const { onProgress = () => {}, signal = new AbortController().signal } = options;
  const volumes = names.map((name) => {
    const { generation = 0, id = '' } = engine.volumes.stamps.get(name) ?? {};
    return { name, dataId: id, generation };
  });
  const request = { id: 'snapshot', volumes, maxPauseMs, hooks };
  return engine.snapshots.use(
    request,
    purpose,
    { onProgress, signal },
    async (result, dirOf, stop) => {
      await options.action?.((volume) => dataPath(dirOf(volume)), stop);
      return result;
    },
  );
}

/** Starts a task of the service `name`, with the same name. */
export async function runTask(
  engine: Engine,
  name: string,
  binds: string[],
  body: Partial<ContainerCreateBody> = {},
): Promise<void> {
  const config = {
    Image: 'busybox',
    Cmd: ['sleep', '3600'],
    Labels: { 'com.docker.swarm.service.name': name },
    HostConfig: { Binds: binds },
    ...body,
  };
  await engine.create(config, { name, task: { taskId: name, endpoints: [], files: [] } });
  await engine.startContainer(name);
}

/** Rejects unless the script succeeds. */
export async function shell(engine: Engine, container: string, script: string): Promise<string> {
  const config = { Cmd: ['sh', '-ec', script], AttachStdout: true, AttachStderr: true };
  const id = await engine.execCreate(container, config);
  const { stderr, stdout } = await demultiplexed((await engine.execStart(id, { detach: false }))!);
  if (engine.execInspect(id).ExitCode !== 0) throw new Error(`${script}\n${stdout}${stderr}`);
  return stdout.trim();
}

export async function removeAll(engine: Engine): Promise<void> {
  for (const { id } of engine.list()) await engine.remove(id, { force: true, volumes: true });
  for (const { name } of engine.volumes.list()) await engine.volumes.remove(name, true);
  await engine.snapshots.discard();
}

export function freezerOfContainer(engine: Engine, name: string): Freezer {
  const { cgroupVersion } = engine.runtime.features;
  const groups = readFileSync(`/proc/${engine.get(name).state.pid}/cgroup`, 'utf8');
  const [, path = ''] = (cgroupVersion === 1 ? /:freezer:(.*)/ : /^0::(.*)/m).exec(groups) ?? [];
  return freezerOf(path, cgroupVersion);
}

export function isFrozen(engine: Engine, name: string): boolean {
  return freezerState(freezerOfContainer(engine, name)) === 'frozen';
}

/** Signals the watchdogs among this process's own children. */
export function signalWatchdog(signal: NodeJS.Signals): void {
  for (const pid of readdirSync('/proc').filter(Number)) {
    const [, parent] =
      / \(swarm-watchdog\) . (\d+)/.exec(readOrEmptySync(`/proc/${pid}/stat`)) ?? [];
    if (Number(parent) === process.pid) process.kill(Number(pid), signal);
  }
}

export const volumesDir = (lab: Lab): string => join(lab.dir, 'state/volumes');

export function storedSnapshots(lab: Lab): string[] {
  const dir = join(volumesDir(lab), '.snapshots');
  return existsSync(dir) ? readdirSync(dir) : [];
}

export function cannotMount(type: Filesystem): string | false {
  const hasType = readFileSync('/proc/filesystems', 'utf8').includes(`\t${type}\n`);
  const isSupported = hasType && existsSync('/dev/loop-control');
  return skipReason || (!isSupported && kernelLacks(`${type} on loop devices`));
}

/** Runs `action` with the lab's volumes on a new filesystem. */
export async function onFilesystem<T>(
  lab: Lab,
  { flags = [], mib, type }: { type: Filesystem; mib: number; flags?: string[] },
  action: () => Promise<T>,
): Promise<T> {
  const image = join(lab.dir, 'disk.img');
  execFileSync('truncate', ['-s', `${mib}M`, image]);
  execFileSync(`/sbin/mkfs.${type}`, ['-q', ...flags, image]);
  execFileSync('mount', ['-o', 'loop', image, volumesDir(lab)]);
  try {
    return await action();
  } finally {
    await removeAll(lab.engine).finally(() => execFileSync('umount', ['-l', volumesDir(lab)]));
    rmSync(image);
  }
}
