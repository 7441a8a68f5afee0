import { invalid } from '../../../common/base/errors.ts';
import { REQUEST_LIMITS } from '../../../common/limits/http.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import { splitConstraint } from '../../../manager/index.ts';

/** A constraint or affinity in classic Swarm's syntax: `storage!=disk`, `node==~worker-*`. */
export interface Rule {
  readonly key: string;
  readonly text: string;
  /** The right-hand side, as written. */
  readonly value: string;
  /** A soft rule ranks nodes but excludes none. */
  readonly isSoft: boolean;
  /** Whether an object with these names or values satisfies the rule. */
  holdsFor(values: readonly string[]): boolean;
}

export interface Rules {
  /** Rules on the node. */
  readonly constraints: readonly string[];
  /** Rules on the node's containers and images. */
  readonly affinities: readonly string[];
}

const LABEL = 'com.docker.swarm.';
/** Unlike a service constraint's key, this one may be a single character or start with a digit. */
const KEY = /^\w[\w.-]*\s*$/;
const KINDS = { constraint: 'constraints', affinity: 'affinities' } as const;

export function parseRules(field: string, texts: readonly string[]): Rule[] {
  checkLimit(REQUEST_LIMITS.rules, field, texts.length);
  return texts.map(parseRule);
}

/** `KEY==VALUE` or `KEY!=VALUE`. A value may have `*`, or be a regular expression between slashes. */
export function parseRule(text: string): Rule {
  checkLimit(REQUEST_LIMITS.pattern, 'constraint or affinity', text.length);
  const parts = [splitConstraint(text, '=='), splitConstraint(text, '!=')].find(
    (split) => split && KEY.test(split.key),
  );
  const [, soft, value] = /^(~?)\s*(.+)$/.exec(parts?.value ?? '') ?? [];
  if (!parts || !value) {
    throw invalid(
      `invalid placement rule "${text}": expected KEY==VALUE or KEY!=VALUE (==~ or !=~ for a soft rule)`,
    );
  }
  const pattern = patternOf(value, text);
  const isEqual = parts.operator === '==';
  return {
    key: parts.key.trim(),
    text,
    value,
    isSoft: soft === '~',
    holdsFor: (values) => values.some((one) => pattern.test(one)) === isEqual,
  };
}

function patternOf(value: string, text: string): RegExp {
  // `(?i)` is Go's, and so classic Swarm's, flag for ignoring case.
  const [, anyCase, expression] = /^\/(\(\?i\))?(.*)\/$/.exec(value) ?? [];
  const escaped = value.replace(/[.+?^${}()|[\]\\]/g, '\\$&').replaceAll('*', '.*');
  try {
    return new RegExp(expression ?? `^${escaped}$`, anyCase ? 'i' : '');
  } catch {
    throw invalid(`invalid placement rule "${text}": ${value} is not a valid regular expression`);
  }
}

/** Separates placement rules from a container's real environment variables. */
export function splitRules(env: readonly string[]): { rules: Rules; env: string[] } {
  const found: { constraints: string[]; affinities: string[] } = {
    constraints: [],
    affinities: [],
  };
  const own = env.filter((entry) => {
    const [, kind, text] = /^(constraint|affinity):(.*)$/.exec(entry) ?? [];
    if (kind) found[KINDS[kind as keyof typeof KINDS]].push(text ?? '');
    return kind === undefined;
  });
  return { rules: found, env: own };
}

/** Reads rules from labels, whose values are JSON arrays. */
export function rulesOfLabels(labels: Readonly<Record<string, string>>): Rules {
  return {
    constraints: listOf(labels, `${LABEL}constraints`),
    affinities: listOf(labels, `${LABEL}affinities`),
  };
}

/** The labels that record a container's rules. */
export function labelsOfRules(rules: Rules): Record<string, string> {
  return Object.fromEntries(
    Object.values(KINDS).flatMap((name) =>
      rules[name].length > 0 ? [[`${LABEL}${name}`, JSON.stringify(rules[name])]] : [],
    ),
  );
}

function listOf(labels: Readonly<Record<string, string>>, name: string): string[] {
  const text = labels[name];
  if (text === undefined) return [];
  try {
    const list: unknown = JSON.parse(text);
    if (Array.isArray(list) && list.every((one) => typeof one === 'string')) return list;
  } catch {
    // Reported below, like any other value that is not an array.
  }
  throw invalid(`label ${name} must be a JSON array, such as ["node==worker-1"], not ${text}`);
}

/**
 * Classic Swarm could reschedule the containers of a failed node. Refuse it, so that no client relies
 * on it.
 */
export function refuseRescheduling(
  env: readonly string[],
  labels: Readonly<Record<string, string>>,
): void {
  const policies = [
    ...env.flatMap((entry) => /^reschedule:(.*)$/.exec(entry)?.[1] ?? []),
    ...listOf(labels, `${LABEL}reschedule-policies`),
  ];
  const policy = policies.find((one) => one !== 'off');
  if (policy === undefined) return;
  throw invalid(
    `reschedule:${policy} is not supported: a container stays on its node. ` +
      'Use "service create" for workloads that must move when a node fails',
  );
}
