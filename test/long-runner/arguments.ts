import { parseArgs } from 'node:util';

export const USAGE =
  'usage: npm run test:long -- [TEXT...] [--changed [REV]] [--list] [--rerun] [--rotate] [--start-by TIME]';

export interface Arguments {
  readonly filters: readonly string[];
  /** The revision of `--changed`. */
  readonly since: string | undefined;
  readonly list: boolean;
  readonly rerun: boolean;
  readonly rotate: boolean;
  readonly help: boolean;
  /** In milliseconds since the epoch. */
  readonly startBy: number;
}

export function parseArguments(args: readonly string[]): Arguments {
  // parseArgs has no optional values.
  const lacksValue = (index: number) => args[index + 1]?.startsWith('-') ?? true;
  const { positionals: filters, values } = parseArgs({
    args: args.map((arg, i) => (arg === '--changed' && lacksValue(i) ? '--changed=HEAD' : arg)),
    allowPositionals: true,
    options: {
      changed: { type: 'string' },
      list: { type: 'boolean' },
      rerun: { type: 'boolean' },
      rotate: { type: 'boolean' },
      help: { type: 'boolean' },
      'start-by': { type: 'string' },
    },
  });
  const { changed: since, list = false, rerun = false, rotate = false, help = false } = values;
  return { filters, since, list, rerun, rotate, help, startBy: parseTime(values['start-by']) };
}

function parseTime(text: string | undefined): number {
  if (text === undefined) return Infinity;
  // Date.parse reads "50" as a year.
  const time = /^\d{4}-\d\d-\d\d/.test(text) ? Date.parse(text) : Number.NaN;
  if (Number.isNaN(time)) throw new Error('--start-by takes a time such as 2030-01-31T12:00:00Z');
  return time;
}
