import { existsSync } from 'node:fs';
import { readdir, rmdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../../common/async/clock.ts';
import { retry } from '../../../common/async/retry.ts';
import { errorCode, ignoreMissing } from '../../../common/base/system-errors.ts';
import { readOrEmpty } from './optional-files.ts';
import { kill } from './processes.ts';

export const CGROUP_ROOT = '/sys/fs/cgroup';
/** The file and value that thaw a cgroup, in v1 and in v2. */
const THAWED = { 'freezer.state': 'THAWED', 'cgroup.freeze': '0' };
const POLL_MS = 20;
/** After SIGKILL, only the kernel can delay the exit. */
const KILL_TIMEOUT_MS = 10_000;

/**
 * Kills a cgroup's processes until it and its descendants can be removed, in every hierarchy.
 * `path` starts with a slash. Throws EBUSY after 10 s. The root and systemd's slices are left alone:
 * they hold the host's own processes too.
 */
export async function killCgroup(clock: Clock, path: string): Promise<void> {
  if (/^\/*$|\.slice\/*$/.test(path)) return;
  for (const root of [CGROUP_ROOT, ...(await hierarchies())]) {
    const group = join(root, path);
    if (existsSync(group)) await endGroup(clock, group);
  }
}

/** Thaws a cgroup without runc. Does nothing if the cgroup does not exist. */
export async function thawCgroup(path: string): Promise<void> {
  for (const root of [CGROUP_ROOT, ...(await hierarchies())]) await thaw(join(root, path));
}

/** Returns false if `pid` is not in the cgroup or one of its descendants. */
export async function signalMember(path: string, pid: number, signal: number): Promise<boolean> {
  const groups = await readOrEmpty(`/proc/${pid}/cgroup`);
  if (!groups.includes(`:${path}\n`) && !groups.includes(`:${path}/`)) return false;
  return kill(pid, signal);
}

/** cgroup v1 has one hierarchy per controller. */
async function hierarchies(): Promise<string[]> {
  const entries = await readdir(CGROUP_ROOT, { withFileTypes: true });
  return entries.flatMap((entry) => (entry.isFile() ? [] : [join(CGROUP_ROOT, entry.name)]));
}

async function endGroup(clock: Clock, group: string): Promise<void> {
  const isRetryable = (error: unknown) => errorCode(error) === 'EBUSY';
  const policy = { delayMs: POLL_MS, timeoutMs: KILL_TIMEOUT_MS, isRetryable };
  await retry(clock, policy, () => removeGroup(group));
}

async function removeGroup(group: string): Promise<void> {
  for (const entry of await readdir(group, { withFileTypes: true }).catch(() => [])) {
    if (entry.isDirectory()) await removeGroup(join(group, entry.name));
  }
  const processes = await readOrEmpty(join(group, 'cgroup.procs'));
  for (const pid of processes.split('\n').map(Number)) if (pid > 0) kill(pid);
  // In cgroup v1, a frozen process dies only after it is thawed.
  await thaw(group);
  await rmdir(group).catch(ignoreMissing);
}

async function thaw(group: string): Promise<void> {
  for (const [file, word] of Object.entries(THAWED)) {
    await writeFile(join(group, file), word, { flag: 'r+' }).catch(() => {});
  }
}
