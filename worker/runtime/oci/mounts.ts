import type { OciMount } from './types.ts';

const DEFAULT_SHM_BYTES = 64 * 1024 * 1024;

/** What every container has below /proc, /sys and /dev. */
export function systemMounts(init: { privileged: boolean; writableCgroups: boolean }): OciMount[] {
  const access = (writable: boolean) => (writable ? 'rw' : 'ro');
  const nothing = ['nosuid', 'noexec', 'nodev'];
  const mount = (destination: string, type: string, source: string, options: string[]) => ({
    destination,
    type,
    source,
    options,
  });
  return [
    mount('/proc', 'proc', 'proc', nothing),
    mount('/dev', 'tmpfs', 'tmpfs', ['nosuid', 'strictatime', 'mode=755', 'size=65536k']),
    mount('/dev/pts', 'devpts', 'devpts', [
      'nosuid',
      'noexec',
      'newinstance',
      'ptmxmode=0666',
      'mode=0620',
      'gid=5',
    ]),
    mount('/sys', 'sysfs', 'sysfs', [...nothing, access(init.privileged)]),
    mount('/sys/fs/cgroup', 'cgroup', 'cgroup', [...nothing, access(init.writableCgroups)]),
    // A message queue file system shows the queues of whatever IPC namespace it is mounted in.
    mount('/dev/mqueue', 'mqueue', 'mqueue', nothing),
  ];
}

/** What `source` on the host has, or memory of the container's own where that is ''. */
export function shmMount(source: string, bytes: number): OciMount {
  if (source) return bindMount(source, '/dev/shm', {});
  const options = ['nosuid', 'noexec', 'nodev', ...shmOptions(bytes)];
  return { destination: '/dev/shm', type: 'tmpfs', source: 'shm', options };
}

/** How a tmpfs for /dev/shm is mounted; 0 bytes are the usual ones. */
export function shmOptions(bytes: number): string[] {
  return ['mode=1777', `size=${bytes > 0 ? bytes : DEFAULT_SHM_BYTES}`];
}

/**
 * A bind mount keeps the restrictions of its source (ro, nosuid, nodev, noexec) unless runc remounts
 * it, which any flag option causes: since runc 1.2 even `rw`. So a writable mount has no flag, and a
 * read-only one repeats the source's `restrictions`.
 */
export function bindMount(
  source: string,
  destination: string,
  init: { readOnly?: boolean; propagation?: string; recursive?: boolean; restrictions?: string[] },
): OciMount {
  return {
    destination,
    type: 'bind',
    source,
    options: [
      init.recursive === false ? 'bind' : 'rbind',
      ...(init.readOnly ? new Set(['ro', ...(init.restrictions ?? [])]) : []),
      init.propagation || 'rprivate',
    ],
  };
}

/** `options` as mount(8) takes them, in one word: size=64m,mode=1770. */
export function tmpfsMount(destination: string, options: string): OciMount {
  // runc would pass `defaults` on to the kernel, which refuses it.
  const words = options.split(',').filter((word) => word !== '' && word !== 'defaults');
  return {
    destination,
    type: 'tmpfs',
    source: 'tmpfs',
    options: ['nosuid', 'nodev', 'noexec', ...words],
  };
}

/**
 * The system's mounts without those that the user replaces, then the user's, parents before their
 * children. Among equal destinations the later one wins.
 */
export function orderMounts(system: readonly OciMount[], user: readonly OciMount[]): OciMount[] {
  const byDestination = new Map(user.map((mount) => [mount.destination, mount]));
  const depth = ({ destination }: OciMount) => destination.split('/').filter(Boolean).length;
  return [
    ...system.filter(({ destination }) => !byDestination.has(destination)),
    ...[...byDestination.values()].sort((a, b) => depth(a) - depth(b)),
  ];
}
