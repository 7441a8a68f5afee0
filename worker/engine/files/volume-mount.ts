import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import { SwarmError } from '../../../common/base/errors.ts';
import { errorCode } from '../../../common/base/system-errors.ts';
import { MountFlag, mount, mountFlags, unmount } from '../../runtime/system/libc.ts';
import { holdSource, type Source } from './volume-source.ts';

/** The mount(2) arguments for a local volume's `type`, `device` and `o` options. */
export interface VolumeMount {
  readonly type: string;
  readonly device: string;
  readonly flags: number;
  /** The restrictions of a bind's source that the options lift. */
  readonly lifted: number;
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

const LIFTS: Readonly<Record<string, number>> = {
  rw: MountFlag.readOnly,
  suid: MountFlag.noSuid,
  dev: MountFlag.noDev,
  exec: MountFlag.noExec,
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
  // CIFS takes two commas in a password for one.
  const words = o.match(/pass(word)?2?=([^,]|,,)*|[^,]+/g) ?? ([] as string[]);
  const isBind = words.some((word) => word === 'bind' || word === 'rbind');
  if (!type && !isBind) throw invalid(name, 'missing required option: "type"');
  if (!device) throw invalid(name, 'missing required option: "device"');
  return {
    type,
    device,
    flags: words.reduce((sum, word) => sum | (FLAGS[word] ?? 0), 0),
    lifted: words.reduce((sum, word) => sum | (LIFTS[word] ?? 0), 0),
    data: words.filter((word) => !(word in FLAGS)).join(','),
  };
}

/** `device` is set if the device is a host path to bind or to confine. Can block: see `FsHelper`. */
export async function mountVolume(args: {
  wanted: VolumeMount;
  device: Source | undefined;
  target: string;
}): Promise<void> {
  const { target } = args;
  const { data, device, flags, lifted, type } = await withServerAddress(args.wanted, resolveHost);
  const { bind, recursive, remount } = MountFlag;
  const file = args.device && holdSource(args.device);
  try {
    const inherited = file && flags & bind ? mountFlags(file.fd) & ~lifted : 0;
    mount(file?.path ?? device, target, type, flags, data);
    // A new bind mount ignores other flags, so they need a remount.
    const others = flags & ~(bind | recursive);
    if (flags & bind && others !== 0)
      mount('', target, '', bind | remount | others | inherited, '');
  } finally {
    file?.close();
  }
}

export function unmountPath({ target }: { target: string }): void {
  unmount(target);
}

/**
 * Adds the server's IP address, because the kernel resolves no host names. A CIFS device keeps its
 * name, which Kerberos and DFS need.
 */
export async function withServerAddress(
  wanted: VolumeMount,
  resolve: (host: string) => Promise<string>,
): Promise<VolumeMount> {
  const words = wanted.data.split(',');
  const isCifs = wanted.type === 'cifs' || wanted.type === 'smb3';
  const index = words.findIndex((word) => (isCifs ? /^(addr|ip)=/ : /^addr=/).test(word));
  const [, server = ''] = (isCifs && /^[/\\]{2}([^/\\]+)/.exec(wanted.device)) || [];
  const [key, host = ''] = words[index]?.split('=') ?? ['ip', server];
  if (host === '' || isIP(host)) return wanted;
  const option = `${key}=${await resolve(host)}`;
  const data = index < 0 ? [option, wanted.data].filter(Boolean) : words.with(index, option);
  return { ...wanted, data: data.join(',') };
}

async function resolveHost(host: string): Promise<string> {
  try {
    return (await lookup(host)).address;
  } catch (error) {
    const message = `error resolving passed in network volume address ${host}: ${errorCode(error)}`;
    throw new SwarmError('SWM_INVALID_ARGUMENT', message, { cause: error });
  }
}

function invalid(name: string, why: string): SwarmError {
  return new SwarmError('SWM_INVALID_ARGUMENT', `create ${name}: ${why}`);
}
