import { join } from 'node:path';
import type { CdiRegistry } from '../../../runtime/oci/cdi/registry.ts';
import { RUNC } from '../../../runtime/oci/runtimes.ts';
import { resolveUser } from '../../../runtime/oci/user.ts';
import { accountFiles, openRootfs, readOnlyMounts } from '../../../runtime/rootfs.ts';
import type { Runtime } from '../../../runtime/runtime.ts';
import type { FsHelper } from '../../files/helper/fs-helper.ts';
import { type ContainerRecord, mountTargetsOf, volumesOf } from '../../record/record.ts';
import { HeldSources } from '../../volume/held-sources.ts';
import { withImagesMounted } from '../../volume/image-mounts.ts';
import type { Volumes } from '../../volume/volumes.ts';
import { devicesOf } from '../spec/devices.ts';
import { findInit } from '../spec/spec-input.ts';
import { mountFailed } from '../start-reason.ts';
import { checkCommand, commandLookup } from './command.ts';

export interface StartCheckComponents {
  readonly runtime: Runtime;
  readonly cdi: CdiRegistry;
  readonly volumes: Volumes;
  readonly fsHelper: FsHelper;
}

interface StartCheckInit {
  /** The container's directory. */
  readonly dir: string;
  readonly signal: AbortSignal;
}

/** Throws what a start would, where that shows without taking a port or writing to a volume. */
export async function checkStart(
  parts: StartCheckComponents,
  record: ContainerRecord,
  init: StartCheckInit,
): Promise<void> {
  const { config, hostConfig } = record;
  const cdiEdits = await parts.cdi.editsFor(hostConfig);
  await devicesOf(hostConfig);
  if (hostConfig.Init) await findInit();
  await checkMounts(parts, record, init).catch(mountFailed);
  const rootfs = await parts.runtime.snapshots.mounts(record.id);
  const root = openRootfs(readOnlyMounts(rootfs), join(init.dir, 'check'));
  try {
    resolveUser(config.User ?? '', hostConfig.GroupAdd ?? [], await accountFiles(root));
    const lookup = commandLookup(config, mountTargetsOf(record));
    // CDI hooks and other runtimes can add programs, such as nvidia-smi.
    if (!lookup || cdiEdits.length > 0 || (hostConfig.Runtime || RUNC) !== RUNC) return;
    checkCommand(root, lookup);
  } finally {
    root.close();
  }
}

async function checkMounts(
  parts: StartCheckComponents,
  record: ContainerRecord,
  { dir, signal }: StartCheckInit,
): Promise<void> {
  const { id, mounts, seeds } = record;
  const sources = new HeldSources(parts, { dir });
  try {
    await parts.volumes.acquire(volumesOf(record), id, signal);
    // Seeding, which waits for the start, may create a subpath.
    if (!seeds) await withImagesMounted(parts.runtime, mounts, () => sources.hold(mounts, signal));
  } finally {
    sources.release();
    await parts.volumes.release(volumesOf(record), id);
  }
}
