/** A project of the check: a Compose file whose services all run the probe. */

/** In both images. It belongs to the user `app`, and is a `VOLUME` of `probe-app`. */
export const APP_DIRECTORY = '/var/lib/app';

export type Condition = 'service_started' | 'service_healthy' | 'service_completed_successfully';

interface FileReference {
  readonly source: string;
  readonly target: string;
  readonly uid?: string;
  readonly mode?: number;
}

/** Only the keys that the check reads are typed. */
export interface Service {
  /** The default, `probe`, runs as root. */
  readonly image?: 'probe-app';
  readonly environment?: Readonly<Record<string, string | null>>;
  readonly depends_on?: Readonly<Record<string, { readonly condition: Condition }>>;
  readonly restart?: string;
  readonly scale?: number;
  readonly hostname?: string;
  readonly container_name?: string;
  readonly network_mode?: string;
  readonly networks?: Readonly<Record<string, { readonly aliases?: readonly string[] }>>;
  readonly links?: readonly string[];
  readonly volumes?: readonly string[];
  readonly tmpfs?: readonly string[];
  readonly secrets?: readonly FileReference[];
  readonly configs?: readonly FileReference[];
  readonly [key: string]: unknown;
}

export interface Project {
  readonly name: string;
  readonly services: Readonly<Record<string, Service>>;
}

/** The files of every project, with their modes. They belong to UID 1000, as on a laptop. */
export const FILES: Readonly<Record<string, number>> = {
  'conf/app.conf': 0o644,
  'conf/init.sh': 0o755,
  'conf/key.pem': 0o600,
  'uploads/logo.txt': 0o644,
  'single.conf': 0o644,
  'public.txt': 0o644,
  'private.txt': 0o600,
  'script.sh': 0o755,
};

/** The top-level resources of every project. Unused ones are not created. */
export const RESOURCES = {
  networks: { front: {}, back: {}, isolated: { internal: true } },
  secrets: {
    public: { file: './public.txt' },
    private: { file: './private.txt' },
    variable: { environment: 'TOKEN' },
  },
  configs: { script: { file: './script.sh' }, inline: { content: 'inline\n' } },
} as const;

export const HEALTHCHECK = {
  test: ['CMD', 'test', '-e', '/dev/shm/healthy'],
  interval: '30s',
  start_period: '5m',
  start_interval: '2s',
} as const;

export const isJob = (service: Service): boolean => Boolean(service.environment?.['PROBE_JOB']);

/** `source` is empty for an anonymous volume. */
export function mountsOf({ volumes = [] }: Service): { source: string; target: string }[] {
  return volumes.map((text) => {
    const [first = '', target] = text.split(':');
    return target ? { source: first, target } : { source: '', target: first };
  });
}

/** The paths that a service's probe examines. /tmp stands for the writable layer. */
export function pathsOf(service: Service): string[] {
  const { tmpfs = [], secrets = [], configs = [] } = service;
  const mounted = mountsOf(service).flatMap(({ source, target }) => [
    target,
    ...Object.keys(FILES)
      .filter((file) => source && `./${file}`.startsWith(`${source}/`))
      .map((file) => `./${file}`.replace(source, target)),
  ]);
  const others = [
    ...tmpfs.map((text) => text.replace(/:.*/, '')),
    ...[...secrets, ...configs].map(({ target }) => target),
    ...(service.image ? [APP_DIRECTORY] : []),
  ];
  return [...new Set(['/tmp', '/dev/shm', ...mounted, ...others])];
}

/** The names that Compose gives a service besides its key, its host name and its ID. */
export function aliasesOf({ name, services }: Project, key: string): string[] {
  const { container_name = `${name}-${key}-1`, networks = { default: {} } } = services[key] ?? {};
  return [
    container_name,
    ...Object.entries(networks).flatMap(([network, { aliases = [] }]) => [
      `${key}.${name}_${network}`,
      ...aliases,
    ]),
  ];
}

/** A new `release` changes every service. */
export function composeFile(
  { name, services }: Project,
  { registry, control, release }: { registry: string; control: string; release: number },
): object {
  const volumes = Object.values(services)
    .flatMap(mountsOf)
    .filter(({ source }) => /^\w/.test(source));
  const probes = Object.entries(services).map(([key, service]) => [
    key,
    {
      ...service,
      image: `${registry}/${service.image ?? 'probe'}`,
      environment: { ...service.environment, PROBE: key, RELEASE: `${release}` },
      volumes: [...(service.volumes ?? []), `${control}:/control:ro`],
    },
  ]);
  return {
    name,
    services: Object.fromEntries(probes),
    volumes: Object.fromEntries(volumes.map(({ source }) => [source, {}])),
    ...RESOURCES,
  };
}
