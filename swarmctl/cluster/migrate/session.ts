import type { TaskObject } from '../../../common/api/docker/objects.ts';
import { CliError } from '../../base/cli-error.ts';
import { type ApiClient, filtersQuery } from '../../client/client.ts';
import { type Context, print } from '../../output/context.ts';
import { escapeLine } from '../../output/text-output.ts';
import { type Choices, nodeName, type Source, type Target } from './model.ts';
import type { Engine, SourceFlags } from './source/connect.ts';

export interface MigrateFlags extends Choices, SourceFlags {
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  readonly withRegistryAuth?: boolean;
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
}

export function engineOf({ engines, source }: Session, nodeId: string): Engine {
  const engine = engines.get(nodeId);
  if (engine) return engine;
  throw new CliError(
    `cannot reach source node ${nodeName(source, nodeId)}: give its address with --source-node`,
  );
}

export function sourceTasks({ manager }: Session, serviceId: string): Promise<TaskObject[]> {
  return manager.get<TaskObject[]>('/tasks', filtersQuery([`service=${serviceId}`]));
}

/** The source chooses much of this text, and must not forge a line. */
export function say({ context }: Session, ...lines: readonly string[]): void {
  for (const line of lines) print(context, escapeLine(line));
}
