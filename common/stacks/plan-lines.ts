// The text of plans, for the CLI and the dashboard.

import type { ServicePlan, StackChange, StackData } from '../api/stacks/stack.ts';
import { escapeLine } from '../base/escape.ts';
import { describeStackData } from './data-text.ts';
import { changeLines } from './plan-changes.ts';

const SIGNS: Readonly<Record<StackChange['Action'], string>> = {
  create: '+',
  update: '~',
  replace: '!',
  run: '>',
  remove: '-',
};
const RESTARTS = ' (restarts tasks)';
const ROUTES_AND_POLICIES = /^(x-routes|x-canary|x-autoscale|volumes\.)/;

/** One line per object and per change. Without `verbose`, new objects show only routes and policies. */
export function planLines(
  changes: readonly StackChange[],
  { verbose = false, stack }: { verbose?: boolean; stack?: string } = {},
): string[] {
  return changes
    .flatMap((change) => {
      const { Action, Kind, Name, Restarts } = change;
      return [
        `  ${SIGNS[Action]} ${Action} ${Kind} ${Name}${Restarts ? RESTARTS : ''}`,
        ...changeLines(change, { stack })
          .filter(({ key }) => verbose || Action !== 'create' || ROUTES_AND_POLICIES.test(key))
          .map(({ key, text }) => `      ${key}: ${text}`),
      ];
    })
    .map(escapeLine);
}

export function servicePlanLines({ Name, Changes }: ServicePlan): string[] {
  if (Changes.length === 0) return [escapeLine(`Service ${Name} has no changes.`)];
  return [escapeLine(`Plan for service ${Name}:`), ...planLines(Changes, { verbose: true })];
}

export function dataLines(data: readonly StackData[]): string[] {
  return data.map((row) => escapeLine(`  ${describeStackData(row)}`));
}
