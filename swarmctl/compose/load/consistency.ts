/** Checks that span several keys or services. */
import { ComposeError } from '../compose-error.ts';
import type { ModelPath, Project, Service } from '../project.ts';
import { referencesOf } from './normalize.ts';
import { checkRoutes } from './schema/routes.ts';
import { checkServicePolicies } from './schema/service-policies.ts';
import { suggestion } from './tree.ts';

/** `path` is within the service. */
type Fail = (path: ModelPath, problem: string) => never;

/** `project` has the enabled services only. */
export function checkConsistency(
  project: Project,
  disabled: Readonly<Record<string, Service>>,
  locate: (path: ModelPath) => string,
): void {
  checkRoutes(project, locate);
  checkServicePolicies(project, locate);
  for (const [name, service] of Object.entries(project.services)) {
    const fail: Fail = (path, problem) => {
      throw new ComposeError(locate(['services', name, ...path]), `service "${name}" ${problem}`);
    };
    checkImage(service, project, fail);
    checkReferences(service, project, disabled, fail);
    checkDuplicateSettings(service, fail);
    checkMountTargets(service, fail);
    checkKeys(service, fail);
  }
  const cycle = findCycle(project.services);
  if (cycle) {
    const at = locate(['services', cycle[0] as string, 'depends_on', cycle[1] as string]);
    throw new ComposeError(at, `cycle in depends_on: ${cycle.join(' -> ')}`);
  }
}

function checkImage({ image, build, provider, platform }: Service, project: Project, fail: Fail) {
  if (!image && !build && !provider) fail([], 'needs "image" or "build"');
  if (build?.dockerfile && build.dockerfile_inline) {
    fail(['build', 'dockerfile'], 'has both "dockerfile" and "dockerfile_inline"; keep one');
  }
  if (platform && build?.platforms?.length && !build.platforms.includes(platform)) {
    fail(['platform'], `has the platform ${platform}, which build.platforms lacks`);
  }
  for (const [key, context] of Object.entries(build?.additional_contexts ?? {})) {
    const [, other] = /^service:(.*)/.exec(context) ?? [];
    if (other !== undefined && !project.services[other]?.build) {
      const problem = `uses "${other}" as a build context, which is not a service with "build"`;
      fail(['build', 'additional_contexts', key], problem);
    }
  }
}

function checkReferences(
  service: Service,
  project: Project,
  disabled: Readonly<Record<string, Service>>,
  fail: Fail,
): void {
  for (const { kind, key, path } of referencesOf(service)) {
    const defined = project[kind] ?? {};
    if (Object.hasOwn(defined, key)) continue;
    const remedy = suggestion(key, Object.keys(defined)) || `; add it to the top-level "${kind}"`;
    fail(path, `refers to undefined ${kind.slice(0, -1)} "${key}"${remedy}`);
  }
  for (const [name, { required }] of Object.entries(service.depends_on ?? {})) {
    if (Object.hasOwn(project.services, name)) continue;
    if (!Object.hasOwn(disabled, name)) {
      const hint = suggestion(name, Object.keys(project.services));
      fail(['depends_on', name], `depends on undefined service "${name}"${hint}`);
    }
    const remedy = `add --profile ${disabled[name]?.profiles?.[0]}`;
    if (required) fail(['depends_on', name], `depends on "${name}", which is disabled; ${remedy}`);
  }
}

/** Settings that exist both on the service and under `deploy`. */
function checkDuplicateSettings(service: Service, fail: Fail): void {
  const { replicas, resources: { limits, reservations } = {} } = service.deploy ?? {};
  const pairs = [
    ['scale', 'replicas', replicas],
    ['cpus', 'resources.limits.cpus', limits?.cpus],
    ['mem_limit', 'resources.limits.memory', limits?.memory],
    ['pids_limit', 'resources.limits.pids', limits?.pids],
    ['mem_reservation', 'resources.reservations.memory', reservations?.memory],
  ] as const;
  for (const [key, other, value] of pairs) {
    const own = service[key];
    const isSet = key === 'scale' ? own !== undefined : Boolean(own);
    if (isSet && value !== undefined && own !== value) {
      fail([key], `has different values for "${key}" and "deploy.${other}"; keep one`);
    }
  }
}

function checkMountTargets({ tmpfs = [], volumes = [] }: Service, fail: Fail): void {
  const seen = new Set<string>();
  const add = (target: string, path: ModelPath) => {
    if (seen.has(target)) fail(path, `has two mounts at ${target}`);
    seen.add(target);
  };
  for (const [i, entry] of tmpfs.entries()) add(entry.split(':', 1)[0] as string, ['tmpfs', i]);
  for (const [i, { target }] of volumes.entries()) add(target, ['volumes', i]);
}

function checkKeys(service: Service, fail: Fail): void {
  if (service.network_mode && Object.keys(service.networks ?? {}).length > 0) {
    fail(['network_mode'], 'has both "network_mode" and "networks"; keep one');
  }
  const [form] = service.healthcheck?.test ?? [];
  if (form !== undefined && !['CMD', 'CMD-SHELL', 'NONE'].includes(form)) {
    fail(
      ['healthcheck', 'test'],
      'has a healthcheck.test that must start with CMD, CMD-SHELL or NONE',
    );
  }
  if (service.container_name && (service.scale ?? service.deploy?.replicas ?? 1) > 1) {
    fail(['container_name'], 'has several replicas, which cannot share a "container_name"');
  }
  for (const [i, { action, target }] of (service.develop?.watch ?? []).entries()) {
    if (!target && action.startsWith('sync')) {
      fail(['develop', 'watch', i], `needs a "target" for the watch action ${action}`);
    }
  }
}

/** Depth-first, without recursion: a chain may be as long as the project. */
function findCycle(services: Project['services']): string[] | undefined {
  const done = new Set<string>();
  const open = new Set<string>();
  const stack: { name: string; pending: string[] }[] = [];
  const enter = (name: string) => {
    open.add(name);
    stack.push({ name, pending: Object.keys(services[name]?.depends_on ?? {}) });
  };
  for (const root of Object.keys(services)) {
    if (!done.has(root)) enter(root);
    for (let top = stack.at(-1); top; top = stack.at(-1)) {
      const next = top.pending.pop();
      if (next === undefined) {
        stack.pop();
        open.delete(top.name);
        done.add(top.name);
      } else if (open.has(next)) {
        const names = [...open];
        return [...names.slice(names.indexOf(next)), next];
      } else if (!done.has(next)) enter(next);
    }
  }
  return undefined;
}
