import { Argument, type Command } from 'commander';
import ipaddr from 'ipaddr.js';
import { VERSION } from '../../common/base/version.ts';
import { DEFAULT_LOG_DRIVER, LOG_DRIVERS } from '../../common/docker/logs/log-config.ts';
import { PflagCommand } from '../../common/formats/flags/pflag-command.ts';
import { isPort } from '../../common/net/port.ts';
import { CDI_SPEC_DIRS, OciRuntimes } from '../../worker/index.ts';
import { parseGenericResources } from '../machine/generic-resources.ts';
import { metricsAddress, parseHost } from './api-addresses.ts';
import { DaemonOption, LIST_SEPARATOR } from './daemon-option.ts';
import { type DashboardOptions, dashboardOptions } from './dashboard-options.ts';
import { type DnsOptions, dnsOptions } from './dns-options.ts';
import { ageMs, checkPercent, type ImageGcOptions } from './image-gc.ts';
import { type RegistryOptions, registryOptions } from './registry-options.ts';
import { TASK_LOG_OPTIONS, type TaskLogOptions } from './task-log-options.ts';
import { type UserApiOptions, userApiOptions } from './user-api-options.ts';

/** The settings of `swarmd`, of its command line and its file. */
export interface DaemonOptions
  extends DashboardOptions,
    DnsOptions,
    ImageGcOptions,
    TaskLogOptions,
    RegistryOptions,
    UserApiOptions {
  readonly stateDir: string;
  readonly runDir: string;
  /** unix:///path, tcp://host:port or fd://; the first is for `swarmctl`. */
  readonly host: readonly string[];
  /** Of the API's sockets. */
  readonly group?: string;
  /** Socket of a containerd that runs already; without it swarmd starts one of its own. */
  readonly containerd?: string;
  readonly label: readonly string[];
  /** `kind=value`, checked. */
  readonly nodeGenericResource: readonly string[];
  readonly cgroupParent: string;
  /** `name=path` or `name=shim`, checked. */
  readonly addRuntime: readonly string[];
  readonly defaultRuntime: string;
  readonly cdiSpecDir: readonly string[];
  readonly balancer: (typeof BALANCERS)[number];
  readonly gossipPort: number;
  /** `true`: all traffic is forwarded, even where the daemon enabled IP forwarding. */
  readonly ipForwardNoDrop: string;
  readonly logLevel: string;
  readonly logDriver: string;
  /** `key=value` */
  readonly logOpt: readonly string[];
  /** `false`: managers do not use the engine of this node, and it serves no API of the cluster. */
  readonly clusterApi: string;
  /** `false`: this node neither takes images from other nodes nor gives them any. */
  readonly imageExchange: string;
  /** host:port; without it, metrics are at /metrics of the API alone. */
  readonly metricsAddr?: string;
  readonly tlscacert?: string;
  readonly tlscert?: string;
  readonly tlskey?: string;
}

export const DEFAULT_FILE = '/etc/swarm/swarmd.yaml';
const BALANCERS = ['nftables', 'ipvs'] as const;
const LEVELS = ['trace', 'debug', 'info', 'warn', 'error'];
const checkTruth = oneOf(['true', 'false']);

/** What the flags, the keys of the file, the help and the manual are made of. */
export const daemonOptions: readonly DaemonOption[] = [
  new DaemonOption('--state-dir <path>', 'directory for persistent state', {
    value: '/var/lib/swarm',
  }),
  new DaemonOption(
    '--run-dir <path>',
    'directory for sockets and runtime state that need not survive a reboot',
    {
      value: '/run/swarm',
    },
  ),
  new DaemonOption(
    '-H, --host <address>',
    'API listen address: unix:///path, tcp://host:port, or fd:// for systemd socket activation ' +
      '(default: the sockets passed by systemd, otherwise swarmd.sock in --run-dir)',
    {
      isList: true,
      separator: /[\s,]+(?=\w+:\/\/)/,
      check: parseHost,
      example: '[unix:///run/swarm/swarmd.sock, "tcp://127.0.0.1:2375"]',
    },
  ),
  new DaemonOption(
    '--group <name>',
    'group that may use the API sockets; membership is equivalent to root access (default: swarm, if it exists)',
    { example: 'swarm' },
  ),
  new DaemonOption(
    '--tlscacert <file>',
    'CA certificate used to verify client certificates on TCP listeners',
    { example: '/etc/swarm/ca.pem' },
  ),
  new DaemonOption('--tlscert <file>', 'server certificate for TCP listeners', {
    example: '/etc/swarm/cert.pem',
  }),
  new DaemonOption('--tlskey <file>', 'private key of the server certificate', {
    example: '/etc/swarm/key.pem',
  }),
  ...userApiOptions,
  ...dashboardOptions,
  new DaemonOption(
    '--containerd <socket>',
    'socket of an existing containerd (default: start a private one)',
    {
      example: '/run/containerd/containerd.sock',
    },
  ),
  new DaemonOption(
    '--insecure-registry <host>',
    'registry, as host[:port] or CIDR, that may use unverified TLS or plain HTTP',
    {
      isList: true,
      isLive: true,
      separator: LIST_SEPARATOR,
      normalize: (text) => text.toLowerCase().replace(/^https?:\/\/|\/$/g, ''),
      check: checkRegistry,
      example: '["registry.example:5000", 10.1.0.0/16]',
    },
  ),
  ...registryOptions,
  new DaemonOption('--label <key=value>', 'set an engine label on this node', {
    isList: true,
    isLive: true,
    check: checkLabel,
    example: '{rack: a12, disk: ssd}',
  }),
  new DaemonOption(
    '--node-generic-resource <kind=value>',
    'generic resource that services can reserve on this node: a device (gpu=vendor.com/gpu=0, tty=/dev/ttyUSB0), another name (seat=A1) or a count (disk=3)',
    {
      isList: true,
      isLive: true,
      check: (_, all) => void parseGenericResources(all),
      example: '{gpu: [GPU-1, GPU-2], disk: 3}',
    },
  ),
  new DaemonOption(
    '--cdi-spec-dir <path>',
    `directory of CDI specs; a later one takes precedence (default: ${CDI_SPEC_DIRS.join(', ')})`,
    { isList: true, check: checkAbsolute, example: '[/etc/cdi, /opt/cdi]' },
  ),
  new DaemonOption(
    '--add-runtime <name=path>',
    'additional OCI runtime: a program with the command line of runc, or a containerd shim',
    {
      isList: true,
      check: (_, added) => void new OciRuntimes({ added }),
      example: '{crun: /usr/bin/crun, kata: io.containerd.kata.v2}',
    },
  ),
  new DaemonOption('--default-runtime <name>', 'OCI runtime of tasks and of new containers', {
    value: 'runc',
  }),
  new DaemonOption(
    '--cgroup-parent <path>',
    'parent cgroup of all containers, or a systemd slice',
    {
      value: '/swarm',
    },
  ),
  new DaemonOption(
    '--balancer <nftables|ipvs>',
    'load balancer for service VIPs and published ports; ipvs requires the ip_vs kernel module',
    { value: 'nftables', check: oneOf(BALANCERS) },
  ),
  new DaemonOption(
    '--ip-forward-no-drop <true|false>',
    'let the host route between its networks even if the daemon enabled IP forwarding; ' +
      'if false, such a host forwards only the traffic of containers and VMs',
    { value: 'false', check: checkTruth },
  ),
  ...dnsOptions,
  new DaemonOption('--gossip-port <port>', 'port for gossip between nodes, 1 to 65535', {
    value: 7946,
    check: checkPort,
  }),
  new DaemonOption(
    '--cluster-api <true|false>',
    "let managers use this node's engine; on a manager, also serve the cluster API on cluster.sock " +
      'in --run-dir and on the port of each TLS listener plus 1000',
    { value: 'true', check: checkTruth },
  ),
  new DaemonOption(
    '--image-exchange <true|false>',
    'exchange images with other nodes; if false, images are pulled ' + 'from registries only',
    { value: 'true', check: checkTruth },
  ),
  new DaemonOption(
    '--image-gc <true|false>',
    'remove unused images and build cache that can be pulled or built again',
    { value: 'true', isLive: true, check: checkTruth },
  ),
  new DaemonOption(
    '--image-gc-high-threshold <percent>',
    'disk usage at which image garbage collection starts',
    { value: 85, isLive: true, check: checkPercent },
  ),
  new DaemonOption(
    '--image-gc-low-threshold <percent>',
    'disk usage below which image garbage collection stops',
    { value: 80, isLive: true, check: checkPercent },
  ),
  new DaemonOption(
    '--image-gc-min-age <duration>',
    'how long an image must be unused before it is collected',
    { value: '10m', isLive: true, check: (value) => void ageMs(value) },
  ),
  new DaemonOption('--build-cache-max-age <duration>', 'how long unused build cache is kept', {
    value: '168h',
    isLive: true,
    check: (value) => void ageMs(value),
  }),
  new DaemonOption(
    '--metrics-addr <host:port>',
    'also serve /metrics on this TCP address, without the rest of the API',
    { check: (value) => void metricsAddress(value), example: '127.0.0.1:9323' },
  ),
  new DaemonOption(
    '--log-driver <name>',
    `default log driver of new containers: ${LOG_DRIVERS.join(', ')} or none`,
    { value: DEFAULT_LOG_DRIVER, isLive: true, check: oneOf([...LOG_DRIVERS, 'none']) },
  ),
  new DaemonOption('--log-opt <key=value>', 'default option of that log driver', {
    isList: true,
    isLive: true,
    check: checkLabel,
    example: '{max-size: 50m, max-file: 3}',
  }),
  ...TASK_LOG_OPTIONS,
  new DaemonOption('--log-level <level>', `log level: ${LEVELS.join(', ')}`, {
    value: 'info',
    isLive: true,
    normalize: (text) => text.trim().toLowerCase().replace('warning', 'warn'),
    check: oneOf(LEVELS),
  }),
];

export function createDaemonCommand(): Command {
  const command = new PflagCommand('swarmd')
    .description('Run a swarm node: manage its containers and swarm membership, and serve the API.')
    .addArgument(
      new Argument(
        '[action]',
        'instead of running the daemon: shutdown stops all containers and the daemon before a ' +
          'host shutdown; tear-down removes what a stopped daemon left in the kernel; validate checks the configuration',
      ).choices(['shutdown', 'tear-down', 'validate']),
    )
    .version(VERSION, '--version', 'print the version')
    .option(
      '--config <file>',
      `YAML configuration file (default: ${DEFAULT_FILE}, if it exists); ` +
        'a command-line option overrides the same key in the file, and replaces a list entirely',
    );
  for (const option of daemonOptions) command.addOption(option);
  return command;
}

function checkAbsolute(value: string): void {
  if (!value.startsWith('/')) throw new Error('Expected an absolute path.');
}

function checkLabel(value: string): void {
  if (!/^[^=]+=/.test(value)) throw new Error('Expected key=value.');
}

function checkRegistry(value: string): void {
  if (/^[\w.:[\]%-]+$/.test(value) || ipaddr.isValidCIDR(value)) return;
  throw new Error('Expected host[:port] or a CIDR.');
}

function checkPort(value: string): void {
  const number = Number(value);
  if (/^\d+$/.test(value) && isPort(number)) return;
  throw new Error('Expected a port from 1 to 65535.');
}

function oneOf(choices: readonly string[]): (value: string) => void {
  const expected = choices.length === 2 ? choices.join(' or ') : `one of ${choices.join(', ')}`;
  return (value) => {
    if (!choices.includes(value)) throw new Error(`Expected ${expected}.`);
  };
}

export function ociRuntimesOf({ addRuntime, defaultRuntime }: DaemonOptions): OciRuntimes {
  return new OciRuntimes({ added: addRuntime, defaultName: defaultRuntime });
}
