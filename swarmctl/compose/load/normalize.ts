/** Defaults that depend on the whole project. They change the model in place. */
import type { Project, Resource, Service } from '../project.ts';
import { ROUTES_KEY, routeOf } from '../routes.ts';

export const RESOURCE_KINDS = ['networks', 'volumes', 'secrets', 'configs'] as const;
export type ResourceKind = (typeof RESOURCE_KINDS)[number] | 'models';

export function normalize(project: Project): void {
  for (const service of Object.values(project.services)) {
    normalizeService(service);
    if (service.networks?.default !== undefined && !project.networks?.default) {
      project.networks = { ...project.networks, default: { name: '' } };
    }
  }
  for (const kind of RESOURCE_KINDS) {
    const entries = Object.entries<Resource | null>(project[kind] ?? {}).map(([key, resource]) => {
      const name = resource?.name || (resource?.external ? key : `${project.name}_${key}`);
      return [key, { ...resource, name }];
    });
    if (entries.length > 0) project[kind] = Object.fromEntries(entries);
  }
}

function normalizeService(service: Service): void {
  const { build, deploy, image, scale } = service;
  const hasNetworks = Object.keys(service.networks ?? {}).length > 0;
  if (!hasNetworks && !service.provider && service.network_mode === undefined) {
    service.networks = { default: null };
  }
  if (service.pull_policy === 'if_not_present') service.pull_policy = 'missing';
  if (build && build.dockerfile_inline === undefined) build.dockerfile ??= 'Dockerfile';
  if (build?.args) {
    build.args = Object.fromEntries(Object.entries(build.args).filter(([, v]) => v !== null));
  }
  if (deploy && scale !== undefined) deploy.replicas ??= scale;
  if (image) for (const hook of service.pre_start ?? []) hook.image ??= image;
  addImpliedDependencies(service);
}

function addImpliedDependencies(service: Service): void {
  const nameOf = (reference: string) => reference.split(':', 1)[0] as string;
  const shared = [service.network_mode, service.ipc, service.pid, service.uts].flatMap(
    (namespace) => /^service:(.*)/.exec(namespace ?? '')?.[1] ?? [],
  );
  const donors = (service.volumes_from ?? []).filter((from) => !from.startsWith('container:'));
  const started = { condition: 'service_started', required: true } as const;
  const implied = [
    ...donors.map((from) => [nameOf(from), { ...started }]),
    ...[...(service.links ?? []).map(nameOf), ...shared].map((name) => [
      name,
      { ...started, restart: true },
    ]),
  ];
  if (implied.length > 0) {
    service.depends_on = { ...Object.fromEntries(implied), ...service.depends_on };
  }
}

export interface Reference {
  readonly kind: ResourceKind;
  readonly key: string;
  /** Within the service. */
  readonly path: (string | number)[];
}

/** The top-level resources that a service uses. */
export function referencesOf(service: Service): Reference[] {
  const keyed = (kind: 'networks' | 'models') =>
    Object.keys(service[kind] ?? {}).map((key) => ({ kind, key, path: [kind, key] }));
  const listed = (kind: ResourceKind, keys: (string | undefined)[] = [], ...parent: string[]) =>
    keys.flatMap((key, index) => (key ? [{ kind, key, path: [...parent, kind, index] }] : []));
  const sourceOf = ({ source }: { source: string }) => source;
  const volumes = service.volumes?.map(({ type, source }) => (type === 'volume' ? source : ''));
  return [
    ...keyed('networks'),
    ...keyed('models'),
    ...listed('volumes', volumes),
    ...listed('configs', service.configs?.map(sourceOf)),
    ...listed('secrets', service.secrets?.map(sourceOf)),
    ...listed('secrets', service.build?.secrets?.map(sourceOf), 'build'),
    ...routeSecretsOf(service),
  ];
}

function routeSecretsOf(service: Service): Reference[] {
  return (service[ROUTES_KEY] ?? [])
    .map(routeOf)
    .flatMap(({ cert, basicAuth }, index) =>
      Object.entries({ cert, basic_auth: basicAuth }).flatMap(([option, secret]): Reference[] =>
        secret ? [{ kind: 'secrets', key: secret.name, path: [ROUTES_KEY, index, option] }] : [],
      ),
    );
}
