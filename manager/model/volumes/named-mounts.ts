// The volumes that a spec mounts by name, under the keys of their access records.
import {
  type ContainerSpec,
  type Mount,
  Mount_MountType as MountType,
  type ServiceSpec,
} from '../../../proto/gen/swarm/specs.ts';
import type { Annotations } from '../../../proto/gen/swarm/types.ts';
import { mountsIn } from '../specs/specs.ts';
import { expandSource } from './local-volumes.ts';

export interface NamedMount {
  /** The volume's name, or a template of names. */
  readonly key: string;
  readonly mount: Mount;
}

type ServiceNames = Pick<Annotations, 'name' | 'labels'>;

const SERVICE_NAME = /\{\{\s*\.Service\.Name\s*\}\}/g;
/** The fields whose values a deployer cannot choose. */
const FIXED_FIELD = /\{\{\s*(\.Task\.(?:Slot|ID)|\.Node\.[\w.]+)\s*\}\}/g;
const SLOT = '{{.Task.Slot}}';
/** The slot of a global service is its node's ID. */
const SLOT_VALUE = /^(\d|[a-z0-9]{25})/;

const cache = new WeakMap<ServiceSpec, readonly NamedMount[]>();

export function namedMounts(spec: ServiceSpec | undefined): readonly NamedMount[] {
  if (!spec) return [];
  const known = cache.get(spec);
  if (known) return known;
  const mounts = containerMounts({ mounts: mountsIn(spec.task) }, spec.annotations);
  cache.set(spec, mounts);
  return mounts;
}

export function containerMounts(
  container: Pick<ContainerSpec, 'mounts'> | undefined,
  service: ServiceNames | undefined,
): NamedMount[] {
  return (container?.mounts ?? [])
    .filter(({ type, source }) => type === MountType.VOLUME && source)
    .map((mount) => ({ key: volumeKey(mount.source, service), mount }));
}

export function volumeKey(source: string, service: ServiceNames | undefined): string {
  if (!isTemplate(source)) return source;
  const key = withServiceName(source, service?.name ?? '').replace(FIXED_FIELD, '{{$1}}');
  if (!isTemplate(key.replace(FIXED_FIELD, ''))) return key;
  // With a sample in the key, a grant does not follow a label to another volume.
  const task = {
    id: '',
    name: service?.name ?? '',
    slot: 1,
    serviceId: '',
    serviceAnnotations: service,
  };
  return `${key}{{/* ${expandSource(source, task, { id: '' }) ?? ''} */}}`;
}

export function withServiceName(template: string, name: string): string {
  return template.replace(SERVICE_NAME, () => name);
}

export function isTemplate(key: string): boolean {
  return key.includes('{{');
}

/** The text before the first placeholder. `{{-` trims the white space before it. */
export function prefixOf(key: string): string {
  return isTemplate(key) ? key.slice(0, key.indexOf('{{')).trimEnd() : key;
}

/** Whether two keys may name the same volume. It errs towards true. */
export function mayOverlap(a: string, b: string): boolean {
  return a === b || mayExpandTo(a, b) || mayExpandTo(b, a);
}

function mayExpandTo(template: string, key: string): boolean {
  if (!isTemplate(template)) return false;
  const prefix = prefixOf(template);
  if (!key.startsWith(prefix)) return false;
  if (isTemplate(key)) return true;
  if (!key.endsWith(template.slice(template.lastIndexOf('}}') + 2))) return false;
  return !template.startsWith(SLOT, prefix.length) || SLOT_VALUE.test(key.slice(prefix.length));
}
