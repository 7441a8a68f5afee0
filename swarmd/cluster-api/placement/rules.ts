import { REQUEST_LIMITS } from '../../../common/limits/http.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import { splitConstraint } from '../../../manager/index.ts';
import { badRequest } from '../../api/http/errors.ts';

/** What a container wants of its node, as first Swarm spelled it: `storage!=disk`, `node==~worker-*`. */
export interface Rule {
  readonly key: string;
  readonly text: string;
  /** What it compares with, as it was written. */
  readonly value: string;
  /** Counts when there is a choice, and excludes no node. */
  readonly isSoft: boolean;
  /** Whether something with these names, or this value, is as the rule wants it. */
  holdsFor(values: readonly string[]): boolean;
}

export interface Rules {
  /** On the node. */
  readonly constraints: readonly string[];
  /** On the containers and images that it has. */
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
    throw badRequest(
      `"${text}" is no rule: write KEY==VALUE or KEY!=VALUE, with ~ after it a wish`,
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
  // `(?i)` is how Go, and so first Swarm, says that case does not count.
  const [, anyCase, expression] = /^\/(\(\?i\))?(.*)\/$/.exec(value) ?? [];
  const escaped = value.replace(/[.+?^${}()|[\]\\]/g, '\\$&').replaceAll('*', '.*');
  try {
    return new RegExp(expression ?? `^${escaped}$`, anyCase ? 'i' : '');
  } catch {
    throw badRequest(`"${text}" is no rule: ${value} is no regular expression`);
  }
}

/** The variables of a container that are rules, and those that are its own. */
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

/** Rules that are labels: lists in JSON. */
export function rulesOfLabels(labels: Readonly<Record<string, string>>): Rules {
  return {
    constraints: listOf(labels, `${LABEL}constraints`),
    affinities: listOf(labels, `${LABEL}affinities`),
  };
}

/** The labels by which a container keeps its rules. */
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
    // As any other value that is no list.
  }
  throw badRequest(`the label ${name} is a list in JSON, such as ["node==worker-1"], not ${text}`);
}

/** First Swarm could start the containers of a lost node elsewhere. Who asks for it must not rely on it. */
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
  throw badRequest(
    `reschedule:${policy} is not supported: a container stays on its node. ` +
      'Use "service create" for what is to go on elsewhere when a node is lost',
  );
}
