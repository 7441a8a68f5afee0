/** The state of one load: its files, limits and warnings. */
import { isAbsolute } from 'node:path';
import { errorMessage } from '../../../common/base/errors.ts';
import { errorCode } from '../../../common/base/system-errors.ts';
import { type TextFormat, YAML } from '../../../common/formats/text-file.ts';
import { homeVariable, isOutside, relativePosix, toPosix } from '../../base/platform/paths.ts';
import { ComposeError } from '../compose-error.ts';
import { Budget } from './budget.ts';
import { parseEnvFile } from './env-file.ts';
import type { Substitution } from './interpolate.ts';
import type { Scope } from './schema/schema.ts';
import { locationOf, type Position, type Tree } from './tree.ts';
import { parseYaml } from './yaml/yaml.ts';

/** The file name that stands for standard input. */
export const STDIN = '-';

/** All that the loader knows of the machine. */
export interface Host {
  readonly cwd: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** True for anything but a directory, so that a pipe can be read. */
  isFile(path: string): boolean;
  /** Takes an absolute path or `STDIN`, and throws like `readTextFile`. */
  readText(path: string, format: TextFormat): string;
}

const REASONS: Readonly<Record<string, string>> = {
  ENOENT: 'no such file',
  EISDIR: 'it is a directory',
  EACCES: 'permission denied',
};

export class Session {
  readonly host: Host;
  readonly budget = new Budget();
  hasUnsetVariables = false;
  /** By subject, so that each is reported once. */
  readonly #warnings = new Map<string, string>();
  /** A pipe can be read only once, and many services may share an env file. */
  readonly #texts = new Map<string, string>();
  readonly #skipsInterpolation: boolean;

  constructor(host: Host, skipsInterpolation = false) {
    this.#skipsInterpolation = skipsInterpolation;
    this.host = host;
  }

  get warnings(): string[] {
    return [...this.#warnings.values()];
  }

  warn(at: Position | undefined, message: string, subject?: string): void {
    const warning = at ? `${locationOf(at)}: ${message}` : message;
    if (!this.#warnings.has(subject ?? warning)) this.#warnings.set(subject ?? warning, warning);
  }

  scope(directory: string, environment: ReadonlyMap<string, string>): Scope {
    const warn = (at: Position, message: string) => this.warn(at, message);
    return { directory, environment, home: homeVariable(this.host.env), budget: this.budget, warn };
  }

  substitution(lookup: Substitution['lookup']): Substitution {
    const unset = (name: string, at: Position) => {
      this.hasUnsetVariables = true;
      this.warn(at, `variable ${name} is not set, and is replaced by an empty string`, name);
    };
    return { budget: this.budget, lookup, unset, skipsDocuments: this.#skipsInterpolation };
  }

  /** `from` is the reference to the file, if another file has one. */
  readYaml(path: string, from?: Position): Tree[] {
    return parseYaml(this.nameOf(path), this.#read(path, from), this.budget);
  }

  /** Later files override earlier ones. References see `lookup` first. */
  readEnvFiles(
    files: readonly { path: string; from?: Position; isRaw?: boolean }[],
    lookup: Substitution['lookup'],
  ): Map<string, string> {
    const variables = new Map<string, string>();
    for (const { path, from, isRaw } of files) {
      const file = { name: this.nameOf(path), text: this.#read(path, from), isRaw };
      parseEnvFile(file, variables, this.substitution(lookup));
    }
    return variables;
  }

  /** Relative to the working directory if the file is inside it. */
  nameOf(path: string): string {
    if (!isAbsolute(path)) return path === STDIN ? '(stdin)' : path;
    const name = relativePosix(this.host.cwd, path);
    return name === '' || isOutside(name) ? path : name;
  }

  #read(path: string, from: Position | undefined): string {
    try {
      const text = this.#texts.get(path) ?? this.host.readText(path, YAML);
      this.#texts.set(path, text);
      return text;
    } catch (error) {
      const isRemote = /\/(?:(?:https?|oci|git|ssh):\/|git@)/.test(toPosix(path));
      const reason = isRemote
        ? 'remote files are not supported; download it first'
        : (REASONS[errorCode(error)] ?? errorMessage(error));
      throw new ComposeError(
        from && locationOf(from),
        `cannot read ${this.nameOf(path)}: ${reason}`,
      );
    }
  }
}
