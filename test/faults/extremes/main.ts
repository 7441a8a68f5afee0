import { parseArgs } from 'node:util';
import { runExtremes } from './run.ts';

/** npm run check -- extremes [--seed N] [--values N] [--match REGEX]: by default every value in every field. */
const { values } = parseArgs({
  options: {
    seed: { type: 'string', default: '1' },
    values: { type: 'string' },
    match: { type: 'string' },
  },
});
const report = await runExtremes({
  seed: Number(values.seed),
  valuesPerField: values.values === undefined ? undefined : Number(values.values),
  match: values.match === undefined ? undefined : new RegExp(values.match),
  log: console.log,
});
console.log(JSON.stringify(report, undefined, 2));
process.exitCode = report.violations.length > 0 ? 1 : 0;
