// The one renderer of remedies.

import type { Advice, ApiRemedy, RemedyCost } from '../api/health/remedies.ts';
import { capitalize, shellWord } from '../base/text.ts';
import { renderCommand } from './commands.ts';
import { renderOperation, renderRotation, renderVersion } from './operations.ts';
import type { Remedy, Rendered } from './remedy.ts';
import { renderSpecChange } from './spec-changes.ts';

type Part = Remedy | Advice | string | number | false | undefined;

export const NO_ADVICE: Advice = { advice: '' };

const COSTS: Readonly<Record<RemedyCost, string>> = {
  'replaces-tasks': ' (replaces the tasks)',
  'loses-writes': ' (loses any later writes)',
  'loses-node': ' (it would have to join again)',
  // The words before such a command say so.
  'loses-data': '',
};

/**
 * A template tag for text with remedies: advise`If it starts slowly, ${remedy}.` A remedy becomes an
 * imperative clause, or after `: ` or `with ` its bare command. Spread the result into a finding.
 */
export function advise(texts: TemplateStringsArray, ...parts: readonly Part[]): Advice {
  let advice = texts[0] ?? '';
  const remedies: ApiRemedy[] = [];
  for (const [index, part] of parts.entries()) {
    if (typeof part === 'object') {
      const next = 'advice' in part ? part : clauseOf(part, /(:|\bwith) $/.test(advice));
      advice += next.advice;
      remedies.push(...(next.remedies ?? []));
    } else if (part !== false && part !== undefined) advice += part;
    advice += texts[index + 1];
  }
  return remedies.length > 0 ? { advice, remedies } : { advice };
}

/** A remedy as an imperative clause, for errors and warnings. */
export function wording(remedy: Remedy): string {
  return clauseOf(remedy).advice;
}

/** `a, or b`. */
export function alternatives(parts: readonly Part[]): Advice {
  return joined(parts, ', or ');
}

/** Capitalizes each part, and ends it with a period. */
export function sentences(...parts: readonly Part[]): Advice {
  const whole = parts.map((part) => {
    const one = advise`${part}`;
    return { ...one, advice: one.advice && capitalize(one.advice).replace(/\.?$/, '.') };
  });
  return joined(whole, ' ');
}

/** For a stack whose rollout has not ended. */
export function forced({ advice, remedies }: Advice): Advice {
  return {
    advice: `${advice} Until the current rollout ends, a deploy needs --force.`,
    remedies: remedies?.map(({ deploy, ...remedy }) =>
      deploy ? { ...remedy, deploy: { ...deploy, flags: [...deploy.flags, '--force'] } } : remedy,
    ),
  };
}

function joined(parts: readonly Part[], separator: string): Advice {
  const [first = NO_ADVICE, ...rest] = parts
    .map((part) => advise`${part}`)
    .filter(({ advice }) => advice);
  return rest.reduce((all, next) => advise`${all}${separator}${next}`, first);
}

function clauseOf(remedy: Remedy, isBare = false): Advice {
  const { text, after = '', ...data } = render(remedy);
  const { command, deploy, cost } = data;
  const quoted = command && `"${command.map(shellWord).join(' ')}"`;
  const clause = quoted ? (isBare ? quoted : `${text} ${quoted}`) : text;
  return {
    advice: `${clause}${after}${cost ? COSTS[cost] : ''}`,
    remedies: command || deploy ? [{ action: remedy.action, ...data }] : [],
  };
}

function render(remedy: Remedy): Rendered {
  if ('args' in remedy) return renderCommand(remedy);
  switch (remedy.action) {
    case 'rotate-secret':
      return renderRotation(remedy);
    case 'use-latest':
      return renderVersion(remedy);
    case 'set':
    case 'raise':
    case 'change':
    case 'change-routes':
    case 'add-route':
    case 'remove-route':
    case 'unpublish':
    case 'republish':
    case 'replace-constraint':
      return renderSpecChange(remedy);
    default:
      return renderOperation(remedy);
  }
}
