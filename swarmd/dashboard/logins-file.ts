import { readFile, unlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { type Caller, GRANTS, ROLES } from '../../common/api/access/roles.ts';
import { Mutex } from '../../common/async/semaphore.ts';
import { errorMessage, SwarmError } from '../../common/base/errors.ts';
import { ignoreMissing } from '../../common/base/system-errors.ts';
import type { Logger } from '../../common/log/logger.ts';
import {
  removeTemporaries,
  syncDirectory,
  writeFileAtomic,
} from '../../common/system/storage/atomic-file.ts';
import { decodeChecked, encodeChecked } from '../../common/system/storage/checksum.ts';
import {
  listOf,
  number,
  object,
  oneOf,
  optional,
  type Shape,
  string,
} from '../../common/system/storage/shape.ts';
import { StoredFormat } from '../../common/system/storage/stored-format.ts';
import type { Credential, Grant } from './grants.ts';

/** A session, or the code of an unused link. */
export interface StoredLogin {
  readonly type: 'link' | 'session';
  /** The SHA-256 of its secret. */
  readonly digest: string;
  readonly expiresAt: number;
  readonly grant: Grant;
}

const caller = object<Caller>({
  Name: string,
  Role: oneOf(...ROLES),
  Grants: optional(listOf(oneOf(...GRANTS))),
  Stacks: optional(listOf(string)),
  Via: string as Shape<Caller['Via']>,
});
const credential = object<Credential>({ userId: string, kind: number, digest: string, caller });
const login = object<StoredLogin>({
  type: oneOf('link', 'session'),
  digest: string,
  expiresAt: number,
  grant: object<Grant>({ caller, credential: optional(credential), tunnel: optional(string) }),
});
const LOGINS_FORMAT = new StoredFormat({
  shape: object<{ nodeId: string; logins: readonly StoredLogin[] }>({
    nodeId: string,
    logins: listOf(login),
  }),
});

export interface LoginsFileComponents {
  readonly logger: Logger;
  /** Logins from an earlier swarm membership are not loaded. */
  readonly nodeId: () => string;
}

/** The dashboard's logins on disk. Losing the file only logs users out, so no error is fatal. */
export class LoginsFile {
  readonly #components: LoginsFileComponents;
  readonly #path: string;
  readonly #lock = new Mutex();
  #unwritten: readonly StoredLogin[] | undefined;

  constructor(components: LoginsFileComponents, stateDir: string) {
    this.#components = components;
    this.#path = join(stateDir, 'dashboard', 'logins.json');
  }

  load(): Promise<readonly StoredLogin[]> {
    return this.#lock
      .run(() => this.#read())
      .catch((error: unknown) => {
        this.#components.logger.warn(
          `ignoring the stored dashboard logins: ${errorMessage(error)}`,
        );
        return [];
      });
  }

  /** Resolves once `logins`, or a later state, is synced. Never rejects. */
  save(logins: readonly StoredLogin[]): Promise<void> {
    this.#unwritten = logins;
    return this.flush();
  }

  flush(): Promise<void> {
    return this.#lock.run(async () => {
      const logins = this.#unwritten;
      this.#unwritten = undefined;
      if (logins) await (logins.length > 0 ? this.#write(logins) : this.#remove());
    });
  }

  async #read(): Promise<readonly StoredLogin[]> {
    const name = this.#path;
    await removeTemporaries(dirname(name));
    const text = await readFile(name, 'utf8').catch(ignoreMissing);
    if (text === undefined) return [];
    const damaged = (what: string) => new SwarmError('SWM_DAMAGED', `${name} is damaged: ${what}`);
    const { nodeId, logins } = LOGINS_FORMAT.load(() => decodeChecked(text), { name, damaged });
    return nodeId === this.#components.nodeId() ? logins : [];
  }

  async #write(logins: readonly StoredLogin[]): Promise<void> {
    const { logger, nodeId } = this.#components;
    try {
      await writeFileAtomic(
        this.#path,
        encodeChecked(LOGINS_FORMAT.stamp({ nodeId: nodeId(), logins })),
      );
    } catch (error) {
      logger.warn(`dashboard logins will not survive a restart: ${errorMessage(error)}`);
      // The old file may have a session that has ended. Removing it needs no disk space.
      await this.#remove();
    }
  }

  async #remove(): Promise<void> {
    try {
      await unlink(this.#path).then(() => syncDirectory(dirname(this.#path)), ignoreMissing);
    } catch (error) {
      this.#components.logger.error(
        `ended dashboard sessions may return after a restart unless ${this.#path} is deleted: ${errorMessage(error)}`,
      );
    }
  }
}
