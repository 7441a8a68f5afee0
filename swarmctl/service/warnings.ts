import type { ServiceObject } from '../../common/api/docker/objects.ts';
import type { Context } from '../output/context.ts';

/** An answer to a request that creates or updates a service. */
export interface Warned {
  readonly Warnings?: readonly string[] | null;
}

export function printWarnings(context: Context, answer: Warned | undefined): void {
  for (const warning of answer?.Warnings ?? []) context.err.write(`${warning}\n`);
}

/** Beside a listing, where each warning needs the name of its service. */
export function printServiceWarnings(context: Context, services: readonly ServiceObject[]): void {
  for (const { Spec, Warnings = [] } of services) {
    for (const warning of Warnings) context.err.write(`WARNING: ${Spec.Name}: ${warning}\n`);
  }
}
