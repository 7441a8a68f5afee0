// Lifecycle hooks, as the values of the options post-start and pre-stop. Errors never quote a value,
// which may hold credentials.
import { invalid } from '../../base/errors.ts';
import { parseDurationNs } from '../../formats/duration.ts';
import { CLUSTER_LIMITS } from '../../limits/cluster.ts';
import { checkLimit } from '../../limits/limit.ts';

export const HOOK_PHASES = ['post-start', 'pre-stop'] as const;
export type HookPhase = (typeof HOOK_PHASES)[number];

const LABELS = ['swarm.container.post-start', 'swarm.container.pre-stop'];

/** The keys are those of Compose. */
export interface LifecycleHook {
  readonly command: readonly string[];
  readonly user?: string;
  readonly privileged?: boolean;
  readonly working_dir?: string;
  readonly environment?: readonly string[];
}

const isText = (value: unknown): value is string =>
  typeof value === 'string' && !value.includes('\0');
const isTexts = (value: unknown): value is string[] => Array.isArray(value) && value.every(isText);

const FIELDS: Readonly<Record<keyof LifecycleHook, [string, (value: unknown) => boolean]>> = {
  command: [
    'a list of a program and its arguments',
    (value) => isTexts(value) && Boolean(value[0]),
  ],
  user: ['a string', isText],
  privileged: ['true or false', (value) => typeof value === 'boolean'],
  working_dir: ['an absolute path', (value) => isText(value) && value.startsWith('/')],
  environment: [
    'a list of NAME=VALUE',
    (value) => isTexts(value) && value.every((entry) => entry.indexOf('=') > 0),
  ],
};

/** A shell command may start with `[ ` or `{ ` too. */
const JSON_START = /^\s*(\[\s*[{\]]|\["|\{\s*"\w+"\s*:)/;
const SYNTAX =
  'Give a shell command, or JSON such as [{"command":["touch","/ready"],"user":"root"}].';

/** A shell command, or a JSON list of hooks. Throws SWM_INVALID_ARGUMENT. */
export function parseHooks(text: string): LifecycleHook[] {
  const hooks = JSON_START.test(text) ? parseJson(text) : [{ command: ['/bin/sh', '-c', text] }];
  if (!Array.isArray(hooks)) throw invalid('expected a list of hooks', SYNTAX);
  checkLimit(CLUSTER_LIMITS.hooks, 'hooks', hooks.length);
  return hooks.map((hook, index) => checkedHook(hook, `hook ${index + 1}`));
}

/** False for an invalid value, which admission refuses. */
export function hasPrivilegedHook(text: string): boolean {
  try {
    return parseHooks(text).some(({ privileged }) => privileged);
  } catch {
    return false;
  }
}

/** In milliseconds. Throws SWM_INVALID_ARGUMENT. */
export function parseHookTimeout(text: string): number {
  const ms = Math.ceil((parseDurationNs(text) ?? 0) / 1e6);
  if (ms === 0) throw invalid('expected a positive duration, such as 90s');
  checkLimit(CLUSTER_LIMITS.postStartTimeout, 'timeout', ms / 1000);
  return ms;
}

/** Whether a label's key, or a field's path, ends in a label that holds hooks. */
export function isHookLabel(key: string): boolean {
  return LABELS.some((label) => key.endsWith(label));
}

export function withoutHookLabels(
  labels: Readonly<Record<string, string>>,
): Record<string, string> {
  return Object.fromEntries(Object.entries(labels).filter(([key]) => !isHookLabel(key)));
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw invalid('the hooks are not valid JSON', SYNTAX);
  }
}

function checkedHook(hook: unknown, name: string): LifecycleHook {
  if (typeof hook !== 'object' || hook === null || !('command' in hook))
    throw invalid(`${name} has no command`, SYNTAX);
  for (const [key, value] of Object.entries(hook)) {
    if (!Object.hasOwn(FIELDS, key))
      throw invalid(`${name} has an unknown key: expected ${Object.keys(FIELDS).join(', ')}`);
    const [expected, isValid] = FIELDS[key as keyof LifecycleHook];
    if (!isValid(value)) throw invalid(`${name}: ${key} must be ${expected}`);
  }
  return hook as LifecycleHook;
}
