import { existsSync, readdirSync } from 'node:fs';
import { statfs } from 'node:fs/promises';
import { join } from 'node:path';
import type { NodeUsage } from '../../common/api/health/usage.ts';
import { deviceCounters } from './container/stats.ts';

const TICKS_PER_SECOND = 100;
const SECTOR_BYTES = 512;

/** Of the machine as a whole, and of the file system that `stateDir` is on. */
export async function machineUsage(
  read: (path: string) => string,
  stateDir: string,
): Promise<Omit<NodeUsage, 'containers'>> {
  const disk = await statfs(stateDir).catch(() => undefined);
  const { bsize = 0, blocks = 0, bfree = 0, bavail = 0 } = disk ?? {};
  return {
    atSeconds: secondsNow(),
    ...cpuUsage(read('/proc/stat')),
    ...memory(read('/proc/meminfo')),
    ...transferred(read('/proc/diskstats'), hardware('/sys/block')),
    ...network(read('/proc/net/dev'), hardware('/sys/class/net'), read('/proc/net/route')),
    // As df has it: what is kept for root is neither used nor free.
    diskUsedBytes: (blocks - bfree) * bsize,
    diskSizeBytes: (blocks - bfree + bavail) * bsize,
  };
}

/** Since the machine started, for all processes alike. */
export function secondsNow(): number {
  return Number(process.hrtime.bigint()) / 1e9;
}

export function cpuUsage(stat: string): { cpus: number; cpuSeconds: number } {
  // user nice system idle iowait irq softirq steal; what guests use is in user already.
  const [user = 0, nice = 0, system = 0, , , irq = 0, softirq = 0] = (
    /^cpu +(.*)$/m.exec(stat)?.[1] ?? ''
  )
    .split(' ')
    .map(Number);
  const ticks = user + nice + system + irq + softirq;
  return { cpus: stat.match(/^cpu\d/gm)?.length ?? 0, cpuSeconds: ticks / TICKS_PER_SECOND };
}

export function memory(meminfo: string): { memoryBytes: number; memorySizeBytes: number } {
  const bytes = (key: string) =>
    Number(new RegExp(`^${key}: +(\\d+) kB$`, 'm').exec(meminfo)?.[1] ?? 0) * 1024;
  const size = bytes('MemTotal');
  return { memoryBytes: size - bytes('MemAvailable'), memorySizeBytes: size };
}

/** Partitions, and what is made of disks, would count the same bytes again. */
export function transferred(diskstats: string, disks: readonly string[]) {
  const sectors = [0, 0] as [number, number];
  for (const line of diskstats.split('\n')) {
    const [, , name = '', , , read, , , , written] = line.trim().split(/ +/);
    if (!disks.includes(name)) continue;
    sectors[0] += Number(read);
    sectors[1] += Number(written);
  }
  return { readBytes: sectors[0] * SECTOR_BYTES, writtenBytes: sectors[1] * SECTOR_BYTES };
}

/**
 * What went in and out of the machine: bridges and tunnels would count the same bytes again. A machine
 * that is a container itself has no cards, but a way out.
 */
export function network(dev: string, nics: readonly string[], routes: string) {
  const devices = Object.entries(deviceCounters(dev));
  const own = devices.filter(([name]) => nics.includes(name));
  const defaultRouteDevices = Array.from(
    routes.matchAll(/^(\S+)\t00000000\t/gm),
    ([, name]) => name,
  );
  const counted =
    own.length > 0 ? own : devices.filter(([name]) => defaultRouteDevices.includes(name));
  const sum = (key: string) =>
    counted.reduce((total, [, counters]) => total + (counters[key] ?? 0), 0);
  return { receivedBytes: sum('rx_bytes'), sentBytes: sum('tx_bytes') };
}

/** The names of devices that are no invention of the kernel. */
function hardware(dir: string): string[] {
  try {
    return readdirSync(dir).filter((name) => existsSync(join(dir, name, 'device')));
  } catch {
    return [];
  }
}
