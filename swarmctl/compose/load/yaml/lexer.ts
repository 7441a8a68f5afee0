import { Lexer } from 'yaml';

type Step = (this: Internals) => Generator<string, unknown>;

/** Private members of the library's lexer. The recorded case "loose indentation" fails if they change. */
interface Internals {
  indentNext: number;
  parseQuotedScalar: Step;
  parseFlowCollection: Step;
}

/**
 * A lexer that lets `[…]`, `{…}` and quoted strings continue at any indentation. YAML forbids that,
 * but Compose accepts it and real files rely on it.
 */
export function lenientLexer(): Lexer {
  const lexer = new Lexer();
  const internals = lexer as unknown as Internals;
  for (const name of ['parseQuotedScalar', 'parseFlowCollection'] as const) {
    const step = internals[name];
    internals[name] = function* () {
      const required = this.indentNext;
      this.indentNext = 0;
      const next = yield* step.call(this);
      this.indentNext = required;
      return next;
    };
  }
  return lexer;
}
