import type { LimitTable } from './limit.ts';

const KIB = 1024;
const MIB = 1024 * KIB;
const HOUR = 3600;
const YEAR = 8766 * HOUR;

const UNUSED = 'Remove those that are no longer used.';
const USE_CONFIG = 'Put large values into a config or a secret.';

/** Limits on what goes into the replicated store. */
export const CLUSTER_LIMITS = {
  // One service
  replicas: { subject: 'replicas of a service', max: 100_000 },
  jobTasks: { subject: 'total or concurrent completions of a job', max: 100_000 },
  cronLabelLength: { subject: 'value of a cron label', max: 512, unit: 'characters' },
  cronHistory: { subject: 'finished runs that a cron job keeps', max: 100 },
  cronDayRules: { subject: 'schedules whose day rule a cron job remembers for rollbacks', max: 20 },
  cronTasks: {
    subject: 'replicas of a cron job, multiplied by its history',
    max: 2_000,
    hint: 'Use fewer replicas or a shorter history.',
  },
  cronActiveRuns: { subject: 'overlapping runs of a cron job; further ones are skipped', max: 10 },
  cronSkipRecords: { subject: 'records of skipped runs that a cron job keeps', max: 20 },
  cronCountedSkips: {
    subject: 'runs that are counted exactly in one outage or suspension',
    max: 50,
  },
  serviceSpecBytes: {
    subject: 'size of a service spec',
    max: 256 * KIB,
    unit: 'bytes',
    hint: USE_CONFIG,
  },
  taskBytes: {
    subject: 'size of a task, with its ports and networks',
    max: MIB,
    unit: 'bytes',
    hint: 'Use fewer networks or ports.',
  },
  serviceTaskBytes: {
    subject: 'size of all tasks of a service: each holds the spec, ports and networks',
    max: 128 * MIB,
    unit: 'bytes',
    hint: 'Use fewer replicas, fewer ports or a smaller spec.',
  },
  serviceFileBytes: {
    subject: 'size of all secrets and configs of a service',
    max: 64 * MIB,
    unit: 'bytes',
  },
  ports: {
    subject: 'published ports of a service',
    max: 16_384,
    hint: 'For a wider range, run the service with --network host.',
  },
  ingressPorts: {
    subject: 'ports of a service in ingress mode',
    max: 5_000,
    hint: 'Publish a wider range with mode=host, or run the service with --network host.',
  },
  ingressPortRanges: {
    subject: 'ranges of consecutive ingress ports of a service: each node has rules for each',
    max: 512,
    hint: 'Publish consecutive ports.',
  },
  ingressPortBytes: {
    subject: 'size of the ingress ports of a service, with their names and addresses',
    max: 62 * KIB,
    unit: 'bytes',
    hint: 'Publish fewer ports, or leave out their names and addresses.',
  },
  portAddresses: { subject: 'addresses and interfaces of a published port', max: 64 },
  allowLabelEntries: { subject: 'entries of the label swarm.ports.allow', max: 64 },
  publicAddresses: { subject: 'public addresses that a node reports', max: 16 },
  serviceNetworks: { subject: 'networks of a service', max: 256 },
  serviceAliases: { subject: 'aliases of a service on one network', max: 128 },
  mounts: { subject: 'mounts of a service', max: 1_024 },
  fileReferences: { subject: 'secrets, or configs, of a service', max: 1_024 },
  constraints: { subject: 'placement constraints, or platforms, of a service', max: 256 },
  preferences: { subject: 'placement preferences of a service', max: 16 },
  genericResources: { subject: 'generic resources that a service reserves', max: 64 },
  sidecars: { subject: 'sidecars of a service', max: 16 },
  hooks: { subject: 'post-start or pre-stop hooks of a container', max: 16 },
  postStartTimeout: { subject: 'timeout of post-start hooks', max: 3_600, unit: 'seconds' },
  optionValue: {
    subject: 'value of a container option of a service, or one entry of it',
    max: 4_096,
    unit: 'characters',
  },
  expression: {
    subject: 'length of a constraint, a placement preference or a hostname template',
    max: 1_024,
    unit: 'characters',
  },
  listEntries: {
    subject: 'entries of any other list or map in a spec: labels, Env, Args, Hosts, options',
    max: 8_192,
  },
  restartAttempts: {
    subject: 'restart attempts of a task',
    max: 10_000,
    hint: 'Use 0 for no limit.',
  },
  duration: {
    subject: 'any delay, window, interval or timeout of a service: 10 years',
    max: 10 * YEAR,
    unit: 'seconds',
  },
  uint32: { subject: 'file modes and health check retries', max: 2 ** 32 - 1 },
  dnsName: { subject: 'name of a service or a network', max: 63, unit: 'characters' },

  // Networks, secrets, configs, nodes
  networkSpecBytes: { subject: 'size of a network spec', max: 64 * KIB, unit: 'bytes' },
  subnets: { subject: 'subnets of a network', max: 64 },
  fixedSubnetShare: {
    subject: "percentage of an address pool or private range in a deployer's fixed subnets",
    max: 25,
  },
  auxAddresses: { subject: 'auxiliary addresses of a network', max: 1_024 },
  fileName: { subject: 'name of a secret or a config', max: 64, unit: 'characters' },
  secretBytes: { subject: 'data of a secret', max: 511_999, unit: 'bytes' },
  configBytes: { subject: 'data of a config', max: 1_023_999, unit: 'bytes' },
  metadataBytes: {
    subject: 'size of a node spec, or of a secret or config without its data',
    max: 64 * KIB,
    unit: 'bytes',
  },
  nodeListeners: { subject: 'listeners of a daemon whose ports are reserved', max: 32 },
  nodeTasks: { subject: 'tasks that the scheduler places on one node', max: 1_000 },
  nodeTaskBytes: {
    subject: 'size of the tasks that the scheduler places on one node',
    max: 8 * MIB,
    unit: 'bytes',
  },
  nodeAttachments: { subject: 'standalone containers of one node on swarm networks', max: 2_000 },
  attachmentNames: { subject: 'aliases and addresses of such a container', max: 128 },
  attachmentName: { subject: 'length of each of them', max: 256, unit: 'characters' },

  // Stacks
  stackServices: { subject: 'services of a stack, with their pre-start steps', max: 1_000 },
  stackObjects: { subject: 'networks, secrets or configs of a stack', max: 1_000 },
  stackDependencies: { subject: 'dependencies of all services of a stack', max: 10_000 },
  scheduleChecks: {
    subject: 'checks of a task against a node in the scheduling of a dry run',
    max: 1_000_000,
    hint: 'Use fewer replicas, and scale up after the deploy.',
  },
  stackHandovers: {
    subject: 'pairs of services between which one deploy hands over data, or part of a limit',
    max: 10_000,
    hint: 'Remove the old services first.',
  },
  volumeGroupBytes: {
    subject:
      'volume names, and constraints, that place a group of services; later ones are ignored',
    max: 2_048,
    unit: 'bytes',
  },
  plannedMounts: { subject: "mounts that a stack's plan lists", max: 2_000 },
  plannedSlots: { subject: 'slots of a service whose data a plan examines', max: 1_000 },
  plannedNodes: { subject: 'nodes that a plan names for one mount', max: 10 },
  preStartSteps: { subject: 'pre-start steps of a service', max: 16 },
  stackServiceBytes: {
    subject: 'size of a service of a stack, with its dependencies and pre-start steps',
    max: MIB,
    unit: 'bytes',
    hint: USE_CONFIG,
  },
  stackSpecBytes: {
    subject: 'size of the service specs of a stack',
    max: 4 * MIB,
    unit: 'bytes',
    hint: USE_CONFIG,
  },
  stackRevisions: { subject: 'revisions that a stack keeps; older ones are dropped', max: 10 },
  stackTimeout: { subject: 'timeout of a deploy: 24 hours', max: 24 * HOUR, unit: 'seconds' },
  stacks: { subject: 'stacks in a swarm', max: 2_000, hint: UNUSED },
  limitedStacks: { subject: 'stacks with limits', max: 2_000, hint: UNUSED },
  stackPortRanges: { subject: "port ranges in a stack's limits", max: 32 },
  totalStackBytes: {
    subject: 'size of the revisions of all stacks in a swarm',
    max: 128 * MIB,
    unit: 'bytes',
    hint: 'Remove the stacks that are no longer used.',
  },

  // The swarm spec
  swarmSpecBytes: { subject: 'size of the swarm spec', max: 256 * KIB, unit: 'bytes' },
  taskHistory: {
    subject: 'task history per slot',
    max: 10_000,
    hint: 'A negative value keeps all tasks.',
  },
  raftReserve: {
    subject: "the Raft log's reserve for a full disk; at most 1/64 of the file system",
    max: 4 * 1024 * 1024,
    unit: 'bytes',
  },
  raftEntries: {
    subject: 'Raft snapshot interval, and log entries kept for slow followers',
    max: 1_000_000,
  },
  oldSnapshots: { subject: 'old Raft snapshots to keep', max: 1_000 },
  raftTicks: { subject: 'Raft election and heartbeat ticks', max: 10_000 },
  heartbeatPeriod: {
    subject: 'dispatcher heartbeat period: 24 hours, and at least 100 ms',
    max: 24 * HOUR,
    unit: 'seconds',
  },
  certificateExpiry: {
    subject: 'validity of node certificates: 100 years, and at least 1 hour',
    max: 100 * YEAR,
    unit: 'seconds',
  },
  externalCas: { subject: 'external CAs', max: 32 },
  addressPools: { subject: 'default address pools', max: 256 },

  // The whole swarm
  services: { subject: 'services in a swarm', max: 20_000, hint: UNUSED },
  networks: { subject: 'networks in a swarm', max: 10_000, hint: UNUSED },
  files: { subject: 'secrets, or configs, in a swarm', max: 50_000, hint: UNUSED },
  totalFileBytes: {
    subject: 'size of all secrets, or of all configs, in a swarm',
    max: 128 * MIB,
    unit: 'bytes',
    hint: UNUSED,
  },
  totalTasks: {
    subject: 'tasks that all services of a swarm ask for',
    max: 120_000,
    hint: 'Scale down or remove other services.',
  },
  totalTaskBytes: {
    subject: 'size of the tasks that all services of a swarm ask for',
    max: 256 * MIB,
    unit: 'bytes',
    hint: 'Scale down or remove other services.',
  },
  totalSpecBytes: {
    subject: 'size of all service specs in a swarm',
    max: 64 * MIB,
    unit: 'bytes',
    hint: UNUSED,
  },
  totalPorts: { subject: 'published ports of all services in a swarm', max: 200_000 },
  rebalanceMoves: {
    subject: 'moves of one rebalance',
    max: 10_000,
    hint: 'Rebalance again for more.',
  },
  storedTasks: {
    subject: 'tasks in the store; beyond it task history is dropped and no service grows',
    max: 160_000,
  },
  objectBytes: {
    subject: 'size of one stored object',
    max: 1.5 * MIB - KIB,
    unit: 'bytes',
  },
} as const satisfies LimitTable;

/** A shorter period would have healthy nodes marked down and their tasks replaced. */
export const HEARTBEAT_PERIOD_MIN_MS = 100;

export const MIN_CERTIFICATE_VALIDITY_MS = 3_600_000;
