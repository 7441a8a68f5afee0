import { type Command, Option } from 'commander';
import {
  DATA_PATH_ENCRYPTIONS,
  DATA_PATH_FEATURE_LEVEL,
  DATA_PATH_FILTERS,
  type DataPathSpec,
} from '../../../common/api/cluster/data-path.ts';
import type { Info, Swarm } from '../../../common/api/docker/objects.ts';
import { compact } from '../../../common/base/compact.ts';
import { CliError } from '../../base/cli-error.ts';
import { parseBoolean, parseCount, parseDuration, parseInteger } from '../../options/parse.ts';
import { type Context, print } from '../../output/context.ts';
import { type ExternalCaFlag, externalCaOption, readExternalCas } from './external-ca.ts';
import { unlockText, warnOfUnreachable } from './unlock-key.ts';

export interface SpecFlags {
  autolock?: boolean;
  certExpiry?: number;
  dataPathEncryption?: DataPathSpec['Encryption'];
  dataPathFilter?: DataPathSpec['Filter'];
  dispatcherHeartbeat?: number;
  externalCa?: readonly ExternalCaFlag[];
  maxSnapshots?: number;
  snapshotInterval?: number;
  taskHistoryLimit?: number;
}

export function addSpecOptions(command: Command): Command {
  return command
    .addOption(
      new Option('--autolock [true|false]', 'require an unlock key to restart a manager')
        .argParser(parseBoolean)
        .preset('true'),
    )
    .option('--no-autolock', 'disable autolock')
    .option(
      '--cert-expiry <duration>',
      'validity period of node certificates, e.g. 720h (initially 2160h)',
      parseDuration,
    )
    .addOption(
      new Option(
        '--data-path-encryption <mode>',
        'encrypt all overlay traffic between nodes, on the data path port + 3 (initially none)',
      ).choices(DATA_PATH_ENCRYPTIONS),
    )
    .addOption(
      new Option(
        '--data-path-filter <mode>',
        'drop VXLAN from non-members, or only report it (initially enforce)',
      ).choices(DATA_PATH_FILTERS),
    )
    .option(
      '--dispatcher-heartbeat <duration>',
      'interval between node heartbeats (initially 5s)',
      parseDuration,
    )
    .addOption(externalCaOption())
    .option('--max-snapshots <n>', 'no effect: only the newest Raft snapshot is kept', parseCount)
    .option(
      '--snapshot-interval <n>',
      'number of log entries between Raft snapshots (initially 10000)',
      parseCount,
    )
    .option(
      '--task-history-limit <n>',
      'number of terminated tasks to keep per slot (initially 5)',
      parseInteger,
    );
}

type Spec = Swarm['Spec'];

export function emptySpec(): Spec {
  return {
    Labels: null,
    Orchestration: {},
    Raft: { ElectionTick: 0, HeartbeatTick: 0 },
    Dispatcher: {},
    CAConfig: {},
    TaskDefaults: {},
    EncryptionConfig: { AutoLockManagers: false },
  };
}

export async function withFiles<F extends SpecFlags>(flags: F): Promise<F> {
  const { externalCa } = flags;
  return externalCa ? { ...flags, externalCa: await readExternalCas(externalCa) } : flags;
}

export function specOf(flags: SpecFlags, spec: Spec): Spec {
  return {
    ...spec,
    Orchestration: {
      ...spec.Orchestration,
      ...compact({ TaskHistoryRetentionLimit: flags.taskHistoryLimit }),
    },
    Raft: {
      ...spec.Raft,
      ...compact({
        SnapshotInterval: flags.snapshotInterval,
        KeepOldSnapshots: flags.maxSnapshots,
      }),
    },
    Dispatcher: { ...spec.Dispatcher, ...compact({ HeartbeatPeriod: flags.dispatcherHeartbeat }) },
    CAConfig: {
      ...spec.CAConfig,
      ...compact({ NodeCertExpiry: flags.certExpiry, ExternalCAs: flags.externalCa }),
    },
    EncryptionConfig: {
      ...spec.EncryptionConfig,
      ...compact({ AutoLockManagers: flags.autolock }),
    },
    ...(changesDataPath(flags) && {
      DataPath: compact({ Filter: flags.dataPathFilter, Encryption: flags.dataPathEncryption }),
    }),
  };
}

export function changesDataPath({ dataPathEncryption, dataPathFilter }: SpecFlags): boolean {
  return (dataPathEncryption ?? dataPathFilter) !== undefined;
}

/** Throws if the daemon's release would ignore the data path flags. */
export async function requireDataPath(context: Context): Promise<void> {
  const { Swarm } = await context.api.get<Info>('/info');
  if ((Swarm.NodeFeatureLevel ?? 0) >= DATA_PATH_FEATURE_LEVEL) return;
  throw new CliError('--data-path-encryption and --data-path-filter require swarmd 0.4.0 or later');
}

export async function updateSwarm(
  context: Context,
  change: (spec: Spec) => Spec,
  rotate: Record<string, boolean>,
): Promise<void> {
  const swarm = await context.api.get<Swarm>('/swarm');
  await context.api.post('/swarm/update', {
    query: { version: swarm.Version.Index, ...rotate },
    body: change(swarm.Spec),
  });
  const was = swarm.Spec.EncryptionConfig.AutoLockManagers;
  const is = change(swarm.Spec).EncryptionConfig.AutoLockManagers;
  if (is && !was) await printUnlockKey(context);
  if (was && !is) await warnOfUnreachable(context);
}

export async function printUnlockKey(context: Context): Promise<void> {
  const { UnlockKey } = await context.api.get<{ UnlockKey: string }>('/swarm/unlockkey');
  if (UnlockKey) print(context, `\n${unlockText(UnlockKey)}`);
}
