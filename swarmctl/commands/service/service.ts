import type { Command } from 'commander';
import type { ServiceObject } from '../../../common/api/docker/objects.ts';
import { isCanaryActive } from '../../../common/api/workloads/service-policies.ts';
import { CliError } from '../../base/cli-error.ts';
import { type Context, forEachName, print } from '../../output/context.ts';
import { addInspect } from '../../output/inspect.ts';
import { printService } from '../../output/objects/service-pretty.ts';
import { removeEach } from '../../output/remove.ts';
import { waitUntilConverged, waitUntilScaled } from '../../service/progress/progress.ts';
import { isHalted, waitedForSetting } from '../../service/progress/setting.ts';
import { waitForServiceRoutes } from '../../service/routes.ts';
import { refuseManualScale } from '../../service/spec/policy-flags.ts';
import { submitUpdate } from '../../service/submit-update.ts';

export function register(service: Command, context: Context): void {
  const fetch = (name: string) =>
    context.api.get<ServiceObject>(pathOf(name), { insertDefaults: true });
  addInspect(service, context, {
    kind: 'service',
    fetch,
    missing: (name) => `Error: no such service: ${name}`,
    async pretty(names) {
      for (const name of names) await printService(context, await fetch(name));
    },
  });
  service
    .command('rm')
    .alias('remove')
    .description('Remove services')
    .argument('<service...>')
    .action((names: string[]) => removeEach(context, names, pathOf));
  service
    .command('scale')
    .description('Set the number of replicas of services')
    .argument('<service=replicas...>')
    .option('-d, --detach', 'return without waiting for the services to converge')
    .action((pairs: string[], flags) => scale(context, pairs, flags));
}

async function scale(context: Context, pairs: readonly string[], flags: { detach?: boolean }) {
  const scaled = new Map<string, { before: ServiceObject; spec: ServiceObject['Spec'] }>();
  await forEachName(context, pairs, async (pair) => {
    const [name, count] = parseScale(pair);
    const service = await context.api.get<ServiceObject>(pathOf(name));
    const mode = service.Spec.Mode;
    if (mode?.Global || mode?.GlobalJob) {
      throw new CliError(`${name}: scale can only be used with replicated or replicated-job mode`);
    }
    const Mode = mode?.ReplicatedJob
      ? { ReplicatedJob: { ...mode.ReplicatedJob, TotalCompletions: count } }
      : { Replicated: { Replicas: count } };
    const spec = { ...service.Spec, Mode };
    refuseManualScale(service, count);
    // A write that changes nothing would retry the halted update.
    if (!isHalted(service) || count !== mode?.Replicated?.Replicas)
      await submitUpdate(context, service, { body: spec }, { replicas: count });
    print(context, `${name} scaled to ${count}`);
    scaled.set(service.ID, { before: service, spec });
  });
  if (flags.detach) return;
  for (const [id, { before, spec }] of scaled) {
    if (await waitedForSetting(context, before)) continue;
    const { CanaryStatus } = before;
    if (CanaryStatus && isCanaryActive(CanaryStatus)) await waitUntilScaled(context, id);
    else await waitUntilConverged(context, id);
    await waitForServiceRoutes(context, id, { spec }, { quiet: true });
  }
}

function parseScale(pair: string): [string, number] {
  const match = /^([^=]+)=(\d+)$/.exec(pair);
  if (match) return [match[1] as string, Number(match[2])];
  throw new CliError(`invalid scale specifier '${pair}': use SERVICE=REPLICAS, e.g. web=3`);
}

function pathOf(name: string): string {
  return `/services/${encodeURIComponent(name)}`;
}
