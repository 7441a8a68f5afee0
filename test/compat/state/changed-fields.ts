import { isDeepStrictEqual } from 'node:util';

/** Fields that describe the machine or the present run, not stored state. */
const VOLATILE = [
  /\.(Version|UpdatedAt)$/,
  /^\/nodes\/[^.]+\.Description$/,
  /^\/networks\/\w+\.(Containers|Peers)$/,
  /^\/containers\/(local|client)\/json\.(State|NetworkSettings|RestartCount|ExecIDs)$/,
];

/** A webhook with pending notifications keeps retrying them. */
const UNDELIVERED_ALERTS = /^\/webhooks\.\d+\.(Pending|LastAttempt)$/;

/** Where 582bb62b answered differently from Docker for the same stored value: path, and its answer. */
const CORRECTED: readonly [RegExp, (recorded: unknown) => unknown][] = [
  [/\.NetworkMode$/, (mode) => (mode === 'default' ? 'bridge' : mode)],
  [/\/json\.Mounts$/, (all) => (all as { Type: string }[]).filter(({ Type }) => Type !== 'tmpfs')],
];

/** One line for each field of `original` that `current` lacks or has another value in. New fields are fine. */
export function changedFields(original: unknown, current: unknown, path = ''): string[] {
  if (isDeepStrictEqual(original, current) || [original, current].every(isEmptyList)) return [];
  if (path.endsWith('.LogPath') && current === jsonLogPath(`${original}`)) return [];
  if (UNDELIVERED_ALERTS.test(path) && original !== 0) return [];
  const correct = CORRECTED.find(([pattern]) => pattern.test(path))?.[1];
  const recorded = correct ? correct(original) : original;
  if (recorded === current || VOLATILE.some((pattern) => pattern.test(path))) return [];
  if (!isObject(recorded) || !isObject(current) || lengthOf(recorded) !== lengthOf(current)) {
    return [`${path}: ${JSON.stringify(recorded)}, now ${JSON.stringify(current)}`];
  }
  return Object.entries(recorded).flatMap(([key, value]) =>
    changedFields(value, current[key], path ? `${path}.${key}` : key),
  );
}

/** The `container.log` of 0.1.0 is not JSON, so new output goes to a file with Docker's name and format. */
function jsonLogPath(recorded: string): string {
  return recorded.replace(/\/(\w+)\/container\.log$/, '/$1/$1-json.log');
}

/** Releases differ in whether an empty list is `[]` or `null`; the stored value is the same. */
function isEmptyList(value: unknown): boolean {
  return value === null || lengthOf(value) === 0;
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null;
}

function lengthOf(value: unknown): number | undefined {
  return Array.isArray(value) ? value.length : undefined;
}
