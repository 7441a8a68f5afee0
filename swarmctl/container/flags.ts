import { type Command, InvalidArgumentError, Option } from 'commander';
import type { DeviceRequest } from '../../common/docker/containers/devices.ts';
import { type NetworkOption, parseContainerNetwork } from '../options/container-networks.ts';
import { type PortMapping, parseExpose, parseMapping } from '../options/container-ports.ts';
import {
  DEVICE_SYNTAX,
  parseDevice,
  parseGpus,
  parseHost,
  parseRestart,
  parseStream,
  parseVolume,
  type RestartPolicy,
  type VolumeOption,
} from '../options/container-values.ts';
import { aliasFlag, refuseContentTrust, refuseFlag } from '../options/docker-flags.ts';
import { ENV } from '../options/environment.ts';
import { addHealthFlags, type HealthFlags } from '../options/health.ts';
import { MOUNT } from '../options/mount.ts';
import {
  collect,
  collectParsed,
  parseBoolean,
  parseBytes,
  parseInteger,
} from '../options/parse.ts';
import { parseDetachKeys } from './detach-keys.ts';
import { addResourceFlags, type ResourceFlags } from './resources.ts';

const PULL_POLICIES = ['always', 'missing', 'never'] as const;

/** Options of `run` and `create`. */
export interface CreateFlags extends HealthFlags, ResourceFlags {
  addHost: string[];
  annotation: string[];
  attach: string[];
  capAdd: string[];
  capDrop: string[];
  cgroupns?: string;
  cidfile?: string;
  device: string[];
  deviceCgroupRule: string[];
  gpus: DeviceRequest[];
  dns: string[];
  dnsOption: string[];
  dnsSearch: string[];
  domainname?: string;
  entrypoint?: string;
  env: string[];
  envFile: string[];
  expose: string[];
  groupAdd: string[];
  hostname?: string;
  init?: boolean;
  interactive?: boolean;
  ip?: string;
  ip6?: string;
  ipc?: string;
  link: string[];
  linkLocalIp?: string[];
  label: string[];
  labelFile: string[];
  logDriver?: string;
  logOpt: string[];
  macAddress?: string;
  mount: Record<string, unknown>[];
  name?: string;
  network: NetworkOption[];
  networkAlias: string[];
  pid?: string;
  platform?: string;
  privileged?: boolean;
  publish: PortMapping[];
  publishAll?: boolean;
  pull: (typeof PULL_POLICIES)[number];
  quiet?: boolean;
  readOnly?: boolean;
  restart?: RestartPolicy;
  rm?: boolean;
  securityOpt: string[];
  shmSize?: number;
  stopSignal?: string;
  stopTimeout?: number;
  runtime?: string;
  sysctl: string[];
  tmpfs: string[];
  tty?: boolean;
  user?: string;
  userns?: string;
  uts?: string;
  volume: VolumeOption[];
  volumeDriver?: string;
  volumesFrom: string[];
  workdir?: string;
}

export interface RunFlags extends CreateFlags {
  detach?: boolean;
  detachKeys?: string;
  sigProxy: boolean;
}

export const DETACH_KEYS = [
  '--detach-keys <keys>',
  'key sequence that detaches from the container (default: ctrl-p,ctrl-q)',
  checkDetachKeys,
] as const;

function checkDetachKeys(text: string): string {
  try {
    parseDetachKeys(text);
    return text;
  } catch (error) {
    throw new InvalidArgumentError((error as Error).message);
  }
}

export const SIG_PROXY = [
  '--sig-proxy <bool>',
  'forward signals to the container process',
  parseBoolean,
  true,
] as const;

export function addRunFlags(command: Command): Command {
  return addCreateFlags(command)
    .option('-d, --detach', 'run in the background and print the container ID')
    .option(...DETACH_KEYS)
    .option(...SIG_PROXY);
}

export function addCreateFlags(command: Command): Command {
  addProcessFlags(command);
  addNetworkFlags(command);
  addStorageFlags(command);
  addResourceFlags(command);
  addNamespaceFlags(command);
  addSecurityFlags(command);
  addRefusedFlags(command);
  return addHealthFlags(command).helpOption('--help', 'display help for command');
}

function addProcessFlags(command: Command): void {
  command
    .option(
      '-a, --attach <stream>',
      'attach to a stream: stdin, stdout or stderr',
      collectParsed(parseStream),
      [],
    )
    .option('--annotation <key=value>', 'pass an annotation to the OCI runtime', collect, [])
    .option('--cidfile <file>', 'write the container ID to a file')
    .option('--entrypoint <command>', "override the image's ENTRYPOINT")
    .option(...ENV)
    .option('--env-file <file>', 'read environment variables from a file', collect, [])
    .option('--init', 'run an init process that reaps zombies')
    .option('-i, --interactive', 'keep stdin open')
    .option('-l, --label <key=value>', 'set a label', collect, [])
    .option('--label-file <file>', 'read labels from a file', collect, [])
    .option(
      '--log-driver <name>',
      'log driver: json-file, local, journald, syslog, fluentd, gelf or none',
    )
    .option('--log-opt <key=value>', 'set a log driver option', collect, [])
    .option('--name <name>', 'container name')
    .option('--platform <os/arch>', 'image platform, e.g. linux/amd64')
    .addOption(
      new Option('--pull <when>', 'image pull policy').choices(PULL_POLICIES).default('missing'),
    )
    .option('-q, --quiet', 'do not print pull progress')
    .option(
      '--restart <policy>',
      'restart policy: no (default), always, unless-stopped or on-failure[:MAX-RETRIES]',
      parseRestart,
    )
    .option('--rm', 'remove the container when it exits')
    .option('--stop-signal <signal>', 'signal sent to stop the container')
    .option(
      '--stop-timeout <seconds>',
      'seconds to wait after the stop signal before SIGKILL',
      parseInteger,
    )
    .option('-t, --tty', 'allocate a pseudo-terminal (TTY)')
    .option('-u, --user <name|uid[:group|gid]>', 'user, and optionally group, to run as')
    .option('-w, --workdir <path>', 'working directory in the container');
}

function addNetworkFlags(command: Command): void {
  command
    .option('--add-host <host:ip>', 'add an /etc/hosts entry', collectParsed(parseHost), [])
    .option('--dns <ip>', 'add a DNS server', collect, [])
    .option('--dns-option <option>', 'add a resolv.conf option', collect, [])
    .option('--dns-search <domain>', 'add a DNS search domain', collect, [])
    .option('--domainname <name>', 'NIS domain name')
    .option(
      '--expose <port>',
      'expose a port or port range without publishing it',
      collectParsed(parseExpose),
      [],
    )
    .option('-h, --hostname <name>', 'container hostname')
    .option('--ip <address>', 'static IPv4 address')
    .option('--ip6 <address>', 'static IPv6 address')
    .option('--link <container[:alias]>', 'reach another container under an alias', collect, [])
    .option(
      '--link-local-ip <address>',
      'add a link-local address, on a local bridge network',
      collect,
      [],
    )
    .option('--mac-address <address>', 'MAC address')
    .option(
      '--network <network>',
      'connect to a network: NAME, or name=…,alias=…,ip=…',
      collectParsed(parseContainerNetwork),
      [],
    )
    .option('--network-alias <name>', 'add a DNS alias on the network', collect, [])
    .option(
      '-p, --publish <port>',
      'publish a port: [[IP:][HOST]:]CONTAINER[/PROTOCOL]',
      collectParsed(parseMapping),
      [],
    )
    .option('-P, --publish-all', 'publish all exposed ports on ephemeral host ports');
  aliasFlag(command, '--dns-opt', '--dns-option');
  aliasFlag(command, '--net', '--network');
  aliasFlag(command, '--net-alias', '--network-alias');
}

function addStorageFlags(command: Command): void {
  command
    .option('--device <device>', `add a device: ${DEVICE_SYNTAX}`, collectParsed(parseDevice), [])
    .option(
      '--device-cgroup-rule <rule>',
      'allow access to devices, e.g. "c 189:* rw"',
      collect,
      [],
    )
    .option(
      '--gpus <gpus>',
      'add GPUs through CDI: all, a count, or device=ID[,ID…]',
      collectParsed(parseGpus),
      [],
    )
    .option(...MOUNT)
    .option('--read-only', 'mount the root file system read-only')
    .option('--shm-size <bytes>', 'size of /dev/shm, e.g. 128m (default: 64m)', parseBytes)
    .option('--tmpfs <path[:options]>', 'mount a tmpfs', collect, [])
    .option(
      '-v, --volume <volume>',
      'mount a volume or host path: [SOURCE:]TARGET[:OPTIONS]',
      collectParsed(parseVolume),
      [],
    )
    .option('--volume-driver <name>', 'driver of new volumes: only local')
    .option(
      '--volumes-from <container[:ro]>',
      "mount another container's volumes and binds",
      collect,
      [],
    );
}

function addNamespaceFlags(command: Command): void {
  command
    .option('--cgroupns <mode>', 'cgroup namespace: host or private (default on cgroup v2)')
    .option('--ipc <mode>', 'IPC namespace: private, shareable, none, host or container:NAME')
    .option('--pid <mode>', 'PID namespace to join: host or container:NAME')
    .option('--userns <mode>', 'user namespace: only host, which is the default')
    .option('--uts <mode>', 'UTS namespace to join: host');
}

function addRefusedFlags(command: Command): void {
  refuseContentTrust(command);
  refuseFlag(
    command,
    '--isolation <mode>',
    'it is for Windows containers; for a sandbox, use --runtime',
    ['default'],
  );
  refuseFlag(
    command,
    '--storage-opt <key=value>',
    'the root file system has no quota; use --read-only and --tmpfs PATH:size=SIZE',
  );
  refuseFlag(
    command,
    '--use-api-socket',
    'it gives the container root on the node and your registry credentials; use "service create --api-socket ROLE", or mount the socket with --volume',
  );
}

function addSecurityFlags(command: Command): void {
  command
    .option('--cap-add <capability>', 'add a Linux capability', collect, [])
    .option('--cap-drop <capability>', 'drop a Linux capability', collect, [])
    .option('--group-add <group>', 'add a supplementary group', collect, [])
    .option('--privileged', 'grant all Linux capabilities and access to host devices')
    .option('--runtime <name>', "OCI runtime (default: the node's default runtime)")
    .option(
      '--security-opt <option>',
      'set a security option: no-new-privileges, seccomp=…',
      collect,
      [],
    )
    .option('--sysctl <key=value>', 'set a kernel parameter (sysctl)', collect, []);
}
