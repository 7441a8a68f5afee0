import type { LimitTable } from './limit.ts';

/**
 * Go templates: placeholders in service specs, templated secrets and configs, log tags and `--format`.
 * All templates of one task share one budget of steps and characters. A step is a token parsed, an
 * operand or function evaluated, or an element visited. A stored service that is over a limit has
 * its tasks rejected with the reason.
 */
export const TEMPLATE_LIMITS = {
  width: { subject: 'width in `printf` and `pad`', max: 10_000, unit: 'characters' },
  precision: { subject: 'precision of `%f` in `printf`', max: 100 },
  depth: {
    subject: 'nesting of blocks, `else if` branches or parentheses',
    max: 250,
    unit: 'levels',
  },
  arguments: { subject: 'arguments of one function call', max: 1_000 },
  steps: {
    subject: 'steps of all templates of a task, or of a log tag',
    max: 50_000,
    hint: 'Use fewer actions and nested loops.',
  },
  characters: {
    subject: 'text read and produced by all templates of a task, or by a log tag',
    max: 16_000_000,
    unit: 'characters',
    hint: 'Intermediate results count too. Put large files into configs that are not templated.',
  },
  formatSteps: { subject: 'steps of `--format` for one object', max: 10_000_000 },
  formatCharacters: {
    subject: 'text read and produced by `--format` for one object',
    max: 200_000_000,
    unit: 'characters',
  },
} as const satisfies LimitTable;
