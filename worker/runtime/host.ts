import { execFile } from 'node:child_process';
import { readdir } from 'node:fs/promises';
import { release } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import koffi from 'koffi';
import { capabilitiesIn } from './oci/capabilities.ts';
import { isKernelAtLeast } from './oci/seccomp-filter.ts';
import type { BlockIoFeatures, HostFeatures } from './oci/spec.ts';
import { CGROUP_ROOT } from './system/cgroup.ts';
import { exists, readOrEmpty } from './system/optional-files.ts';

/** The test of sd_booted(3). */
const SYSTEMD_DIR = '/run/systemd/system';
const X32_GETPID = 0x40000000 + 39;
const CPU_SYSFS_DIR = '/sys/devices/system/cpu';

/** Asks the kernel what it has; what AppArmor does there is for who loads its profiles. */
export async function hostFeatures(): Promise<Omit<HostFeatures, 'apparmor'>> {
  const status = await readOrEmpty('/proc/self/status');
  const own = /^CapEff:\s*(\w+)$/m.exec(status)?.[1] ?? '0';
  const runc = await runcFeatures();
  const cgroupVersion = (await exists(join(CGROUP_ROOT, 'cgroup.controllers'))) ? 2 : 1;
  return {
    capabilities: capabilitiesIn(BigInt(`0x${own}`)),
    cgroupVersion,
    cgroupControllers: await cgroupControllers(cgroupVersion),
    systemd: await exists(SYSTEMD_DIR),
    swapAccounting: await hasSwapAccounting(cgroupVersion),
    cpuset: {
      cpus: await cpuset('cpus', cgroupVersion),
      mems: await cpuset('mems', cgroupVersion),
    },
    seccomp: await exists('/proc/sys/kernel/seccomp/actions_avail'),
    recursiveReadOnly: runc.mountOptions.includes('rro') && isKernelAtLeast(release(), '5.12'),
    timeNamespaces: runc.namespaces.includes('time') && (await exists('/proc/self/ns/time')),
    arch: process.arch,
    kernel: release(),
    x32: supportsX32(status),
    cpuThrottlePaths: await throttlePaths(),
    blockIo: await blockIoFeatures(cgroupVersion),
  };
}

/** In cgroup v1 each controller is a directory, or a link to a shared one. */
async function cgroupControllers(cgroupVersion: 1 | 2): Promise<string[]> {
  if (cgroupVersion === 1) return readdir(CGROUP_ROOT).catch(() => []);
  return (await readOrEmpty(join(CGROUP_ROOT, 'cgroup.controllers'))).trim().split(' ');
}

/** What runc says that it can do; versions before 1.1 say nothing. */
async function runcFeatures(): Promise<{ mountOptions: string[]; namespaces: string[] }> {
  const { stdout } = await promisify(execFile)('runc', ['features']).catch(() => ({
    stdout: '{}',
  }));
  const { mountOptions, linux } = JSON.parse(stdout) as {
    mountOptions?: string[];
    linux?: { namespaces?: string[] };
  };
  return { mountOptions: mountOptions ?? [], namespaces: linux?.namespaces ?? [] };
}

/**
 * Asks for its own process id in the way of x32. Under a filter, which may end who tries, the answer is
 * taken to be yes.
 */
function supportsX32(status: string): boolean {
  if (process.arch !== 'x64') return false;
  if (!/^Seccomp:\s*0$/m.test(status)) return true;
  const syscall = koffi.load(null as unknown as string).func('long syscall(long number)');
  return Number(syscall(X32_GETPID)) === process.pid;
}

/** A CPU's thermal throttling counters leak what runs on it. */
async function throttlePaths(): Promise<string[]> {
  const names = await readdir(CPU_SYSFS_DIR).catch(() => []);
  const paths = names
    .filter((name) => /^cpu\d+$/.test(name))
    .map((name) => join(CPU_SYSFS_DIR, name, 'thermal_throttle'));
  const found = await Promise.all(paths.map(exists));
  return paths.filter((_, at) => found[at]);
}

/** The unified hierarchy has no files at its root; what a group lacks there, its start tells. */
async function blockIoFeatures(cgroupVersion: 1 | 2): Promise<BlockIoFeatures> {
  if (cgroupVersion === 2) {
    const hasIo = (await cgroupControllers(cgroupVersion)).includes('io');
    return { weight: hasIo, weightDevice: hasIo, throttle: hasIo };
  }
  const has = (file: string) => exists(join(CGROUP_ROOT, 'blkio', file));
  return {
    weight: await has('blkio.weight'),
    weightDevice: await has('blkio.weight_device'),
    throttle: await has('blkio.throttle.read_bps_device'),
  };
}

/** '' where the hierarchy has no such controller. */
async function cpuset(kind: 'cpus' | 'mems', cgroupVersion: 1 | 2): Promise<string> {
  const file = cgroupVersion === 1 ? `cpuset/cpuset.${kind}` : `cpuset.${kind}.effective`;
  return (await readOrEmpty(join(CGROUP_ROOT, file))).trim();
}

async function hasSwapAccounting(cgroupVersion: 1 | 2): Promise<boolean> {
  if (cgroupVersion === 1) {
    return exists(join(CGROUP_ROOT, 'memory/memory.memsw.limit_in_bytes'));
  }
  // The root has no limits, so look at the daemon's cgroup. If that has no memory controller, rely on
  // swap accounting being the default of a kernel with swap.
  const own = /^0::(.*)$/m.exec(await readOrEmpty('/proc/self/cgroup'))?.[1] ?? '/';
  if (!(await exists(join(CGROUP_ROOT, own, 'memory.max')))) return exists('/proc/swaps');
  return exists(join(CGROUP_ROOT, own, 'memory.swap.max'));
}
