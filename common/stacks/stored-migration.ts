// A migration record as a config. The stack owns it, but it has no stack label, so it outlives the stack.

import { createHash } from 'node:crypto';
import { SwarmError } from '../base/errors.ts';
import { boolean, listOf, object, optional, type Shape, string } from '../system/storage/shape.ts';
import { StoredFormat } from '../system/storage/stored-format.ts';
import { MIGRATION_LABELS } from '../workloads/labels/table.ts';
import type {
  BindCopy,
  MigratedBind,
  MigratedService,
  MigrationRecord,
} from './migration-record.ts';

export interface RecordConfig {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly owner: string | undefined;
  readonly index: number;
  readonly data: Buffer;
}

const copy = object<BindCopy>({
  volume: string,
  root: string,
  isFile: boolean,
  isWritten: boolean,
  digest: optional(string),
});
const hostPath = object<{ hostPath: string }>({ hostPath: string });
const to: Shape<MigratedBind['to']> = (value, path) =>
  ('hostPath' in Object(value) ? hostPath : copy)(value, path);
const pair: Shape<readonly [string, string]> = (value, path) => {
  const [first, second] = listOf(string)(value, path);
  return [string(first, `${path}[0]`), string(second, `${path}[1]`)];
};

const MIGRATION_FORMAT = new StoredFormat({
  shape: object<MigrationRecord>({
    origin: string,
    pending: optional(string),
    directory: optional(string),
    pins: optional(listOf(string)),
    binds: listOf(object<MigratedBind>({ service: string, target: string, source: string, to })),
    services: listOf(
      object<MigratedService>({
        name: string,
        constraints: listOf(pair),
        names: optional(listOf(pair)),
        pins: listOf(string),
        anonymous: listOf(string),
        isFinished: optional(boolean),
        release: optional(object({ source: string, target: optional(string) })),
      }),
    ),
  }),
});

const digestOf = (data: Buffer) => createHash('sha256').update(data).digest('hex');

export function encodeMigration(
  stack: string,
  record: MigrationRecord,
): Pick<RecordConfig, 'labels' | 'data'> {
  const data = Buffer.from(JSON.stringify(MIGRATION_FORMAT.stamp(record)));
  return {
    data,
    labels: { [MIGRATION_LABELS.stack]: stack, [MIGRATION_LABELS.digest]: digestOf(data) },
  };
}

/** The newest record of `stack`. Throws SWM_NEWER_FORMAT, SWM_DAMAGED. */
export function decodeMigration(
  stack: string,
  configs: readonly RecordConfig[],
): MigrationRecord | undefined {
  const [newest] = configs
    .filter(({ labels, owner }) => labels[MIGRATION_LABELS.stack] === stack && owner === stack)
    // A deployer's rotation inherits the labels, and must not choose the mounts of an admin's deploy.
    .filter(({ labels, data }) => labels[MIGRATION_LABELS.digest] === digestOf(data))
    .sort((a, b) => b.index - a.index);
  if (!newest) return undefined;
  const name = `the migration record of stack ${stack}`;
  const hint = `Name the migrated volumes in the Compose file, and run "swarmctl config rm ${newest.name}".`;
  return MIGRATION_FORMAT.load(() => JSON.parse(`${newest.data}`), {
    name,
    damaged: (what) => new SwarmError('SWM_DAMAGED', `${name} is damaged: ${what}`, { hint }),
  });
}

/** Why a stack with a pending cutover cannot be deployed. */
export function pendingRefusal(stack: string, command: string): string {
  return (
    `the migration of stack ${stack} is not finished, so its data may be incomplete. Finish it with "${command}", ` +
    'or undo it with --back in place of --stop-source. If the source is gone, discard its record with ' +
    `"swarmctl config rm $(swarmctl config ls -q --filter label=${MIGRATION_LABELS.stack}=${stack})".`
  );
}
