/** Narrows a project to the active profiles and the named services. */

import { groupBy } from '../../../common/base/group-by.ts';
import { ComposeError } from '../compose-error.ts';
import type { Project, Service } from '../project.ts';
import { RESOURCE_KINDS, referencesOf } from './normalize.ts';
import { suggestion } from './tree.ts';

type Services = Project['services'];

function filtered<T>(record: Record<string, T>, keep: (key: string, value: T) => boolean) {
  return Object.fromEntries(Object.entries(record).filter(([key, value]) => keep(key, value)));
}

/** Naming a service activates its profiles. */
export function enabledServices(
  all: Services,
  profiles: readonly string[],
  named: readonly string[],
): Services {
  const active = new Set(profiles);
  const isEnabled = ({ profiles: own = [] }: Service) =>
    own.length === 0 || active.has('*') || own.some((profile) => active.has(profile));
  const unknown = named.find((name) => !Object.hasOwn(all, name));
  if (unknown !== undefined) {
    const hint = suggestion(unknown, Object.keys(all));
    throw new ComposeError(undefined, `no such service: ${unknown}${hint}`);
  }
  const disabled = named.map((name) => all[name] as Service).filter((one) => !isEnabled(one));
  for (const profile of disabled.flatMap((service) => service.profiles ?? [])) active.add(profile);
  return filtered(all, (_name, service) => isEnabled(service));
}

/** The services whose images are additional contexts of this one's build. */
export function buildDependencies(service: Service | undefined): string[] {
  const contexts = Object.values(service?.build?.additional_contexts ?? {});
  return contexts.flatMap((context) => /^service:(.*)/.exec(context)?.[1] ?? []);
}

/** The named services, their sidecars and all that they depend on; every service if none is named. */
export function selectedServices(enabled: Services, named: readonly string[]): Services {
  if (named.length === 0) return enabled;
  const selected = new Set(named);
  const sidecars = groupBy(Object.keys(enabled), (name) => joinedService(enabled[name]));
  for (const name of selected) {
    for (const other of buildDependencies(enabled[name])) selected.add(other);
    for (const sidecar of sidecars.get(name) ?? []) selected.add(sidecar);
    for (const other of Object.keys(enabled[name]?.depends_on ?? {})) {
      if (Object.hasOwn(enabled, other)) selected.add(other);
    }
  }
  const services = filtered(enabled, (name) => selected.has(name));
  for (const service of Object.values(services)) {
    service.depends_on &&= filtered(service.depends_on, (name) => selected.has(name));
  }
  return services;
}

export function otherServices(all: Services, chosen: Services): Services {
  return filtered(all, (name) => !Object.hasOwn(chosen, name));
}

export function withoutUnusedResources(project: Project): Project {
  const references = Object.values(project.services).flatMap(referencesOf);
  const used = new Set(references.map(({ kind, key }) => `${kind}/${key}`));
  const result = { ...project };
  for (const kind of [...RESOURCE_KINDS, 'models'] as const) {
    const kept = filtered<unknown>(project[kind] ?? {}, (key) => used.has(`${kind}/${key}`));
    if (Object.keys(kept).length > 0) Object.assign(result, { [kind]: kept });
    else delete result[kind];
  }
  return result;
}

/** The NAME of `network_mode: service:NAME`. */
export function joinedService(service: Service | undefined): string | undefined {
  return /^service:(.*)/s.exec(service?.network_mode ?? '')?.[1];
}
