import { randomUUID } from 'node:crypto';
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { SwarmError } from '../../../../common/base/errors.ts';
import {
  listOf,
  number,
  object,
  optional,
  string,
} from '../../../../common/system/storage/shape.ts';
import { StoredFormat } from '../../../../common/system/storage/stored-format.ts';

export interface HookCall {
  readonly containerId: string;
  readonly service: string;
  readonly command: readonly string[];
  readonly timeoutMs: number;
  /** A `SnapshotPurpose`; absent in a record of 0.4.0. */
  readonly purpose?: string | undefined;
}

export interface UndoRecord {
  /** Cgroups to thaw. */
  readonly cgroups?: readonly string[] | undefined;
  readonly after?: HookCall | undefined;
}

const UNDO_FORMAT = new StoredFormat<UndoRecord>({
  shape: object<UndoRecord>({
    cgroups: optional(listOf(string)),
    after: optional(
      object<HookCall>({
        containerId: string,
        service: string,
        command: listOf(string),
        timeoutMs: number,
        purpose: optional(string),
      }),
    ),
  }),
});

type Remove = () => Promise<void>;

/** What the next daemon must undo if this one dies. Nothing is synced: a reboot ends the containers. */
export class Journal {
  readonly #dir: string;

  constructor(init: { readonly dir: string }) {
    this.#dir = init.dir;
  }

  async add(record: UndoRecord): Promise<Remove> {
    const path = join(this.#dir, `${randomUUID()}.json`);
    await mkdir(this.#dir, { recursive: true, mode: 0o700 });
    await writeFile(path, JSON.stringify(UNDO_FORMAT.stamp(record)), { mode: 0o600 });
    return () => rm(path, { force: true });
  }

  /** A torn record counts as empty, because its step had not begun. */
  async read(): Promise<(UndoRecord & { readonly remove: Remove })[]> {
    const damaged = (what: string) => new SwarmError('SWM_DAMAGED', what);
    const load = async (file: string) => {
      const name = join(this.#dir, file);
      const record = await readFile(name, 'utf8')
        .then((text) => UNDO_FORMAT.load(() => JSON.parse(text), { name, damaged }))
        .catch(() => ({}));
      return { ...record, remove: () => rm(name, { force: true }) };
    };
    return Promise.all((await readdir(this.#dir).catch(() => [])).map(load));
  }
}
