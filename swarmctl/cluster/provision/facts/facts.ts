import type { Info } from '../../../../common/api/docker/objects.ts';
import type { Programs } from './programs.ts';

export interface Address {
  readonly ip: string;
  readonly prefix: number;
  readonly device: string;
  readonly mtu: number;
}

export interface Listener {
  readonly protocol: string;
  readonly port: number;
  /** The address that it is bound to. */
  readonly ip: string;
  /** Empty for a socket of the kernel, such as VXLAN's. */
  readonly process: string;
}

/** What the scripts report. */
export interface SystemFacts {
  readonly hostname: string;
  /** Clones of one image may share it. */
  readonly machineId: string;
  /** The boot ID and network namespace: equal only for the same running machine. */
  readonly instance: string;
  readonly os: { readonly id: string; readonly version: string; readonly name: string };
  readonly isDebianLike: boolean;
  readonly kernel: string;
  /** As dpkg names it. */
  readonly architecture: string;
  /** Of the login user. */
  readonly groups: readonly string[];
  /** The swarm-ts package; not configured after an interrupted installation. */
  readonly package: { readonly version: string; readonly isConfigured: boolean } | undefined;
  readonly has: ReadonlySet<Trait>;
  readonly disks: readonly { readonly path: string; readonly freeBytes: number }[];
  readonly memoryBytes: number;
  readonly cgroups: readonly string[];
  readonly missingKernelFeatures: readonly string[];
  readonly addresses: readonly Address[];
  readonly listeners: readonly Listener[];
}

export type Trait =
  | ('apt-get' | 'perl' | 'buildah' | 'swarmd' | 'systemd')
  // Optional kernel features.
  | 'wireguard'
  // Running processes.
  | ('daemon' | 'installer' | 'dockerd')
  // State on disk.
  | ('membership' | 'daemon-at-boot' | 'docker-swarm-at-boot');

export interface Facts extends SystemFacts {
  /** The machine's SSH destination. */
  readonly name: string;
  readonly user: string;
  readonly sshAddress: string;
  readonly sshPort: number;
  /** The machine's clock minus the client's, and the uncertainty of that. */
  readonly clock: { readonly offsetMs: number; readonly errorMs: number };
  /** Undefined unless swarmd runs and responds. */
  readonly info: Info | undefined;
  readonly isInDockerSwarm: boolean;
  /** Undefined without apt. */
  readonly programs?: Programs | undefined;
}

export function parseFacts(output: string): SystemFacts {
  const lines = output.split('\n').map((line) => line.trim().split(/\s+/));
  const all = (key: string) => lines.filter(([first]) => first === key).map((l) => l.slice(1));
  const words = (key: string) => all(key)[0] ?? [];
  const text = (key: string) => words(key).join(' ');
  const [status, version] = words('package');
  const isPresent = version && status !== 'config-files';
  return {
    hostname: text('hostname'),
    machineId: text('machine-id'),
    instance: text('instance'),
    os: { id: text('os'), version: text('os-version'), name: text('os-name') || text('kernel') },
    isDebianLike: /debian|ubuntu/.test(text('os-like')),
    kernel: words('kernel')[1] ?? '',
    architecture: text('architecture'),
    groups: words('groups'),
    package: isPresent ? { version, isConfigured: status === 'installed' } : undefined,
    has: new Set(all('has').flat() as Trait[]),
    disks: all('disk').map(([path = '', free]) => ({ path, freeBytes: Number(free) * 1024 })),
    memoryBytes: Number(words('memory')[0]) * 1024,
    cgroups: words('cgroups').flatMap((name) => name.split(',')),
    missingKernelFeatures: all('missing').flat(),
    addresses: all('address').map(([ip = '', prefix, device = '', mtu]) => {
      return { ip, prefix: Number(prefix), device, mtu: Number(mtu) };
    }),
    listeners: all('listener').map(([protocol = '', port, ip = '', ...name]) => {
      return { protocol, port: Number(port), ip, process: name.join(' ') };
    }),
  };
}
