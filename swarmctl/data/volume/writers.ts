// `volume update --writers`. The setting is a label of mounts, so this updates the volume's services.

import type {
  Mount,
  ServiceObject,
  ServiceSpec,
  TaskTemplate,
} from '../../../common/api/docker/objects.ts';
import { STACK_LABEL } from '../../../common/api/stacks/stack.ts';
import { WRITERS_LABEL, type Writers } from '../../../common/data/volume-policy.ts';
import { CliError } from '../../base/cli-error.ts';
import type { Context } from '../../output/context.ts';
import { runsOnUpdate } from '../../service/rotate.ts';
import { submitUpdate } from '../../service/submit-update.ts';
import { withRoutedOrder } from '../../service/update-order.ts';

export async function updateWriters(
  context: Context,
  volume: string,
  writers: Writers,
): Promise<void> {
  const isOfVolume = ({ Type, Source }: Mount) => Type === 'volume' && Source === volume;
  const all = await context.api.get<ServiceObject[]>('/services');
  const users = all.filter(({ Spec }) => mountsOf(Spec).some(isOfVolume));
  if (users.length === 0)
    throw new CliError(
      `no service mounts volume ${volume}: give a new one --mount src=${volume},dst=PATH,volume-label=${WRITERS_LABEL}=${writers}`,
    );
  const differs = (mount: Mount) =>
    isOfVolume(mount) && (mount.VolumeOptions?.Labels?.[WRITERS_LABEL] ?? 'one') !== writers;
  const changed = users.filter(({ Spec }) => mountsOf(Spec).some(differs) && !runsOnUpdate(Spec));
  const member = changed.find(({ Spec }) => Spec.Labels?.[STACK_LABEL]);
  if (member)
    throw new CliError(
      `service ${member.Spec.Name} of a stack mounts volume ${volume}, so the next deploy would undo this: set "x-writers: ${writers}" on the volume in the Compose file`,
    );
  // Services with several replicas first: they are the ones that can be refused.
  const replicas = ({ Spec }: ServiceObject) => Spec.Mode?.Replicated?.Replicas ?? 0;
  for (const service of changed.toSorted((a, b) => replicas(b) - replicas(a))) {
    const { Spec } = service;
    const relabel = <T extends TaskTemplate>(task: T): T => ({
      ...task,
      ContainerSpec: task.ContainerSpec && {
        ...task.ContainerSpec,
        Mounts: task.ContainerSpec.Mounts?.map((one) =>
          differs(one) ? labelled(one, writers) : one,
        ),
      },
    });
    const { Sidecars } = Spec.TaskTemplate;
    const TaskTemplate = {
      ...relabel(Spec.TaskTemplate),
      ...(Sidecars && { Sidecars: Sidecars.map(relabel) }),
    };
    const body = withRoutedOrder(Spec, { ...Spec, TaskTemplate }, {});
    await submitUpdate(context, service, { query: { registryAuthFrom: 'spec' }, body }, {});
    context.err.write(`Updated service ${Spec.Name}; its tasks keep running.\n`);
  }
}

/** `one` is the default, and as a label it would contradict the services that are updated later. */
function labelled(mount: Mount, writers: Writers): Mount {
  const { [WRITERS_LABEL]: _, ...others } = mount.VolumeOptions?.Labels ?? {};
  const Labels = writers === 'many' ? { ...others, [WRITERS_LABEL]: writers } : others;
  return { ...mount, VolumeOptions: { ...mount.VolumeOptions, Labels } };
}

function mountsOf({ TaskTemplate }: ServiceSpec): Mount[] {
  return [TaskTemplate, ...(TaskTemplate.Sidecars ?? [])].flatMap(
    ({ ContainerSpec }) => ContainerSpec?.Mounts ?? [],
  );
}
