import type { ServiceObject } from '../../common/api/docker/objects.ts';
import type { Context } from '../output/context.ts';

export function sleepingText({ Spec: { Name } }: ServiceObject): string {
  return `service ${Name} is sleeping and has no task: a request to its route wakes it ("swarmctl route ls -f service=${Name}"), and min=1 in --autoscale keeps it awake`;
}

/** Explains an empty list of tasks or logs. */
export function printSleeping(context: Context, services: Iterable<ServiceObject>): void {
  for (const service of services)
    if (service.Sleeping) context.err.write(`${sleepingText(service)}\n`);
}
