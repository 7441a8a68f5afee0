// Which volumes a workload may mount. Volumes are local to nodes and go by name, so the name is what is judged.

import { SHARED_LABEL } from '../../../common/access.ts';
import { STACK_LABEL } from '../../../common/docker/api-stack.ts';
import {
  type ContainerSpec,
  type Mount,
  Mount_MountType as MountType,
  type ServiceSpec,
} from '../../../proto/gen/swarm/specs.ts';
import { containerOf } from '../../model/specs.ts';
import { stackOf } from '../../store/index-keys.ts';
import type { ReadTx } from '../../store/types.ts';
import {
  type Context,
  isReservedBy,
  isShared,
  type KnownVolume,
  type Labels,
  nameViolations,
  useViolations,
} from './scope.ts';

type VolumeName = Pick<KnownVolume, 'name' | 'isPrefix'>;

export function* volumeViolations(source: string, context: Context): Iterable<string> {
  if (source === '') return;
  const wanted = volumeName(source, context.name);
  const what = `volume ${source}`;
  let isGranted = false;
  for (const known of context.volumes.filter((volume) => mayBeSame(volume, wanted))) {
    const { labels, options } = known;
    const isExact = !wanted.isPrefix && !known.isPrefix;
    if (isShared(context, labels)) {
      isGranted ||= isExact;
      continue;
    }
    if (Object.keys(options).length > 0) {
      yield `${what} has driver options and lacks the label ${SHARED_LABEL}`;
    }
    if (labels[STACK_LABEL] === undefined) continue;
    yield* useViolations(context, what, labels);
    isGranted ||= isExact;
  }
  if (!isGranted) yield* nameViolations(context, what, wanted.name, wanted.isPrefix);
}

/** The volumes that services mount: a node creates them only with its first task. */
export function* declaredVolumes(tx: ReadTx): Iterable<KnownVolume> {
  for (const service of tx.all('service')) {
    const stack = stackOf('service', service);
    for (const { source, volumeOptions } of namedVolumes(containerOf(service.spec))) {
      const name = volumeName(source, service.spec?.annotations?.name ?? '');
      const owner: Labels = stack && isReservedBy(stack, name.name) ? { [STACK_LABEL]: stack } : {};
      const labels = { ...volumeOptions?.labels, ...owner };
      yield { ...name, labels, options: volumeOptions?.driverConfig?.options ?? {} };
    }
  }
}

export function mountsNamedVolume(subject: {
  readonly kind: string;
  readonly spec: object;
  readonly preStart?: readonly ContainerSpec[] | undefined;
}): boolean {
  if (subject.kind !== 'service') return false;
  const containers = [containerOf(subject.spec as ServiceSpec), ...(subject.preStart ?? [])];
  return containers.some((container) => namedVolumes(container).length > 0);
}

function namedVolumes(container: ContainerSpec | undefined): Mount[] {
  return container?.mounts.filter(({ type, source }) => type === MountType.VOLUME && source) ?? [];
}

/** Any template but the service's name may expand to anything, so only the text before it is known. */
function volumeName(source: string, service: string): VolumeName {
  const name = source.replace(/\{\{\s*\.Service\.Name\s*\}\}/g, () => service);
  const start = name.indexOf('{{');
  // `{{-` trims the white space before it.
  return start < 0 ? { name } : { name: name.slice(0, start).trimEnd(), isPrefix: true };
}

function mayBeSame(a: VolumeName, b: VolumeName): boolean {
  const covers = (one: VolumeName, other: VolumeName) =>
    one.isPrefix === true && other.name.startsWith(one.name);
  return a.name === b.name || covers(a, b) || covers(b, a);
}
