/** The remedies of a finding, for programs. docs/reference/findings.md describes them. */

export type RemedyCost = 'replaces-tasks' | 'loses-writes' | 'loses-data' | 'loses-node';

export interface ComposeEdit {
  /** From the top of the file: `['services', 'web', 'deploy', 'replicas']`. */
  readonly path: readonly (string | number)[];
  /** Selects the entries of `ports` with this target, such as `80/tcp`. `value` is their new target. */
  readonly port?: string;
  /** null removes the key, or the selected entries. */
  readonly value: string | number | readonly string[] | null;
}

/** Has either `command` or `deploy`. */
export interface ApiRemedy {
  readonly action: string;
  readonly setting?: string;
  readonly cost?: RemedyCost;
  /** A word such as `DURATION` in the command or the edits, which stands for a value to choose. */
  readonly placeholder?: string;
  /** The argv, starting with `swarmctl`. */
  readonly command?: readonly string[];
  /** Edit the stack's Compose file, and deploy it again with these additional flags. */
  readonly deploy?: {
    readonly stack: string;
    readonly edits: readonly ComposeEdit[];
    readonly flags: readonly string[];
  };
}

export interface Advice {
  /** '' if there is nothing to do. */
  readonly advice: string;
  /** The alternatives in `advice` that a program can follow, in its order. Absent before 0.5.0. */
  readonly remedies?: readonly ApiRemedy[] | undefined;
}
