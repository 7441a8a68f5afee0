import { type Difference, differencesOf, type Flat } from './flat.ts';
import type { Answers } from './play.ts';
import type { Case } from './request.ts';

export interface Found extends Difference {
  /** The case and its step: `service task Runtime: zero > GET /services/<id>`. */
  readonly request: string;
}

/** An intended difference. It fits only these values at this path; an absent value is `undefined`. */
export interface Known extends Difference {
  readonly reason: string;
  /** Each as in `Found`, or a step alone for a field that differs in many cases: `GET /swarm`. */
  readonly requests: readonly string[];
}

/** From this many cases on, a new entry names their common step. */
const MANY_CASES = 20;

/**
 * Where two engines answered a case differently. Of answers with different statuses only these are
 * compared, each with its message, and nothing that follows.
 */
export function compareAnswers(
  { isProbe, name, steps }: Case,
  theirs: Answers,
  ours: Answers,
): Found[] {
  const found: Found[] = [];
  for (const [index, { method, path }] of steps.entries()) {
    const [a = {}, b = {}] = [theirs[index], ours[index]];
    const request = `${name} > ${isProbe ? `${index + 1}. ` : ''}${method} ${path}`;
    if (a['status'] !== b['status']) {
      return [...found, { request, path: 'status', theirs: verdictOf(a), ours: verdictOf(b) }];
    }
    found.push(...differencesOf(a, b).map((difference) => ({ request, ...difference })));
  }
  return found;
}

/** The steps of a probe that did not go as declared. Two engines that both fail show no effect. */
export function failedSteps({ isProbe, name, steps }: Case, answers: Answers): string[] {
  return (isProbe ? steps : []).flatMap(({ fails, method, path }, index) => {
    const answer = answers[index] ?? { status: 0 };
    const status = Number(answer['status']);
    const isRight = fails ? status >= 400 : status > 0 && status < 400;
    return isRight ? [] : `${name} > ${method} ${path}: ${verdictOf(answer)}`;
  });
}

/** `201`, or `400 invalid name`. */
function verdictOf({ status, message }: Flat): string {
  return message === undefined ? `${status}` : `${status} ${message}`;
}

export interface Sorted {
  readonly unknown: readonly Found[];
  /** The entries, with those of their requests in which the difference was not found. */
  readonly outdated: readonly Known[];
}

export function sortOut(found: readonly Found[], known: readonly Known[]): Sorted {
  const listed = new Set(known.flatMap((one) => one.requests.map((name) => keyOf(one, name))));
  const keysOf = (one: Found) => [keyOf(one, one.request), keyOf(one, stepOf(one))];
  const seen = new Set(found.flatMap(keysOf));
  return {
    unknown: found.filter((one) => !keysOf(one).some((key) => listed.has(key))),
    outdated: known
      .map((one) => ({
        ...one,
        requests: one.requests.filter((name) => !seen.has(keyOf(one, name))),
      }))
      .filter(({ requests }) => requests.length > 0),
  };
}

/** The entries that accept these differences. A status or message is never accepted for a whole step. */
export function entriesFor(found: readonly Found[], reason: string): Known[] {
  const groups = new Map<string, Found[]>();
  for (const one of found) {
    const key = keyOf(one, stepOf(one));
    groups.set(key, [...(groups.get(key) ?? []), one]);
  }
  return [...groups.values()].map((group) => {
    const [first] = group as [Found];
    const { path, theirs, ours } = first;
    const isCommon = group.length >= MANY_CASES && path !== 'status' && path !== 'message';
    const requests = isCommon ? [stepOf(first)] : [...new Set(group.map(({ request }) => request))];
    return { reason, path, theirs, ours, requests };
  });
}

function keyOf({ path, theirs, ours }: Difference, request: string): string {
  return JSON.stringify({ request, path, theirs, ours });
}

function stepOf({ request }: Found): string {
  return request.split(' > ').at(-1) ?? '';
}

/** Equal differences are one paragraph, those of most requests first. */
export function report(found: readonly Found[], examples = 3): string[] {
  const groups = new Map<string, Found[]>();
  for (const difference of found) {
    const text = textOf(difference);
    groups.set(text, [...(groups.get(text) ?? []), difference]);
  }
  return [...groups]
    .sort(([, a], [, b]) => b.length - a.length)
    .map(([text, of]) => {
      const requests = of.slice(0, examples).map(({ request }) => `  in     ${request}`);
      const more = of.length > examples ? [`         and ${of.length - examples} more`] : [];
      return [text, ...requests, ...more].join('\n');
    });
}

function textOf({ path, theirs, ours }: Found): string {
  return [
    path.replace(/\b\d+\b/g, 'N'),
    `  theirs ${JSON.stringify(theirs)}`,
    `  ours   ${JSON.stringify(ours)}`,
  ].join('\n');
}
