import { join } from 'node:path';
import { CGROUP_ROOT } from './cgroup.ts';
import { readOrEmpty } from './optional-files.ts';

const NS_PER_TICK = 1e7;
const NS_PER_US = 1000;
/** What the kernel says for "no limit". */
const UNLIMITED = 2 ** 60;

/** One reading of a cgroup, in the terms of the Docker API. */
export interface CgroupStats {
  readonly cpu: {
    readonly totalNs: number;
    readonly kernelNs: number;
    readonly userNs: number;
    readonly periods: number;
    readonly throttledPeriods: number;
    readonly throttledNs: number;
  };
  readonly memory: {
    readonly usage: number;
    readonly maxUsage: number | undefined;
    /** 0 when there is none. */
    readonly limit: number;
    readonly failures: number;
    readonly stats: Readonly<Record<string, number>>;
  };
  readonly pids: { readonly current: number; readonly limit: number };
  readonly io: readonly { major: number; minor: number; op: string; value: number }[];
}

/** Reads the cgroups of a container, which are found through its init process. */
export async function cgroupStats(
  container: { readonly id: string; readonly pid: number },
  version: 1 | 2,
): Promise<CgroupStats> {
  const groups = containerCgroups(await readOrEmpty(`/proc/${container.pid}/cgroup`), container.id);
  if (version === 2) return unified(join(CGROUP_ROOT, groups.get('') ?? '/nonexistent'));
  const dir = (controller: string) =>
    join(CGROUP_ROOT, controller, groups.get(controller) ?? '/nonexistent');
  return separate(dir);
}

/** What a cgroup has used so far, and uses now; the part of it that costs little to read. */
export interface CgroupUsage {
  readonly cpuSeconds: number;
  /** Without the file cache that the kernel can drop at any time. */
  readonly memoryBytes: number;
  readonly readBytes: number;
  readonly writtenBytes: number;
  readonly processes: number;
}

/** Undefined when there is no such group. `read` gives '' for a file that there is not. */
export function cgroupUsage(
  read: (path: string) => string,
  path: string,
  version: 1 | 2,
): CgroupUsage | undefined {
  // Version 1 has one tree for each controller, whose name is the first part of the file's.
  const treeOf = (file: string) => (version === 2 ? '' : file.slice(0, file.indexOf('.')));
  const file = (name: string) => read(join(CGROUP_ROOT, treeOf(name), path, name));
  const cpuSeconds = cgroupCpuSeconds(read, path, version);
  if (cpuSeconds === undefined) return undefined;
  const [memory, cacheKey] =
    version === 2
      ? [file('memory.current'), 'inactive_file']
      : [file('memory.usage_in_bytes'), 'total_inactive_file'];
  const used = number(memory);
  const cache = valueIn(file('memory.stat'), cacheKey);
  const io =
    version === 2
      ? parseIoStat(file('io.stat'))
      : parseBlkio(file('blkio.throttle.io_service_bytes_recursive'));
  const bytes = (op: string) =>
    io.reduce((sum, entry) => sum + (entry.op === op ? entry.value : 0), 0);
  return {
    cpuSeconds,
    // The two are not read at the same moment.
    memoryBytes: cache < used ? used - cache : used,
    readBytes: bytes('read'),
    writtenBytes: bytes('write'),
    processes: number(file('pids.current')),
  };
}

/** The CPU time of `cgroupUsage`, from one file. */
export function cgroupCpuSeconds(
  read: (path: string) => string,
  path: string,
  version: 1 | 2,
): number | undefined {
  const text = read(
    version === 2
      ? join(CGROUP_ROOT, path, 'cpu.stat')
      : join(CGROUP_ROOT, 'cpuacct', path, 'cpuacct.usage'),
  );
  if (text === '') return undefined;
  return version === 2 ? valueIn(text, 'usage_usec') / 1e6 : number(text) / 1e9;
}

/** Of `key value` lines, the value of one. */
function valueIn(content: string, key: string): number {
  return Number(new RegExp(`^${key} (\\d+)$`, 'm').exec(content)?.[1] ?? 0);
}

/** How many processes of a cgroup the OOM killer has ended. Undefined if the cgroup is gone. */
export async function oomKills(cgroupsPath: string, version: 1 | 2): Promise<number | undefined> {
  const file = version === 2 ? 'memory.events' : 'memory.oom_control';
  const dir = version === 2 ? CGROUP_ROOT : join(CGROUP_ROOT, 'memory');
  const pairs = parsePairs(await readOrEmpty(join(dir, cgroupsPath, file)));
  return pairs['oom_kill'];
}

async function unified(dir: string): Promise<CgroupStats> {
  const file = (name: string) => readOrEmpty(join(dir, name));
  const [cpu, memory, events, io, ...numbers] = await Promise.all([
    file('cpu.stat').then(parsePairs),
    file('memory.stat').then(parsePairs),
    file('memory.events').then(parsePairs),
    file('io.stat'),
    file('memory.current').then(number),
    file('memory.max').then(number),
    file('pids.current').then(number),
    file('pids.max').then(number),
    file('memory.peak').then(number),
  ]);
  const [usage = 0, limit = 0, current = 0, pidsLimit = 0, peak = 0] = numbers;
  return {
    cpu: {
      totalNs: (cpu['usage_usec'] ?? 0) * NS_PER_US,
      kernelNs: (cpu['system_usec'] ?? 0) * NS_PER_US,
      userNs: (cpu['user_usec'] ?? 0) * NS_PER_US,
      periods: cpu['nr_periods'] ?? 0,
      throttledPeriods: cpu['nr_throttled'] ?? 0,
      throttledNs: (cpu['throttled_usec'] ?? 0) * NS_PER_US,
    },
    memory: {
      usage,
      maxUsage: peak || undefined,
      limit,
      failures: events['max'] ?? 0,
      stats: memory,
    },
    pids: { current, limit: pidsLimit },
    io: parseIoStat(io),
  };
}

async function separate(dir: (controller: string) => string): Promise<CgroupStats> {
  const file = (controller: string, name: string) => readOrEmpty(join(dir(controller), name));
  const [total, ticks, cpu, memory, io, ...numbers] = await Promise.all([
    file('cpuacct', 'cpuacct.usage').then(number),
    file('cpuacct', 'cpuacct.stat').then(parsePairs),
    file('cpu', 'cpu.stat').then(parsePairs),
    file('memory', 'memory.stat').then(parsePairs),
    file('blkio', 'blkio.throttle.io_service_bytes_recursive'),
    file('memory', 'memory.usage_in_bytes').then(number),
    file('memory', 'memory.max_usage_in_bytes').then(number),
    file('memory', 'memory.limit_in_bytes').then(number),
    file('memory', 'memory.failcnt').then(number),
    file('pids', 'pids.current').then(number),
    file('pids', 'pids.max').then(number),
  ]);
  const [usage = 0, maxUsage = 0, limit = 0, failures = 0, current = 0, pidsLimit = 0] = numbers;
  return {
    cpu: {
      totalNs: total,
      kernelNs: (ticks['system'] ?? 0) * NS_PER_TICK,
      userNs: (ticks['user'] ?? 0) * NS_PER_TICK,
      periods: cpu['nr_periods'] ?? 0,
      throttledPeriods: cpu['nr_throttled'] ?? 0,
      throttledNs: cpu['throttled_time'] ?? 0,
    },
    memory: { usage, maxUsage, limit, failures, stats: memory },
    pids: { current, limit: pidsLimit },
    io: parseBlkio(io),
  };
}

/**
 * Parses `4:memory:/swarm/ID` lines by controller; the unified hierarchy is ''. A sub-group is cut
 * off: systemd and nested engines move the init process into one, and it accounts for only a part.
 */
export function containerCgroups(content: string, id: string): Map<string, string> {
  const groups = new Map<string, string>();
  for (const line of content.split('\n')) {
    const [, controllers, path] = /^\d+:([^:]*):(.*)$/.exec(line) ?? [];
    if (path === undefined) continue;
    const names = path.split('/');
    const own = names.findIndex((name) => name.includes(id));
    const group = own < 0 ? path : names.slice(0, own + 1).join('/');
    for (const controller of (controllers as string).split(',')) groups.set(controller, group);
  }
  return groups;
}

function parsePairs(content: string): Record<string, number> {
  const pairs: Record<string, number> = {};
  for (const line of content.split('\n')) {
    const [key, value] = line.split(' ');
    if (key && value !== undefined) pairs[key] = Number(value);
  }
  return pairs;
}

/** `254:0 rbytes=1 wbytes=2 …` */
function parseIoStat(content: string): CgroupStats['io'] {
  return content.split('\n').flatMap((line) => {
    const [, major, minor, rest = ''] = /^(\d+):(\d+) (.*)$/.exec(line) ?? [];
    if (major === undefined) return [];
    const device = { major: Number(major), minor: Number(minor) };
    const value = (key: string) => Number(new RegExp(`${key}=(\\d+)`).exec(rest)?.[1] ?? 0);
    return [
      { ...device, op: 'read', value: value('rbytes') },
      { ...device, op: 'write', value: value('wbytes') },
    ];
  });
}

/** `254:0 Read 1` */
function parseBlkio(content: string): CgroupStats['io'] {
  return content.split('\n').flatMap((line) => {
    const [, major, minor, op = '', value] = /^(\d+):(\d+) (\w+) (\d+)$/.exec(line) ?? [];
    if (major === undefined) return [];
    return [
      { major: Number(major), minor: Number(minor), op: op.toLowerCase(), value: Number(value) },
    ];
  });
}

function number(content: string): number {
  const value = Number(content.trim());
  return Number.isFinite(value) && value < UNLIMITED ? value : 0;
}
