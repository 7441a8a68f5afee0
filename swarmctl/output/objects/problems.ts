import { wrapped } from '../wrap.ts';

/** Formats a problem, with its remedy below it. */
export function problemLines({ advice, what }: { what: string; advice: string }): string[] {
  return [...wrapped(what, '- '), ...(advice ? wrapped(advice, '  ') : [])];
}
