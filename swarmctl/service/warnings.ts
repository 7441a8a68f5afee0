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

export function sleepingText({ Spec }: ServiceObject): string {
  const { Name } = Spec;
  return `service ${Name} is sleeping and has no task: a request to its route wakes it ("swarmctl route ls -f service=${Name}"), and min=1 in its autoscale policy keeps it awake`;
}

/** Explains an empty list of tasks or logs. */
export function printSleeping(context: Context, services: Iterable<ServiceObject>): void {
  for (const service of services)
    if (service.Sleeping) context.err.write(`${sleepingText(service)}\n`);
}
