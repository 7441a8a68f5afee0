// The text of plans, for the CLI and the dashboard.

import { escapeLine } from '../escape.ts';
import { SERVICE_POLICY_LABELS } from '../service-policies/labels.ts';
import {
  type FieldChange,
  POLICY_FIELD,
  ROUTE_FIELD,
  type ServicePlan,
  type StackChange,
  type StackData,
} from './api-stack.ts';
import { describeStackData } from './stack-data-text.ts';

const SIGNS: Readonly<Record<StackChange['Action'], string>> = {
  create: '+',
  update: '~',
  replace: '!',
  run: '>',
  remove: '-',
};
const RESTARTS = ' (restarts tasks)';
const DIGEST_TAIL = /(@sha256:[0-9a-f]{12})[0-9a-f]{52}/g;

/** One line per object and per changed field. Without `verbose`, new objects show only routes and policies. */
export function planLines(changes: readonly StackChange[], { verbose = false } = {}): string[] {
  return changes
    .flatMap(({ Action, Fields = [], Kind, Name, Restarts }) => [
      `  ${SIGNS[Action]} ${Action} ${Kind} ${Name}${Restarts ? RESTARTS : ''}`,
      ...(verbose || Action !== 'create' ? Fields : Fields.filter(isAlwaysShown)).map(fieldLine),
    ])
    .map(escapeLine);
}

export function servicePlanLines({ Name, Changes }: ServicePlan): string[] {
  if (Changes.length === 0) return [escapeLine(`Service ${Name} has no changes.`)];
  return [escapeLine(`Plan for service ${Name}:`), ...planLines(Changes, { verbose: true })];
}

export function dataLines(data: readonly StackData[]): string[] {
  return data.map((row) => escapeLine(`  ${describeStackData(row)}`));
}

function isAlwaysShown({ Path }: FieldChange): boolean {
  if (Object.values(SERVICE_POLICY_LABELS).some((label) => Path === `Labels.${label}`)) return true;
  return [ROUTE_FIELD, POLICY_FIELD].some((field) => Path.startsWith(`${field}[`));
}

function fieldLine({ From, Path, Restarts, To }: FieldChange): string {
  const values = From === undefined ? (To ?? 'changed') : `${From} -> ${To ?? '(none)'}`;
  return `      ${Path}: ${values.replace(DIGEST_TAIL, '$1')}${Restarts ? ' (restarts)' : ''}`;
}
