import type { Budget } from './budget.ts';
import { TemplateError } from './errors.ts';

/** A template is text and actions; an action is what stands between `{{` and `}}`. */
export type Piece =
  | { readonly type: 'text'; readonly text: string }
  | { readonly type: 'action'; readonly source: string };

export type TokenKind = 'string' | 'number' | 'field' | 'variable' | 'name' | 'mark' | 'end';

export interface Token {
  readonly kind: TokenKind;
  readonly text: string;
}

/** The end of an action, or the start of a string, in which `}}` ends nothing. */
const DELIMITER = /\}\}|["`]/g;
const STRING = /"[^"\\]*(?:\\.[^"\\]*)*"|`[^`]*`/y;
const COMMENT = /(?:-\s)?\s*\/\*/y;

/** Splits a template; `{{-` and `-}}` trim the text beside them; comments vanish. */
export function splitPieces(template: string, budget: Budget): Piece[] {
  budget.chargeCharacters(template.length);
  const pieces: Piece[] = [];
  let end = 0;
  let trimNext = false;
  const addText = (text: string, trimEnd: boolean) => {
    const started = trimNext ? text.trimStart() : text;
    const trimmed = trimEnd ? started.trimEnd() : started;
    if (trimmed !== '') pieces.push({ type: 'text', text: trimmed });
  };
  for (let open = template.indexOf('{{'); open >= 0; open = template.indexOf('{{', end)) {
    const close = endOfAction(template, open + 2, budget);
    if (close < 0) throw new TemplateError(`unclosed action in "${template.slice(open)}"`);
    const inside = template.slice(open + 2, close);
    const trimLeft = /^-\s/.test(inside);
    addText(template.slice(end, open), trimLeft);
    trimNext = /\s-/.test(inside.slice(-2));
    const source = inside.slice(trimLeft ? 2 : 0, trimNext ? -2 : undefined).trim();
    if (!source.startsWith('/*')) pieces.push({ type: 'action', source });
    end = close + 2;
  }
  addText(template.slice(end), false);
  return pieces;
}

/** The position of the `}}` that closes an action, or -1. */
function endOfAction(template: string, start: number, budget: Budget): number {
  COMMENT.lastIndex = start;
  let position = COMMENT.test(template) ? template.indexOf('*/', COMMENT.lastIndex) : start;
  while (position >= 0) {
    budget.chargeSteps();
    DELIMITER.lastIndex = position;
    const found = DELIMITER.exec(template);
    if (!found || found[0] === '}}') return found?.index ?? -1;
    STRING.lastIndex = found.index;
    position = STRING.test(template) ? STRING.lastIndex : -1;
  }
  return -1;
}

export function tokenize(action: string, budget: Budget): Token[] {
  const source = action.trimEnd();
  // Not a module constant: every CLI command would pay a millisecond to parse its Unicode classes.
  const pattern =
    /\s*(?:("(?:[^"\\]|\\.)*"|`[^`]*`)|(-?\d+(?:\.\d+)?)|((?:\.[\p{L}_][\p{L}\p{N}_]*)+|\.)|(\$[\p{L}\p{N}_]*(?:\.[\p{L}_][\p{L}\p{N}_]*)*)|([\p{L}_][\p{L}\p{N}_]*)|(:=|[|(),=])|(\S))/uy;
  const tokens: Token[] = [];
  for (let position = 0; position < source.length; ) {
    budget.chargeSteps();
    pattern.lastIndex = position;
    const [all = '', string, number, field, variable, name, mark, other] =
      pattern.exec(source) ?? [];
    position += all.length;
    if (other !== undefined) throw new TemplateError(`unexpected "${other}" in "{{${source}}}"`);
    if (string !== undefined) tokens.push({ kind: 'string', text: string });
    else if (number !== undefined) tokens.push({ kind: 'number', text: number });
    else if (field !== undefined) tokens.push({ kind: 'field', text: field });
    else if (variable !== undefined) tokens.push({ kind: 'variable', text: variable });
    else if (name !== undefined) tokens.push({ kind: 'name', text: name });
    else tokens.push({ kind: 'mark', text: mark as string });
  }
  return [...tokens, { kind: 'end', text: '' }];
}
