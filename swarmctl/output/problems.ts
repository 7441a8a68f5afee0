import { wrapped } from './wrap.ts';

/** What is wrong, and below it what to do. */
export function problemLines({ advice, what }: { what: string; advice: string }): string[] {
  return [...wrapped(what, '- '), ...(advice ? wrapped(advice, '  ') : [])];
}
