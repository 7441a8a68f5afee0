import { readdir, stat } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { SwarmError } from '../../../../common/base/errors.ts';
import type { OciDevice } from '../../../runtime/oci/types.ts';
import { RemoteMounts } from '../../../runtime/system/remote-mounts.ts';
import type { HostConfig } from '../../types.ts';

/** Entries of /dev that each container has its own instance of. */
const OWN = ['pts', 'shm', 'fd', 'mqueue', 'console', 'ptmx', '.udev', 'hugepages'];

interface GrantedDevice {
  readonly device: OciDevice;
  readonly access: string;
}

/**
 * The host devices for a container: all if it is privileged, else the listed ones. A directory such
 * as /dev/dri is expanded recursively. Throws SWM_INVALID_ARGUMENT for a path that is not a device.
 */
export async function devicesOf({ Devices, Privileged }: HostConfig): Promise<GrantedDevice[]> {
  if (Privileged) {
    const own = OWN.map((name) => join('/dev', name));
    return (await devicesBelow('/dev', own)).map((device) => ({ device, access: 'rwm' }));
  }
  const asked = (Devices ?? []).map(async (one) => {
    const { CgroupPermissions, PathInContainer, PathOnHost } = one;
    const found = await devicesAt(PathOnHost, PathInContainer || PathOnHost);
    if (found.length > 0) {
      return found.map((device) => ({ device, access: CgroupPermissions || 'rwm' }));
    }
    const message = `error gathering device information while adding custom device "${PathOnHost}": no such file or directory`;
    throw new SwarmError('SWM_INVALID_ARGUMENT', message);
  });
  return (await Promise.all(asked)).flat();
}

async function devicesAt(hostPath: string, path: string): Promise<OciDevice[]> {
  const device = await deviceAt(hostPath, path);
  if (device) return [device];
  const below = await devicesBelow(hostPath);
  return below.map((one) => ({ ...one, path: join(path, relative(hostPath, one.path)) }));
}

async function devicesBelow(top: string, skipped: readonly string[] = []): Promise<OciDevice[]> {
  const found: OciDevice[] = [];
  const remotes = new RemoteMounts();
  const pending = [top];
  for (let dir = pending.pop(); dir !== undefined; dir = pending.pop()) {
    for (const entry of await readdir(dir, { withFileTypes: true }).catch(() => [])) {
      const path = join(dir, entry.name);
      if (skipped.includes(path) || remotes.along(path)) continue;
      if (entry.isDirectory()) pending.push(path);
      else if (entry.isCharacterDevice() || entry.isBlockDevice()) {
        const device = await statDevice(path, path);
        if (device) found.push(device);
      }
    }
  }
  return found;
}

/**
 * Maps the device `hostPath` to `path` in the container; undefined if it is not a device. Throws
 * SWM_INVALID_ARGUMENT for a path on a remote mount, where stat(2) could block a pool thread.
 */
export async function deviceAt(hostPath: string, path: string): Promise<OciDevice | undefined> {
  const remote = new RemoteMounts().along(hostPath);
  if (!remote) return statDevice(hostPath, path);
  const message = `device "${hostPath}" is on the network or FUSE mount ${remote}`;
  throw new SwarmError('SWM_INVALID_ARGUMENT', message, { hint: 'Use its path under /dev.' });
}

async function statDevice(hostPath: string, path: string): Promise<OciDevice | undefined> {
  const stats = await stat(hostPath).catch(() => undefined);
  if (!stats || !(stats.isCharacterDevice() || stats.isBlockDevice())) return undefined;
  // The kernel's encoding of device numbers in 64 bits, for majors and minors below 2^12 and 2^20.
  const major = Math.floor(stats.rdev / 256) & 0xfff;
  const minor = (stats.rdev & 0xff) | (Math.floor(stats.rdev / 0x1000) & 0xfff00);
  return {
    path,
    type: stats.isBlockDevice() ? 'b' : 'c',
    major,
    minor,
    fileMode: stats.mode & 0o7777,
    uid: stats.uid,
    gid: stats.gid,
  };
}
