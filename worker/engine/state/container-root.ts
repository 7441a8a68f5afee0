import { processRoot } from '../../runtime/rootfs.ts';
import { mountTable } from '../../runtime/system/mount-table.ts';
import { RemoteMounts } from '../../runtime/system/remote-mounts.ts';
import type { ContainerRecord } from '../record/record.ts';

/** A container's filesystem with its mounts, in the terms of `FsHelper`. */
export interface ContainerRoot {
  /** A host path, valid until `close`. */
  readonly root: string;
  /** Set if the container has a remote mount. A symlink can lead there from any path. */
  readonly remote: string | undefined;
  close(): Promise<void>;
}

/** The filesystem as the first process of a running container sees it. */
export async function runningRoot({ id, state }: ContainerRecord): Promise<ContainerRoot> {
  const root = await processRoot(state.pid, id);
  const remote = hasRemoteMount(state.pid) ? `container ${id}` : undefined;
  return { root: root.sharedPath, remote, close: async () => root.close() };
}

function hasRemoteMount(pid: number): boolean {
  try {
    return new RemoteMounts(mountTable(pid)).paths.length > 0;
  } catch {
    return true; // The process has just exited.
  }
}
