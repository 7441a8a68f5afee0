/** Shell scripts for busybox that print what a container got, as lines of `name=value`. */

/** The first line of each file, by its path. A file that the kernel lacks is left out. */
export function values(...paths: string[]): string {
  return `for f in ${paths.join(' ')}; do [ -r $f ] && echo "$f=$(head -1 $f)"; done; true`;
}

/** Every line of a file, without comments. */
export function contents(path: string): string {
  return `grep -v -e '^#' -e '^$' ${path} | sed 's|^|${path}=|'`;
}

/** Type, owner and mode. */
export function owners(...paths: string[]): string {
  return `stat -c 'stat %n=%F %u:%g %a' ${paths.join(' ')}`;
}

/** Whether a command succeeds. */
export function tries(name: string, command: string): string {
  return `if (${command}) >/dev/null 2>&1; then echo '${name}=yes'; else echo '${name}=no'; fi`;
}

export function prints(name: string, command: string): string {
  return `(${command}) 2>&1 | sed 's|^|${name}=|'`;
}

/** Flags and propagation of the mounts whose path matches, and the options of a tmpfs. */
export function mounts(pattern: string): string {
  const line = `"mount " $5 "=" $6 ($7 == "-" ? "" : " " substr($7, 1, 6))`;
  const tmpfs = `($(NF-2) == "tmpfs" && $4 == "/" ? " tmpfs " $NF : "")`;
  return `awk '$5 ~ "${pattern}" { print ${line} ${tmpfs} }' /proc/self/mountinfo`;
}

export const STATUS = `grep -E '^(Uid|Gid|Groups|Umask|Cap...|NoNewPrivs|Seccomp):' /proc/self/status | sed 's/:/=/'`;

export const ENVIRONMENT = `env | sed 's/^/env /'`;

export const ULIMITS = `grep -E 'open files|core file|locked' /proc/self/limits | sed 's/  */ /g; s/^/ulimit=/'`;

export const ETC = ['/etc/hostname', '/etc/hosts', '/etc/resolv.conf'].map(contents).join('\n');

export const DEVICES = `stat -c 'device %n=%F %t:%T %u:%g %a' /dev/*`;

export const NETWORK = [
  prints('route', 'ip -4 route'),
  prints('address', `ip -4 -o addr | awk '{ print $2, $4 }'`),
  values('/sys/class/net/eth*/mtu', '/sys/class/net/lo/operstate'),
].join('\n');

/** Of cgroup v1 and v2: a host has one or the other. */
export const CGROUP = `cd /sys/fs/cgroup\n${values(
  'cpu/cpu.shares cpu/cpu.cfs_*_us cpuset/cpuset.cpus cpuset/cpuset.mems pids/pids.max',
  'memory/memory.limit_in_bytes memory/memory.memsw.limit_in_bytes memory/memory.oom_control',
  'memory/memory.soft_limit_in_bytes memory/memory.swappiness',
  'cpu.max cpu.weight cpuset.cpus cpuset.mems pids.max memory.max memory.low memory.swap.max',
)}`;

export const DEVICE_RULES = prints('allowed', 'sort /sys/fs/cgroup/devices/devices.list');
