import { errorMessage, SwarmError } from '../../base/errors.ts';
import { opaque, type Shape } from './shape.ts';

/** Pure. Gets the content of one version, unvalidated, and returns that of the next. */
export type Migration = (content: never) => object;

export interface StoredFormatInit<T> {
  /** The shape of the current version. */
  readonly shape: Shape<T>;
  /** The first migrates version 1 to 2, and so on: the current version is their count plus one. */
  readonly migrations?: readonly Migration[];
  /** The field that holds the version. Content without it is version 1. */
  readonly versionField?: 'version' | 'format';
}

/** The origin of loaded content. */
export interface Source {
  /** For messages: a path, or a record in a database. */
  readonly name: string;
  /** Creates the error for content that no release could have written. */
  readonly damaged: (what: string) => SwarmError;
}

/** A versioned JSON document, and its only loader. See docs/internals/stored-formats.md. */
export class StoredFormat<T extends object> {
  readonly version: number;
  readonly #shape: Shape<T>;
  readonly #migrations: readonly Migration[];
  readonly #versionField: string;

  constructor({ shape, migrations = [], versionField = 'version' }: StoredFormatInit<T>) {
    this.version = migrations.length + 1;
    this.#shape = shape;
    this.#migrations = migrations;
    this.#versionField = versionField;
  }

  /** `content` with the current version, to be stored. */
  stamp(content: T): object {
    return { [this.#versionField]: this.version, ...content };
  }

  /**
   * Reads the version of what `parse` returns, migrates it and validates it. Throws SWM_NEWER_FORMAT
   * for a version of a later release, and `source.damaged` for any other failure.
   */
  load(parse: () => unknown, source: Source): T {
    const orDamaged = <R>(step: () => R): R => {
      try {
        return step();
      } catch (error) {
        throw source.damaged(errorMessage(error));
      }
    };
    const stored = orDamaged(() => opaque<Record<string, unknown>>()(parse(), ''));
    const { [this.#versionField]: version = 1, ...content } = stored;
    if (!isVersion(version)) throw source.damaged(`${this.#versionField} is not a version number`);
    refuseNewer(source.name, version, this.version);
    return orDamaged(() => {
      let current: object = content;
      for (const migrate of this.#migrations.slice(version - 1))
        current = migrate(current as never);
      return this.#shape(current, '');
    });
  }
}

/** Throws SWM_NEWER_FORMAT. Callers must leave the data as it is: it is not damaged. */
export function refuseNewer(name: string, found: number, known: number): void {
  if (found <= known) return;
  throw new SwarmError(
    'SWM_NEWER_FORMAT',
    `a newer release of swarmd wrote ${name} (format ${found}, this release supports ${known})`,
    { hint: 'Install that release, or a later one.' },
  );
}

function isVersion(value: unknown): value is number {
  return Number.isInteger(value) && (value as number) >= 1;
}
