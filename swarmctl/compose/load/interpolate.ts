/** `$VAR`, `${VAR}`, `${VAR:-default}`, `${VAR:?error}`, `${VAR:+alternative}` and `$$`. */
import { COMPOSE_LIMITS } from '../../../common/limits/compose.ts';
import type { Budget } from './budget.ts';
import { overLimit } from './budget.ts';
import { errorAt, isList, isMapping, type Position, type Tree } from './tree.ts';

export interface Substitution {
  readonly budget: Budget;
  /** Leaves Compose documents as written. Env files are still interpolated. */
  readonly skipsDocuments?: boolean;
  lookup(name: string): string | undefined;
  /** Called for a variable that has neither a value nor a default. */
  unset(name: string, at: Position): void;
}

const REFERENCE = /\$(?:(\$)|([a-z_]\w*)|\{(?:([a-z_]\w*)(\}|:?[-+?]))?)/gi;

/** Errors never quote the template, which may hold a password. */
export function interpolate(text: string, at: Position, scope: Substitution, depth = 0): string {
  if (!text.includes('$')) return text;
  if (depth > COMPOSE_LIMITS.depth.max) throw overLimit(COMPOSE_LIMITS.depth, depth, at);
  const references = new RegExp(REFERENCE);
  let result = '';
  let done = 0;
  for (let match = references.exec(text); match; match = references.exec(text)) {
    const [, dollar, bare, braced, operator = '}'] = match;
    const name = bare ?? braced;
    let value: string | undefined = dollar;
    if (name !== undefined && operator === '}') {
      value = scope.lookup(name);
      if (value === undefined) scope.unset(name, at);
    } else if (!dollar) {
      const start = references.lastIndex;
      const end = name === undefined ? -1 : closingBrace(text, start);
      if (name === undefined || end < 0) {
        throw errorAt(
          at,
          'invalid interpolation: check the name and the braces, or write "$$" for a "$"',
        );
      }
      const operand = () => interpolate(text.slice(start, end), at, scope, depth + 1);
      value = applyOperator(name, scope.lookup(name), operator, operand, at);
      references.lastIndex = end + 1;
    }
    scope.budget.spend('characters', value?.length ?? 0, at);
    result += text.slice(done, match.index) + (value ?? '');
    done = references.lastIndex;
  }
  return result + text.slice(done);
}

/** Interpolates values, never keys. */
export function interpolateTree(tree: Tree, scope: Substitution): Tree {
  const { value } = tree;
  if (tree.tag === '!reset' || scope.skipsDocuments) return tree;
  if (typeof value === 'string') return { ...tree, value: interpolate(value, tree.at, scope) };
  if (isList(value)) return { ...tree, value: value.map((item) => interpolateTree(item, scope)) };
  if (!isMapping(value)) return tree;
  const entries = new Map<string, Tree>();
  for (const [key, entry] of value) entries.set(key, interpolateTree(entry, scope));
  return { ...tree, value: entries };
}

function applyOperator(
  name: string,
  value: string | undefined,
  operator: string,
  operand: () => string,
  at: Position,
): string | undefined {
  const isSet = operator.startsWith(':') ? Boolean(value) : value !== undefined;
  if (operator.endsWith('+')) return isSet ? operand() : '';
  if (isSet) return value;
  if (operator.endsWith('-')) return operand();
  const reason = operand() || 'set it in the environment or in .env';
  throw errorAt(at, `required variable ${name} is missing a value: ${reason}`);
}

/** The brace that balances the opening one, or else the last. */
function closingBrace(text: string, start: number): number {
  let [open, last] = [1, -1];
  for (let i = start; i < text.length && open > 0; i++) {
    if (text[i] === '{') open += 1;
    else if (text[i] === '}') [open, last] = [open - 1, i];
  }
  return last;
}
