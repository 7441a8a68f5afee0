import protobuf from 'protobufjs';
import { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';

const root = new protobuf.Root();
root.resolvePath = (_origin, target) => `proto/${target}`;
root.loadSync('swarm/specs.proto').resolveAll();
const SPEC = root.lookupType('swarm.ServiceSpec');

type Message = Record<string, unknown>;

/** The type of a field that has fields of its own. Durations and empty messages count as values. */
function nestedType({ resolvedType: type }: protobuf.Field): protobuf.Type | undefined {
  if (!(type instanceof protobuf.Type) || type.fullName.startsWith('.google.')) return undefined;
  return type.fieldsArray.length > 0 ? type : undefined;
}

/** The path of every field of a service spec, from the proto file: `task.container.image`, … */
export function allFields(type = SPEC, prefix = ''): string[] {
  return type.fieldsArray.flatMap((field) => {
    // A sidecar's messages go through the same code as those of the main container.
    const nested = type.name === 'Sidecar' ? undefined : nestedType(field);
    return nested ? allFields(nested, `${prefix}${field.name}.`) : [prefix + field.name];
  });
}

/** A copy of `spec` with the field at `path` cleared, in every list entry on the way. */
function without(spec: ServiceSpec, path: string): ServiceSpec {
  const message = SPEC.toObject(SPEC.decode(ServiceSpec.encode(spec).finish()));
  clear(message, path.split('.'));
  return ServiceSpec.decode(SPEC.encode(SPEC.fromObject(message)).finish());
}

function clear(message: Message, [name = '', ...rest]: readonly string[]): void {
  if (rest.length === 0) delete message[name];
  else for (const child of [message[name] ?? []].flat()) clear(child as Message, rest);
}

/** A predicate on field paths: whether clearing the field changes `view` of any of `specs`. */
export function affecting(
  specs: readonly ServiceSpec[],
  view: (spec: ServiceSpec) => unknown = (spec) => spec,
): (path: string) => boolean {
  const seen = (spec: ServiceSpec, path: string) => JSON.stringify(view(without(spec, path)));
  const complete = specs.map((spec) => seen(spec, ''));
  return (path) => specs.some((spec, i) => seen(spec, path) !== complete[i]);
}
