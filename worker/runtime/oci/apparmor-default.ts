/** The name of the profile that containers run under unless told otherwise. */
export const DEFAULT_APPARMOR_PROFILE = 'swarm-default';

/**
 * The address families that the seccomp profile refuses to socket(2). Seccomp cannot read the
 * arguments of socketcall(2), which 32-bit programs use instead.
 */
const DENIED_FAMILIES: readonly string[] =
  'alg vsock appletalk atmsvc ax25 caif econet ipx irda isdn netrom rose wanpipe'.split(' ');

/**
 * Its text, for apparmor_parser. It holds where capabilities, read-only and masked paths are not
 * enough: no mounts, and below /proc and /sys nothing is written but a container's own. `available`
 * are the files below /etc/apparmor.d that it can build on.
 */
export function defaultAppArmorText(available: readonly string[]): string {
  const has = (file: string) => available.includes(file);
  const name = DEFAULT_APPARMOR_PROFILE;
  const lines = [
    has('abi/3.0') ? 'abi <abi/3.0>,' : '',
    has('tunables/global') ? '#include <tunables/global>' : '@{PROC}=/proc/',
    `profile ${name} flags=(attach_disconnected,mediate_deleted) {`,
    has('abstractions/base') ? '#include <abstractions/base>' : '',
    ...['network,', 'capability,', 'file,', 'umount,', 'deny mount,'],
    ...DENIED_FAMILIES.map((family) => `deny network ${family},`),
    ...['unconfined', 'runc', 'crun'].map((peer) => `signal (receive) peer=${peer},`),
    `signal (send, receive) peer=${name},`,
    `ptrace (trace, read, tracedby, readby) peer=${name},`,
    // Of /proc, a container writes to processes and to kernel.shm*.
    'deny @{PROC}/* w,',
    ...allBut('@{PROC}/', '[^0-9s]', 'sys/', 'w'),
    ...allBut('@{PROC}/sys/', '[^k]', 'kernel/', 'w'),
    ...allBut('@{PROC}/sys/kernel/', '[^s]', 'shm', 'w'),
    'deny @{PROC}/{kcore,sysrq-trigger} rwklx,',
    // Of /sys, to its cgroups, should they be writable at all.
    ...allBut('/sys/', '[^f]', 'fs/', 'wklx'),
    ...allBut('/sys/fs/', '[^c]', 'cgroup', 'wklx'),
    'deny /sys/{firmware,devices/virtual/powercap,kernel/security}/** rwklx,',
    '}',
  ];
  return `${lines.filter(Boolean).join('\n')}\n`;
}

/**
 * A deny rule always wins, so that what stays allowed must match none: one rule for each place at which
 * a name can differ from `kept`. `first` is the pattern of the first one.
 */
function allBut(dir: string, first: string, kept: string, access: string): string[] {
  const others = [...kept].map((char, at) => (at === 0 ? first : `${kept.slice(0, at)}[^${char}]`));
  return others.map((pattern) => `deny ${dir}${pattern}** ${access},`);
}
