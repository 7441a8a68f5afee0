import { type Command, InvalidArgumentError, Option } from 'commander';
import { shellWords } from '../../../common/formats/shell-words.ts';
import { refuseFlag } from '../../options/docker-flags.ts';
import { addHealthFlags, type HealthFlags } from '../../options/health.ts';
import {
  collect,
  parseBytes,
  parseCount,
  parseCpus,
  parseDecimal,
  parseDuration,
  parseInteger,
} from '../../options/parse.ts';
import { DRY_RUN } from '../dry-run.ts';
import { TAKE_ROUTES } from '../routes.ts';
import { addCronFlags, type CronFlags } from './cron-flags.ts';
import { addPolicyFlags, type PolicyFlags } from './policy-flags.ts';

const oneOf = (flags: string, text: string, choices: readonly string[]) =>
  new Option(flags, text).choices(choices);

const ACTIONS = ['pause', 'continue', 'rollback'];
const ORDERS = ['stop-first', 'start-first'];

/** Options that `service create` and `service update` share: one value each. */
export interface CommonFlags extends HealthFlags, CronFlags, PolicyFlags {
  containerLabel?: string[];
  detach?: boolean;
  dryRun?: boolean;
  takeRoutes?: boolean;
  quiet?: boolean;
  dnsIncludeUnready?: boolean;
  endpointMode?: string;
  entrypoint?: string;
  hostname?: string;
  init?: boolean;
  limitCpu?: number;
  limitMemory?: number;
  limitPids?: number;
  logDriver?: string;
  logOpt?: string[];
  maxConcurrent?: number;
  resolveImage?: boolean;
  oomScoreAdj?: number;
  readOnly?: boolean;
  replicas?: number;
  replicasMaxPerNode?: number;
  reserveCpu?: number;
  reserveMemory?: number;
  restartCondition?: string;
  restartDelay?: number;
  restartMaxAttempts?: number;
  restartWindow?: number;
  rollbackDelay?: number;
  rollbackFailureAction?: string;
  rollbackMaxFailureRatio?: number;
  rollbackMonitor?: number;
  rollbackOrder?: string;
  rollbackParallelism?: number;
  stopGracePeriod?: number;
  stopSignal?: string;
  tty?: boolean;
  updateDelay?: number;
  updateFailureAction?: string;
  updateListenTimeout?: number;
  updateResponseTimeout?: number;
  updateMaxFailureRatio?: number;
  updateMonitor?: number;
  updateOrder?: string;
  updateParallelism?: number;
  user?: string;
  withRegistryAuth?: boolean;
  workdir?: string;
}

export function addCommonFlags(command: Command): Command {
  refuseFlag(command, '--credential-spec <spec>', 'it is for Windows containers');
  refuseFlag(command, '--isolation <name>', 'Linux has only the default isolation', ['default']);
  return addPolicyFlags(addCronFlags(addHealthFlags(command)))
    .option('-d, --detach', 'return without waiting for the service to converge')
    .option(...DRY_RUN)
    .option(...TAKE_ROUTES)
    .option('-q, --quiet', 'do not print progress')
    .addOption(
      oneOf(
        '--endpoint-mode <mode>',
        'service discovery mode: one VIP (the default) or DNS round robin',
        ['vip', 'dnsrr'],
      ),
    )
    .option('--dns-include-unready', 'list tasks in tasks.SERVICE before they are healthy')
    .option('--entrypoint <command>', "override the image's ENTRYPOINT")
    .option('--hostname <name>', 'hostname of the containers')
    .option('--init', 'run an init process in each container to reap zombies')
    .option('--limit-cpu <decimal>', 'CPU limit per task in cores, e.g. 0.5', parseCpus)
    .option('--limit-memory <bytes>', 'memory limit per task, e.g. 512m or 2g', parseBytes)
    .option(
      '--limit-pids <n>',
      'maximum number of processes per task; 0 or -1 for no limit',
      (text) => (text === '-1' ? 0 : parseCount(text)),
    )
    .option('--log-driver <name>', 'log driver for the containers')
    .option('--log-opt <key=value>', 'set a log driver option', collect)
    .option('--max-concurrent <n>', 'maximum number of job tasks that run concurrently', parseCount)
    .option('--no-resolve-image', 'do not resolve the image tag to a digest at the registry')
    .option('--oom-score-adj <n>', 'OOM score adjustment (-1000 to 1000)', parseInteger)
    .option('--read-only', 'mount the root file system read-only')
    .option('--replicas <n>', 'number of tasks to run', parseCount)
    .option(
      '--replicas-max-per-node <n>',
      'maximum number of tasks per node; 0 for no limit',
      parseCount,
    )
    .option('--reserve-cpu <decimal>', 'CPU reservation per task in cores, e.g. 0.5', parseCpus)
    .option('--reserve-memory <bytes>', 'memory reservation per task, e.g. 256m', parseBytes)
    .addOption(
      oneOf(
        '--restart-condition <when>',
        'when to restart a task; defaults to any, or on-failure for jobs',
        ['none', 'on-failure', 'any'],
      ),
    )
    .option(
      '--restart-delay <duration>',
      'delay before a task is restarted (default: 5s)',
      parseDuration,
    )
    .option(
      '--restart-max-attempts <n>',
      'maximum number of restart attempts; 0 (the default) for no limit, or 2 per run of a cron job',
      parseCount,
    )
    .option(
      '--restart-window <duration>',
      'time window in which restart attempts are counted, e.g. 2m',
      parseDuration,
    )
    .option(
      '--stop-grace-period <duration>',
      'time to wait after the stop signal before SIGKILL (default: 10s)',
      parseDuration,
    )
    .option('--stop-signal <signal>', 'signal sent to stop the container')
    .option('-t, --tty', 'allocate a pseudo-terminal (TTY)')
    .option('-u, --user <name|uid[:group|gid]>', 'user, and optionally group, to run as')
    .option('--with-registry-auth', 'send your registry credentials to the nodes')
    .option('-w, --workdir <path>', 'working directory in the container');
}

/** `--update-…` and `--rollback-…`. */
export function addUpdateFlags(command: Command): Command {
  command.option(
    '--update-listen-timeout <duration>',
    'time for a new task to listen on the published ports that the old one served; 0 for no wait (default: 2m30s, more after a slow start)',
    parseDuration,
  );
  command.option(
    '--update-response-timeout <duration>',
    'time for a new task to answer its routes as well as the old one; 0 for no check (default: 30s)',
    parseDuration,
  );
  for (const kind of ['update', 'rollback']) {
    command
      .option(
        `--${kind}-delay <duration>`,
        `delay between ${kind} batches, e.g. 10s (default: 0s)`,
        parseDuration,
      )
      .addOption(
        oneOf(
          `--${kind}-failure-action <action>`,
          `action when the ${kind} fails; defaults to pause`,
          ACTIONS,
        ),
      )
      .option(
        `--${kind}-max-failure-ratio <ratio>`,
        `fraction of tasks that may fail during the ${kind}, 0 to 1 (default: 0)`,
        parseDecimal,
      )
      .option(
        `--${kind}-monitor <duration>`,
        'time to monitor each new task for failure (default: 5s)',
        parseDuration,
      )
      .addOption(
        oneOf(
          `--${kind}-order <order>`,
          'stop the old task first (the default), or start the new task first',
          ORDERS,
        ),
      )
      .option(
        `--${kind}-parallelism <n>`,
        'number of tasks replaced at a time; 0 for all (default: 1)',
        parseCount,
      );
  }
  return command;
}

/** An argument that shells would split: quotes and backslashes as in sh, nothing expanded. */
export function splitCommand(text: string): string[] {
  const words = shellWords(text);
  if (!words) throw new InvalidArgumentError(`"${text}" has an unterminated quote.`);
  return words;
}
