import type { LimitTable } from './limit.ts';

const KIB = 1024;
const MIB = 1024 * KIB;
const YEAR = 365 * 86_400;

const HOST_NETWORK = 'For a wider range, use `--network host`.';

/**
 * One node's engine. The limits apply to a container together with the defaults of its image, and
 * to the containers of tasks too.
 */
export const ENGINE_LIMITS = {
  // Any field without a limit of its own
  string: {
    subject: 'any other string in a container, exec, volume or image config',
    max: MIB,
    unit: 'characters',
  },
  entries: { subject: 'entries of any other list or map in them', max: 16_384 },
  values: { subject: 'values in one of them, in total', max: 200_000 },
  characters: { subject: 'text in one of them, in total', max: 4 * MIB, unit: 'characters' },

  containerName: { subject: 'name of a container', max: 253, unit: 'characters' },
  arguments: { subject: 'arguments of a command', max: 65_536 },
  argument: {
    subject: 'one argument or environment variable, as Linux allows',
    max: 128 * KIB - 1,
    unit: 'bytes',
    hint: 'Pass large values in a file.',
  },
  duration: {
    subject: 'stop timeout, and durations of a health check',
    max: 100 * YEAR,
    unit: 'seconds',
  },
  terminalSize: { subject: 'rows or columns of a terminal', max: 65_535 },
  detachKeys: { subject: 'keys in a detach sequence', max: 64 },
  seccompProfile: { subject: 'seccomp profile', max: 1_000_000, unit: 'characters' },
  accountFile: {
    subject: '`/etc/passwd` or `/etc/group` of a container',
    max: 8 * MIB,
    unit: 'bytes',
  },
  accountLines: { subject: 'lines of such a file', max: 100_000 },

  mounts: { subject: 'mounts of a container, inherited ones included', max: 2_048 },
  fsHelpers: {
    subject: 'concurrent operations on one NFS, CIFS or FUSE mount; further ones wait',
    max: 4,
  },
  devices: { subject: 'devices of a container, and I/O limits of one kind', max: 1_024 },
  volumesFrom: { subject: 'containers in `--volumes-from`', max: 64 },
  path: { subject: 'path of a mount or of the working directory', max: 4_095, unit: 'bytes' },
  pathComponent: {
    subject: 'name of a volume, or one component of such a path',
    max: 255,
    unit: 'bytes',
  },

  exposedPorts: {
    subject: 'exposed ports of a container, with ranges expanded',
    max: 65_536,
    hint: 'Expose a narrower range in the image or with `--expose`.',
  },
  portBindings: { subject: 'port bindings of a container', max: 32_768, hint: HOST_NETWORK },
  portDescriptors: {
    subject: "percentage of the daemon's open-file limit up to which it binds published ports",
    max: 80,
    hint: `${HOST_NETWORK} Or raise \`LimitNOFILE\` of swarmd.`,
  },
  networks: { subject: 'networks of a container', max: 256 },
  aliases: { subject: 'aliases of a container on a local network', max: 1_024 },
  overlayAliases: { subject: 'aliases of a container on an overlay network', max: 63 },
  linkLocalIps: { subject: 'link-local addresses of a container on a network', max: 64 },
  links: { subject: 'links of a container', max: 1_024 },
  linkVariables: {
    subject: 'environment variables that links add to a container',
    max: 2 * MIB,
    unit: 'characters',
    hint: 'Use a user-defined network instead of `--link`.',
  },
  networkName: { subject: 'name of a local network', max: 255, unit: 'characters' },
  networkSubnets: { subject: 'subnets in the request for a local network', max: 64 },
  networkSize: {
    subject: 'labels, options and addresses of a local network, as JSON',
    max: 256 * KIB,
    unit: 'characters',
  },

  logFiles: { subject: 'log option `max-file`', max: 1_000, hint: 'Raise `max-size` instead.' },
  logBuffer: { subject: 'log option `max-buffer-size`', max: 1024 * 1024 * KIB, unit: 'bytes' },
  logTag: { subject: 'log option `tag`, expanded', max: 64 * KIB, unit: 'characters' },
  patternCpu: {
    subject: 'CPU time for matching user-supplied regular expressions or `.dockerignore` patterns',
    max: 0.25,
    unit: 'seconds',
    hint: 'Simplify the pattern: avoid nested or long runs of repetition.',
  },
} as const satisfies LimitTable;

/** Moves, backups and restores of volumes. */
export const TRANSFER_LIMITS = {
  record: {
    subject: 'path, extended attributes or labels in one record',
    max: 8 * MIB,
    unit: 'bytes',
  },
  index: {
    subject: "the destination's list of files and block hashes, which the source reads",
    max: 2_048 * MIB,
    unit: 'bytes',
  },
  stagingAge: {
    subject: 'time for which a node keeps the data of an abandoned move',
    max: 86_400,
    unit: 'seconds',
  },
  snapshotAge: {
    subject: 'time for which a node keeps an unused snapshot as the base of the next',
    max: 8 * 86_400,
    unit: 'seconds',
  },
  lineage: { subject: 'moves after which an old copy is still recognized as superseded', max: 64 },
} as const satisfies LimitTable;
