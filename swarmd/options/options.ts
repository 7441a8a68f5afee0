import { Command } from 'commander';
import ipaddr from 'ipaddr.js';
import { VERSION } from '../../common/version.ts';
import { parseGenericResources } from '../machine/generic-resources.ts';
import { checkHost, metricsAddress } from './api-addresses.ts';
import { DaemonOption } from './daemon-option.ts';

/** The settings of `swarmd`, of its command line and its file. */
export interface DaemonOptions {
  readonly stateDir: string;
  readonly runDir: string;
  /** unix:///path, tcp://host:port or fd://; the first is for `swarmctl`. */
  readonly host: readonly string[];
  /** Of the API's sockets. */
  readonly group?: string;
  /** Socket of a containerd that runs already; without it swarmd starts one of its own. */
  readonly containerd?: string;
  readonly insecureRegistry: readonly string[];
  readonly label: readonly string[];
  /** `kind=value`, checked. */
  readonly nodeGenericResource: readonly string[];
  readonly cgroupParent: string;
  readonly balancer: (typeof BALANCERS)[number];
  readonly gossipPort: number;
  readonly logLevel: string;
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

/** What the flags, the keys of the file, the help and the manual are made of. */
export const daemonOptions: readonly DaemonOption[] = [
  new DaemonOption('--state-dir <path>', 'what must survive a reboot', {
    value: '/var/lib/swarm',
  }),
  new DaemonOption('--run-dir <path>', 'sockets and what may be lost at a reboot', {
    value: '/run/swarm',
  }),
  new DaemonOption(
    '-H, --host <address>',
    'where the API is served: unix:///path, tcp://host:port, or fd:// for the sockets that systemd ' +
      'passes (default: these if there are any, or else swarmd.sock in --run-dir)',
    {
      isList: true,
      check: checkHost,
      example: '[unix:///run/swarm/swarmd.sock, "tcp://127.0.0.1:2375"]',
    },
  ),
  new DaemonOption(
    '--group <name>',
    'who may use the API beside root; that makes them root (default: swarm, if there is such a group)',
    { example: 'swarm' },
  ),
  new DaemonOption(
    '--tlscacert <file>',
    'clients of tcp hosts must have a certificate of this CA',
    { example: '/etc/swarm/ca.pem' },
  ),
  new DaemonOption('--tlscert <file>', 'certificate of tcp hosts', {
    example: '/etc/swarm/cert.pem',
  }),
  new DaemonOption('--tlskey <file>', 'its key', { example: '/etc/swarm/key.pem' }),
  new DaemonOption('--containerd <socket>', 'use this containerd instead of starting one', {
    example: '/run/containerd/containerd.sock',
  }),
  new DaemonOption(
    '--insecure-registry <host>',
    'host[:port] or CIDR: a registry reached without verified TLS, or without TLS',
    {
      isList: true,
      isLive: true,
      check: checkRegistry,
      example: '["registry.example:5000", 10.1.0.0/16]',
    },
  ),
  new DaemonOption('--label <key=value>', 'engine label of this node', {
    isList: true,
    isLive: true,
    check: checkLabel,
    example: '{rack: a12, disk: ssd}',
  }),
  new DaemonOption(
    '--node-generic-resource <kind=value>',
    'what services can reserve here: gpu=GPU-1 names one, disk=3 is an amount',
    {
      isList: true,
      isLive: true,
      check: (_, all) => void parseGenericResources(all),
      example: '{gpu: [GPU-1, GPU-2], disk: 3}',
    },
  ),
  new DaemonOption('--cgroup-parent <path>', 'where containers have their control groups', {
    value: '/swarm',
  }),
  new DaemonOption(
    '--balancer <nftables|ipvs>',
    'what chooses a task for a connection to a service; ipvs takes a kernel with the module ip_vs',
    { value: 'nftables', check: checkBalancer },
  ),
  new DaemonOption('--gossip-port <port>', 'port of gossip', { value: 7946, check: checkPort }),
  new DaemonOption(
    '--cluster-api <true|false>',
    'whether managers may use the engine of this node, and, on a manager, whether the engines of all ' +
      'nodes are served as one: on cluster.sock in --run-dir, and 1000 ports above each tcp host with TLS',
    { value: 'true', check: checkTruth },
  ),
  new DaemonOption(
    '--image-exchange <true|false>',
    'whether this node takes images from the other nodes and gives them its own; without it, all come ' +
      'from registries',
    { value: 'true', check: checkTruth },
  ),
  new DaemonOption(
    '--metrics-addr <host:port>',
    'serve /metrics, and nothing else, on a tcp port too',
    { check: (value) => void metricsAddress(value), example: '127.0.0.1:9323' },
  ),
  new DaemonOption('--log-level <level>', `what is logged: ${LEVELS.join(', ')}`, {
    value: 'info',
    isLive: true,
    check: checkLevel,
  }),
];

export function createDaemonCommand(): Command {
  const command = new Command('swarmd')
    .description(
      'The daemon of one node: runs its containers, joins it to a swarm, serves the API.',
    )
    .version(VERSION, '--version', 'print the version')
    .option(
      '--config <file>',
      `a file of these options in YAML (default: ${DEFAULT_FILE}, if it is there); ` +
        'an option of the command line takes the place of the same one there, also of a list',
    );
  for (const option of daemonOptions) command.addOption(option);
  return command;
}

function checkLabel(value: string): void {
  if (!/^[^=]+=/.test(value)) throw new Error('A label is written key=value.');
}

function checkRegistry(value: string): void {
  if (/^[^/\s]+$/.test(value) || ipaddr.isValidCIDR(value)) return;
  throw new Error('A registry is written host[:port], or as a CIDR.');
}

function checkPort(value: string): void {
  const number = Number(value);
  if (/^\d+$/.test(value) && number >= 1 && number <= 65535) return;
  throw new Error('A port is a number from 1 to 65535.');
}

function checkTruth(value: string): void {
  if (!['true', 'false'].includes(value)) throw new Error('It is true or false.');
}

function checkBalancer(value: string): void {
  if (!BALANCERS.some((one) => one === value)) throw new Error('It is nftables or ipvs.');
}

function checkLevel(value: string): void {
  if (!LEVELS.includes(value)) throw new Error(`A level is one of ${LEVELS.join(', ')}.`);
}
