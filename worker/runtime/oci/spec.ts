import type { ContainerConfig, HostConfig } from '../config-types.ts';
import { orderMounts, shmMount, systemMounts } from './mounts.ts';
import { readOnlyThroughout } from './read-only.ts';
import { resources } from './resources.ts';
import { type ContainerSecurity, containerSecurity, type SecurityFeatures } from './security.ts';
import type { OciBlockIo, OciDevice, OciHooks, OciMount, OciSpec, OciUser } from './types.ts';

const DEFAULT_PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/** Where an init program is shown inside the container. */
export const INIT_PATH = '/sbin/docker-init';

/** Which limits of block devices the kernel's control groups have. */
export interface BlockIoFeatures {
  readonly weight: boolean;
  readonly weightDevice: boolean;
  readonly throttle: boolean;
}

/** What the machine offers; asked once. */
export interface HostFeatures extends SecurityFeatures {
  readonly blockIo: BlockIoFeatures;
  readonly swapAccounting: boolean;
  readonly cgroupControllers: readonly string[];
  /** systemd is the init system. */
  readonly systemd: boolean;
  /** The processors and memory nodes that groups can be bound to, as `0-3`. */
  readonly cpuset: { readonly cpus: string; readonly mems: string };
  /** A bind mount can be read-only with all that is mounted below it. */
  readonly recursiveReadOnly: boolean;
  readonly timeNamespaces: boolean;
}

/** All that decides a container's runtime specification, the world's answers included. */
export interface SpecInput {
  readonly config: ContainerConfig;
  readonly hostConfig: HostConfig;
  readonly hostname: string;
  readonly user: OciUser;
  /** The user's mounts and the files under /etc, on top of the system's. */
  readonly mounts: readonly OciMount[];
  readonly devices: readonly { device: OciDevice; access: string }[];
  readonly hooks?: OciHooks;
  /** '' is the host's own. */
  readonly netnsPath: string;
  /** Namespaces of other containers; '' is one of its own. */
  readonly pidnsPath: string;
  readonly ipcnsPath: string;
  /** What of the host /dev/shm shows; '' is memory of its own. */
  readonly shmSource: string;
  readonly blockIo: OciBlockIo;
  readonly cgroupsPath: string;
  readonly features: HostFeatures;
}

export function buildSpec(input: SpecInput): OciSpec {
  const { hostConfig, features } = input;
  const security = containerSecurity(hostConfig, features);
  const { maskedPaths, readonlyPaths, seccomp, writableCgroups } = security;
  const system = systemMounts({ privileged: hostConfig.Privileged ?? false, writableCgroups });
  if (hostConfig.IpcMode !== 'none') {
    system.push(shmMount(input.shmSource, hostConfig.ShmSize ?? 0));
  }
  const sysctl = namespacedSysctls(input);
  return {
    ociVersion: '1.0.2',
    ...(isHost(hostConfig.UTSMode) ? {} : { hostname: input.hostname }),
    process: buildProcess(input, security),
    root: { path: 'rootfs', readonly: hostConfig.ReadonlyRootfs ?? false },
    mounts: orderMounts(
      system,
      readOnlyThroughout(input.mounts, hostConfig, features.recursiveReadOnly),
    ),
    annotations: { ...hostConfig.Annotations },
    ...(input.hooks ? { hooks: input.hooks } : {}),
    linux: {
      cgroupsPath: input.cgroupsPath,
      namespaces: namespaces(input),
      resources: {
        ...resources(hostConfig, input.devices, features),
        ...(Object.keys(input.blockIo).length > 0 ? { blockIO: input.blockIo } : {}),
      },
      devices: input.devices.map(({ device }) => device),
      ...(Object.keys(sysctl).length > 0 ? { sysctl } : {}),
      maskedPaths: [...maskedPaths],
      readonlyPaths: [...readonlyPaths],
      ...(seccomp ? { seccomp } : {}),
      ...propagationOf(input.mounts),
    },
  };
}

/** A command run in the container's namespaces later: an exec, or a health probe. */
export function buildExecProcess(
  container: OciSpec,
  exec: {
    args: readonly string[];
    env: readonly string[];
    cwd: string;
    user: OciUser;
    terminal: boolean;
    consoleSize?: readonly number[] | undefined;
    privileged: boolean;
    /** Those of the daemon, which a privileged process gets. */
    capabilities: readonly string[];
  },
): OciSpec['process'] {
  const { privileged } = exec;
  const granted = privileged ? exec.capabilities : container.process.capabilities.bounding;
  const base = exec.terminal ? withDefault(container.process.env, 'TERM', 'xterm') : undefined;
  const { consoleSize: _, ...inherited } = container.process;
  return {
    ...inherited,
    ...terminalOf(exec.terminal, exec.consoleSize),
    args: [...exec.args],
    env: mergeEnv(base ?? container.process.env, exec.env),
    cwd: exec.cwd || container.process.cwd,
    user: withUmask(exec.user, container.process.user.umask),
    capabilities: capabilitySets(granted, exec.user),
    noNewPrivileges: !privileged && container.process.noNewPrivileges,
    ...(privileged && container.process.apparmorProfile ? { apparmorProfile: 'unconfined' } : {}),
  };
}

/** The API's size is `[height, width]`, with zeros if the client has no terminal. */
function terminalOf(
  terminal: boolean,
  size: readonly number[] | undefined,
): Pick<OciSpec['process'], 'terminal' | 'consoleSize'> {
  const [height = 0, width = 0] = size ?? [];
  if (!terminal || height === 0 || width === 0) return { terminal };
  return { terminal, consoleSize: { height, width } };
}

/** `overrides` win; a name without "=" removes the variable. */
export function mergeEnv(base: readonly string[], overrides: readonly string[]): string[] {
  const merged = new Map<string, string>();
  for (const entry of [...base, ...overrides]) {
    const name = entry.split('=', 1)[0] as string;
    if (entry.includes('=')) merged.set(name, entry);
    else merged.delete(name);
  }
  return [...merged.values()];
}

function buildProcess(input: SpecInput, security: ContainerSecurity): OciSpec['process'] {
  const { config, hostConfig, user } = input;
  const command = [...(config.Entrypoint ?? []), ...(config.Cmd ?? [])];
  const { apparmorProfile } = security;
  return {
    ...terminalOf(config.Tty ?? false, hostConfig.ConsoleSize),
    user: withUmask(user, hostConfig.Umask),
    args: hostConfig.Init ? [INIT_PATH, '--', ...command] : command,
    env: environment(config, input.hostname),
    cwd: config.WorkingDir || '/',
    capabilities: capabilitySets(security.capabilities, user),
    rlimits: (hostConfig.Ulimits ?? []).map(({ Name, Soft, Hard }) => ({
      type: `RLIMIT_${Name.toUpperCase()}`,
      soft: Soft,
      hard: Hard,
    })),
    noNewPrivileges: security.noNewPrivileges,
    ...(apparmorProfile ? { apparmorProfile } : {}),
    oomScoreAdj: hostConfig.OomScoreAdj ?? 0,
  };
}

function withUmask(user: OciUser, umask: number | null | undefined): OciUser {
  return typeof umask === 'number' ? { ...user, umask } : user;
}

export function environment(config: ContainerConfig, hostname: string): string[] {
  const base = [`PATH=${DEFAULT_PATH}`, `HOSTNAME=${hostname}`];
  if (config.Tty) base.push('TERM=xterm');
  return mergeEnv(base, config.Env ?? []);
}

function withDefault(env: readonly string[], name: string, value: string): readonly string[] {
  return env.some((entry) => entry.startsWith(`${name}=`)) ? env : [...env, `${name}=${value}`];
}

/** Programs of other users than root start with none, but may gain them by file capabilities. */
function capabilitySets(granted: readonly string[], user: OciUser) {
  const effective = user.uid === 0 ? [...granted] : [];
  return { bounding: [...granted], effective, permitted: effective, inheritable: [] };
}

function namespaces(input: SpecInput): OciSpec['linux']['namespaces'] {
  const { CgroupnsMode, IpcMode, PidMode, UTSMode } = input.hostConfig;
  const list: OciSpec['linux']['namespaces'] = [{ type: 'mount' }];
  if (!isHost(PidMode)) list.push(namespace('pid', input.pidnsPath));
  if (!isHost(IpcMode)) list.push(namespace('ipc', input.ipcnsPath));
  if (!isHost(UTSMode)) list.push({ type: 'uts' });
  if (input.netnsPath) list.push({ type: 'network', path: input.netnsPath });
  const ownCgroups = CgroupnsMode ? CgroupnsMode === 'private' : input.features.cgroupVersion === 2;
  if (ownCgroups) list.push({ type: 'cgroup' });
  if (input.features.timeNamespaces) list.push({ type: 'time' });
  return list;
}

const namespace = (type: string, path: string) => (path ? { type, path } : { type });

const isHost = (mode: unknown): boolean => mode === 'host';

/** Those of the network namespace are set by who makes it. */
function namespacedSysctls({ config, hostConfig }: SpecInput): Record<string, string> {
  const own = Object.entries(hostConfig.Sysctls ?? {}).filter(([key]) => !key.startsWith('net.'));
  // runc knows `domainname` in its configuration only since 1.2.
  const domain = isHost(hostConfig.UTSMode) ? undefined : config.Domainname;
  return { ...(domain ? { 'kernel.domainname': domain } : {}), ...Object.fromEntries(own) };
}

/** A shared or slave mount needs a root that is no more private than itself. */
function propagationOf(mounts: readonly OciMount[]): { rootfsPropagation?: string } {
  const has = (kind: string) =>
    mounts.some(({ options }) => options.includes(kind) || options.includes(`r${kind}`));
  if (has('shared')) return { rootfsPropagation: 'shared' };
  if (has('slave')) return { rootfsPropagation: 'rslave' };
  return {};
}
