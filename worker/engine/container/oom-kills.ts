import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { usesSystemd } from '../../runtime/oci/cgroups-path.ts';
import type { OciSpec } from '../../runtime/oci/types.ts';
import type { Runtime } from '../../runtime/runtime.ts';
import { oomKills } from '../../runtime/system/cgroup-stats.ts';
import { readOrEmpty } from '../../runtime/system/optional-files.ts';
import type { ContainerRecord } from '../record/record.ts';

/** In the container's run directory, which outlives the daemon but not the kernel log. */
const POSITION_FILE = 'kernel-log-position';

/** Call before each start. */
export async function markOomLog(runtime: Runtime, spec: OciSpec, runDir: string): Promise<void> {
  if (!usesSystemd(spec.linux.cgroupsPath)) return;
  await writeFile(join(runDir, POSITION_FILE), String(await runtime.oomLog.position()));
}

/** Whether the OOM killer ended a process of the container's last run. Call before its cleanup. */
export async function hadOomKill(
  runtime: Runtime,
  { id, state }: ContainerRecord,
  { cgroup, runDir }: { readonly cgroup: string; readonly runDir: string },
): Promise<boolean> {
  const count = await oomKills(cgroup, runtime.features.cgroupVersion);
  if (count !== undefined) return count > 0;
  if (!runtime.features.systemd) return false;
  // Earlier releases wrote no such file.
  const position = await readOrEmpty(join(runDir, POSITION_FILE));
  const since = position ? Number(position) : undefined;
  return runtime.oomLog.hasKilled({ id, pid: state.pid, since });
}
