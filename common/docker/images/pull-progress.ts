/**
 * The progress of a task's image pull. It is carried in the task status message, where every Docker
 * API client shows it: `preparing (212 of 480 MB, from <node id>)`.
 */
export interface PullProgress {
  /** In bytes; the message rounds to megabytes. */
  readonly current: number;
  readonly total: number;
  /** The id of a node; undefined for the registry. */
  readonly from?: string | undefined;
}

const MB = 1e6;
const REGISTRY = 'the registry';

/** `212 of 480 MB, from worker-2` */
export function pullProgressText(
  { current, from, total }: PullProgress,
  nameOf: (nodeId: string) => string = (nodeId) => nodeId,
): string {
  const [here, all] = [current, total].map((bytes) => Math.round(bytes / MB));
  return `${here} of ${all} MB, from ${from === undefined ? REGISTRY : nameOf(from)}`;
}

export function preparingMessage(progress: string): string {
  return `preparing (${progress})`;
}

/** Undefined for any other message of a task. */
export function pullProgressIn(message: string): PullProgress | undefined {
  const [, here, all, from] = /^preparing \((\d+) of (\d+) MB, from (.+)\)$/.exec(message) ?? [];
  if (from === undefined) return undefined;
  const sizes = { current: Number(here) * MB, total: Number(all) * MB };
  return from === REGISTRY ? sizes : { ...sizes, from };
}

/** A line of what pull, push, build, load and import answer. */
export interface ProgressMessage {
  readonly status?: string;
  readonly id?: string;
  readonly progress?: string;
  readonly progressDetail?: { readonly current?: number; readonly total?: number };
  readonly stream?: string;
  /** For programs: what a push has left at the registry. */
  readonly aux?: { readonly Tag: string; readonly Digest: string; readonly Size: number };
  readonly error?: string;
  /** The error code of `error`. */
  readonly code?: string;
  /** `code` is that of a step of a build that failed. */
  readonly errorDetail?: { readonly code?: number; readonly message?: string };
}
