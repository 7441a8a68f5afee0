import type { ServiceObject, TaskObject } from '../../../common/api/docker/objects.ts';
import { shellWord } from '../../../common/base/text.ts';
import { CliError } from '../../base/cli-error.ts';
import { type ApiClient, filtersQuery } from '../../client/client.ts';
import type { ComposeOptions } from '../../compose/cli.ts';
import { type Context, print } from '../../output/context.ts';
import { escapeLine } from '../../output/text-output.ts';
import { type Choices, nodeName, type Source, type Target } from './model.ts';
import type { Batch, Writer } from './plan/batch.ts';
import type { CopiedBind } from './plan/data-uses.ts';
import type { Plan } from './plan/plan.ts';
import { unique } from './plan/scope.ts';
import type { Workload } from './plan/workloads.ts';
import type { Engine, SourceFlags } from './source/connect.ts';

export interface MigrateFlags extends Choices, SourceFlags, ComposeOptions {
  readonly back?: boolean;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  readonly withRegistryAuth?: boolean;
}

/** What differs between a Docker Swarm and a Compose project as the source. */
export interface SourceControl {
  /** The service as it is now. */
  inspect(serviceId: string): Promise<{ service: ServiceObject; tasks: readonly TaskObject[] }>;
  /** Records how the writers ran, and makes them stop. Can be repeated. */
  stop(session: Session, writers: readonly Writer[]): Promise<void>;
  /** Starts writers that have stopped, and resolves once they run. */
  start(session: Session, writers: readonly Writer[]): Promise<void>;
  /** Whether a task ended by SIGKILL. */
  wasKilled(session: Session, workload: Workload): Promise<boolean>;
}

/** Creates a batch's services: from the source's specs, or from a Compose file. */
export interface Deployer {
  /** Changes nothing. Throws what would keep the services from running. */
  check(session: Session, batch: Batch, plan: Plan): Promise<void>;
  /** Provides the images, and checks again. Returns the function that starts the services. */
  prepare(session: Session, batch: Batch): Promise<() => Promise<void>>;
  /** The `filesDigest` of the files that it would deploy in place of a host path. */
  digestOf?(bind: CopiedBind): string | undefined;
}

/** The connections and surveys of one run. */
export interface Session {
  readonly context: Context;
  /** The target's cluster API. */
  readonly cluster: ApiClient;
  /** The source's manager, and its nodes by ID. */
  readonly manager: ApiClient;
  readonly engines: ReadonlyMap<string, Engine>;
  readonly source: Source;
  readonly target: Target;
  readonly flags: MigrateFlags;
  readonly control: SourceControl;
  readonly deployer: Deployer;
}

export function engineOf({ engines, source }: Session, nodeId: string): Engine {
  const engine = engines.get(nodeId);
  if (engine) return engine;
  throw new CliError(
    `cannot reach source node ${nodeName(source, nodeId)}: give its address with --source-node`,
  );
}

/** The command that acts on these services, with `mode` as its last flag. */
export function commandFor(
  { flags, source }: Session,
  workloads: readonly Workload[],
  mode: '--stop-source' | '--back',
): string {
  const each = (flag: string, values: readonly (string | undefined)[] = []) =>
    unique(values).flatMap((value) => (value ? `${flag} ${shellWord(value)}` : []));
  const selection = source.project
    ? ['--compose', ...each('-p', [source.project.name])]
    : [
        ...each(
          '--stack',
          workloads.map(({ stack }) => stack),
        ),
        ...each(
          '--service',
          workloads.map(({ name, stack }) => (stack ? undefined : name)),
        ),
      ];
  const choices = [
    ...each('-f', flags.file),
    ...each('--env-file', flags.envFile),
    ...each('--profile', flags.profile),
    ...each('--project-directory', [flags.projectDirectory]),
    ...each('--exclude', flags.exclude),
    ...each('--use-existing', flags.useExisting),
    ...(flags.withRegistryAuth ? ['--with-registry-auth'] : []),
  ];
  return [
    'swarmctl cluster migrate',
    ...each('--from', [flags.from]),
    ...each('--source-node', flags.sourceNode),
    ...each('--source-certs', [flags.sourceCerts]),
    ...selection,
    ...each('--volume', flags.volume),
    ...each('--skip-data', flags.skipData),
    ...(mode === '--back' ? [] : choices),
    mode,
  ].join(' ');
}

export function sourceTasks(
  { manager }: Pick<Session, 'manager'>,
  serviceId: string,
): Promise<TaskObject[]> {
  return manager.get<TaskObject[]>('/tasks', filtersQuery([`service=${serviceId}`]));
}

/** The source chooses much of this text, and must not forge a line. */
export function say({ context }: Session, ...lines: readonly string[]): void {
  for (const line of lines) print(context, escapeLine(line));
}
