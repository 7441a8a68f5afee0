import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import { SwarmError } from '../../../common/errors.ts';
import { MountFlag, mount, unmount } from '../../runtime/libc.ts';
import { isMounted } from '../../runtime/mount-table.ts';

/** The mount(2) arguments for a local volume's `type`, `device` and `o` options. */
export interface VolumeMount {
  readonly type: string;
  readonly device: string;
  readonly flags: number;
  readonly data: string;
}

const OPTIONS = new Set(['type', 'device', 'o']);

/** Options that become mount flags instead of filesystem data, as in mount(8). */
const FLAGS: Readonly<Record<string, number>> = {
  defaults: 0,
  ro: MountFlag.readOnly,
  rw: 0,
  suid: 0,
  dev: 0,
  exec: 0,
  async: 0,
  atime: 0,
  nosuid: MountFlag.noSuid,
  nodev: MountFlag.noDev,
  noexec: MountFlag.noExec,
  sync: MountFlag.synchronous,
  noatime: MountFlag.noAccessTimes,
  nodiratime: MountFlag.noDirectoryAccessTimes,
  relatime: MountFlag.relativeAccessTimes,
  bind: MountFlag.bind,
  rbind: MountFlag.bind | MountFlag.recursive,
};

/** Undefined for a plain directory. Throws SWM_INVALID_ARGUMENT. */
export function volumeMount(
  name: string,
  options: Readonly<Record<string, string>>,
): VolumeMount | undefined {
  const unknown = Object.keys(options).find((key) => !OPTIONS.has(key));
  if (unknown) throw invalid(name, `invalid option: "${unknown}"`);
  const { type = '', device = '', o = '' } = options;
  if (!type && !device && !o) return undefined;
  const words = o.split(',').filter(Boolean);
  const isBind = words.some((word) => word === 'bind' || word === 'rbind');
  if (!type && !isBind) throw invalid(name, 'missing required option: "type"');
  if (!device) throw invalid(name, 'missing required option: "device"');
  return {
    type,
    device,
    flags: words.reduce((sum, word) => sum | (FLAGS[word] ?? 0), 0),
    data: words.filter((word) => !(word in FLAGS)).join(','),
  };
}

/** Resolves the server's hostname: network filesystems require a numeric address. */
export async function mountVolume(wanted: VolumeMount, target: string): Promise<void> {
  const { device, flags, type } = wanted;
  mount(device, target, type, flags, await withNumericAddress(wanted.data));
  const { bind, recursive, remount } = MountFlag;
  // A new bind mount ignores other flags, so they need a remount.
  const others = flags & ~(bind | recursive);
  if (!(flags & bind) || others === 0) return;
  try {
    mount('', target, '', bind | remount | others, '');
  } catch (error) {
    unmount(target);
    throw error;
  }
}

export function unmountVolume(target: string): void {
  if (isMounted(target)) unmount(target);
}

async function withNumericAddress(data: string): Promise<string> {
  const words = data.split(',');
  const index = words.findIndex((word) => word.startsWith('addr='));
  const host = words[index]?.slice('addr='.length) ?? '';
  if (index < 0 || isIP(host)) return data;
  const { address } = await lookup(host);
  return words.with(index, `addr=${address}`).join(',');
}

function invalid(name: string, why: string): SwarmError {
  return new SwarmError('SWM_INVALID_ARGUMENT', `create ${name}: ${why}`);
}
