import { readlinkSync } from 'node:fs';
import { posix } from 'node:path';
import { type MountEntry, mountTable } from './mount-table.ts';

const SYMLINKS_MAX = 40;

/** Filesystems in memory or on a block device. An unknown type counts as remote, which is only slower. */
const LOCAL_TYPES = new Set(
  `bcachefs btrfs erofs exfat ext2 ext3 ext4 f2fs iso9660 jfs ntfs3 overlay squashfs ubifs vfat xfs zfs
  binfmt_misc bpf cgroup cgroup2 configfs debugfs devpts devtmpfs efivarfs fusectl hugetlbfs mqueue nsfs
  proc pstore ramfs rootfs securityfs selinuxfs sysfs tmpfs tracefs`.split(/\s+/),
);

/**
 * The mounts on which any system call can block forever, because a server answers it: NFS, CIFS,
 * FUSE, autofs and the like. The methods never touch such a mount.
 */
export class RemoteMounts {
  readonly paths: readonly string[];

  constructor(table: readonly MountEntry[] = mountTable()) {
    // The daemon cannot run without its root filesystem, whatever the type.
    const remote = table.filter(({ path, type }) => path !== '/' && !LOCAL_TYPES.has(type));
    this.paths = remote.map(({ path }) => path);
  }

  /** The remote mount that a lookup of the host path `path` would enter. */
  along(path: string): string | undefined {
    return this.#resolve(path).remote;
  }

  /** Like `along`, but also finds a remote mount below `path`. */
  alongOrBelow(path: string): string | undefined {
    const { remote, resolved } = this.#resolve(path);
    return remote ?? this.paths.find((one) => one.startsWith(posix.join(resolved, '/')));
  }

  /** Follows symlinks one component at a time, and stops in front of a remote mount. */
  #resolve(path: string): { resolved: string; remote?: string } {
    if (this.paths.length === 0) return { resolved: path };
    const pending = `${posix.isAbsolute(path) ? '' : process.cwd()}/${path}`.split('/').reverse();
    let resolved = '/';
    let symlinks = 0;
    for (let name = pending.pop(); name !== undefined; name = pending.pop()) {
      const next = posix.join(resolved, name || '.');
      if (this.paths.includes(next)) return { resolved: next, remote: next };
      const target = next === resolved ? undefined : symlinkTarget(next);
      if (target === undefined) resolved = next;
      else if (++symlinks > SYMLINKS_MAX) break;
      else {
        if (posix.isAbsolute(target)) resolved = '/';
        pending.push(...target.split('/').reverse());
      }
    }
    return { resolved };
  }
}

function symlinkTarget(path: string): string | undefined {
  try {
    return readlinkSync(path);
  } catch {
    return undefined; // Missing, or not a symlink.
  }
}
