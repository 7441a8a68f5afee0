// Compares what a write needs with what an admin has given a service.

import type { Privilege, Violation } from './rules.ts';
import type { Labels } from './scope.ts';

/** A privilege, and the container that has it. */
export interface ContainerPrivilege extends Privilege {
  readonly service: string;
  /** 0 for the main container, N for pre-start step N, or a sidecar's name. */
  readonly container: number | string;
}

/** A template that reads the service's labels changes its value with them. */
const LABEL_TEMPLATE = /\.Labels\b/;

export function* inContainer(
  { name, labels }: { readonly name: string; readonly labels: Labels },
  container: number | string,
  violations: Iterable<Violation>,
): Iterable<ContainerPrivilege | string> {
  const kind = typeof container === 'string' ? 'sidecar' : 'pre-start step';
  const where = container === 0 ? '' : `${kind} ${container}: `;
  for (const violation of violations) {
    if (typeof violation === 'string') {
      yield `${where}${violation}`;
      continue;
    }
    const { value, message } = violation;
    yield {
      ...violation,
      service: name,
      container,
      value: LABEL_TEMPLATE.test(JSON.stringify([value])) ? [value, labels] : value,
      message: `${where}${message}`,
    };
  }
}

/** The messages of the `needed` privileges that `held` does not include, and of all plain refusals. */
export function exceeding(
  needed: readonly (ContainerPrivilege | string)[],
  held: readonly (ContainerPrivilege | string)[],
): string[] {
  const keys = new Set<string>();
  for (const one of held) {
    if (typeof one !== 'string') keys.add(keyOf(one)).add(keyOf({ ...one, readOnly: true }));
  }
  return needed.flatMap((one) => {
    if (typeof one === 'string') return one;
    return keys.has(keyOf(one)) ? [] : one.message;
  });
}

function keyOf({ service, container, capability, value, readOnly }: ContainerPrivilege): string {
  return JSON.stringify([service, container, capability, readOnly === true, canonical(value)]);
}

/** Clients differ in the order of keys, and in whether they send a message that has only defaults. */
function canonical(value: unknown): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value).toString('base64');
  if (Array.isArray(value)) return value.map(canonical);
  if (typeof value !== 'object' || value === null) return value;
  const entries = Object.entries(value)
    .map(([key, field]) => [key, canonical(field)] as const)
    .filter(([, field]) => field || field === '')
    .sort(([a], [b]) => (a < b ? -1 : 1));
  return entries.length > 0 ? entries : undefined;
}
