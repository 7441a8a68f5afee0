import { existsSync, readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { arch, cpus, hostname, release, totalmem } from 'node:os';
import { join } from 'node:path';
import { newId } from '../../common/base/ids.ts';
import { systemRandom } from '../../common/base/random.ts';
import { VERSION } from '../../common/base/version.ts';
import { writeFileAtomic } from '../../common/system/storage/atomic-file.ts';
import { decodeCheckedText, encodeCheckedText } from '../../common/system/storage/checksum.ts';
import { LOOPBACK_NETWORKS } from '../../worker/index.ts';
import type { SystemInfo } from '../api/node-api.ts';
import { parseGenericResources } from '../machine/generic-resources.ts';
import type { DaemonOptions } from '../options/options.ts';
import { ociRuntimesOf } from '../options/options.ts';
import { registrySettings } from '../options/registry-options.ts';

const UNIFIED = '/sys/fs/cgroup/cgroup.controllers';

/** What the runtime does not report. */
export type MachineInfo = Omit<SystemInfo, 'containerdVersion' | 'runcVersion' | 'cgroupDriver'>;

/** True when an earlier daemon has started here. */
export function hasStartedBefore(stateDir: string): boolean {
  return existsSync(idPath(stateDir));
}

/**
 * Reads what GET /info and /version tell of this machine, at the start and after a reload. Makes this machine
 * known, so what must be there from the first start on is to be there before.
 */
export async function readSystemInfo(options: DaemonOptions): Promise<MachineInfo> {
  const { mirrors, proxy } = registrySettings(options, process.env);
  const os = osRelease();
  return {
    id: await daemonId(options.stateDir),
    hostname: hostname(),
    kernelVersion: release(),
    operatingSystem: os.get('PRETTY_NAME') ?? 'Linux',
    osVersion: os.get('VERSION_ID') ?? '',
    architecture: machineName(),
    cpus: cpus().length,
    memoryBytes: totalmem(),
    rootDir: options.stateDir,
    storageDriver: 'overlayfs',
    loggingDriver: options.logDriver,
    cgroupVersion: existsSync(UNIFIED) ? '2' : '1',
    securityOptions: securityOptions(),
    version: VERSION,
    gitCommit: '',
    buildTime: '',
    labels: options.label,
    ociRuntimes: ociRuntimesOf(options),
    genericResources: parseGenericResources(options.nodeGenericResource),
    insecureRegistries: [...LOOPBACK_NETWORKS, ...options.insecureRegistry],
    registryMirrors: mirrors.map(({ registry, url }) => ({ registry, url: url.href })),
    proxy,
  };
}

function securityOptions(): string[] {
  const apparmor = '/sys/module/apparmor/parameters/enabled';
  return [
    ...(existsSync(apparmor) && readFileSync(apparmor, 'utf8').startsWith('Y')
      ? ['name=apparmor']
      : []),
    ...(existsSync('/proc/sys/kernel/seccomp') ? ['name=seccomp,profile=builtin'] : []),
    ...(existsSync(UNIFIED) ? ['name=cgroupns'] : []),
  ];
}

/** As `uname -m` says. */
function machineName(): string {
  const names: Record<string, string> = { x64: 'x86_64', arm64: 'aarch64' };
  return names[arch()] ?? arch();
}

function osRelease(): ReadonlyMap<string, string> {
  const text = existsSync('/etc/os-release') ? readFileSync('/etc/os-release', 'utf8') : '';
  const pairs = text.split('\n').map((line) => line.split('=') as [string, string?]);
  return new Map(pairs.map(([key, value]) => [key, (value ?? '').replace(/^"|"$/g, '')]));
}

/** Names this machine and nothing more: a new one does when it is damaged. */
async function daemonId(stateDir: string): Promise<string> {
  const path = idPath(stateDir);
  try {
    return decodeCheckedText(await readFile(path, 'latin1')).trim();
  } catch {
    const id = newId(systemRandom);
    await writeFileAtomic(path, encodeCheckedText(`${id}\n`));
    return id;
  }
}

function idPath(stateDir: string): string {
  return join(stateDir, 'daemon-id');
}
