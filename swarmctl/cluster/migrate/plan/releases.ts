// A service without data runs on both sides until the cutover, and either side may get a new release.

import type { ServiceSpec } from '../../../../common/api/docker/service-spec.ts';
import { LABELS } from '../model.ts';
import { specAtTarget } from './objects.ts';
import type { Scope } from './scope.ts';
import { shortDigest } from './scope.ts';
import type { Workload } from './workloads.ts';

export function releaseDigest({ TaskTemplate, EndpointSpec, Labels, Mode }: ServiceSpec): string {
  return shortDigest([{ ...TaskTemplate, ForceUpdate: 0 }, EndpointSpec, Labels, Mode]);
}

/** Whether the source's newer release is to replace the imported one. Blocks if that would undo a change here. */
export function isOutdated(scope: Scope, workload: Workload): boolean {
  const { source, target, choices, blockers } = scope;
  const { name, stack, spec, state } = workload;
  const here = specAtTarget(scope, workload);
  if (!here || state !== 'live' || source.project || choices.useExisting.includes(name))
    return false;
  const release = target.records
    .get(stack ?? '')
    ?.services.find((one) => one.name === name)?.release;
  const imported = release?.source ?? here.Labels?.[LABELS.release];
  if (imported ? imported === releaseDigest(spec) : runsSameProgram(spec, here)) return false;
  if (release?.target === releaseDigest(here)) return true;
  blockers.add(
    `${name} has another release at the source than here. To keep this one, add --use-existing ${name}. To import the source's, first run: swarmctl service rm ${name}`,
  );
  return false;
}

/** An import before 0.5.0 recorded no release. */
function runsSameProgram(source: ServiceSpec, here: ServiceSpec): boolean {
  const [a, b] = [source, here].map(({ TaskTemplate: { ContainerSpec } }) => {
    const { Image = '', Command = [], Args = [], Env = [] } = ContainerSpec ?? {};
    return { Image, settings: shortDigest([Command, Args, Env.toSorted()]) };
  });
  // The import may have added a digest.
  return a?.settings === b?.settings && `${b?.Image}@`.startsWith(`${a?.Image}@`);
}
