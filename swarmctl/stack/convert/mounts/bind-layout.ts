/** Decides which paths of a project are volumes. Services that bind the same files must agree on it. */
import { basename, posix, resolve } from 'node:path';
import type { Mount, ServiceSpec } from '../../../../common/api/docker/service-spec.ts';
import { SEED_LABEL } from '../../../../common/data/volume-policy.ts';
import type * as Compose from '../../../compose/project.ts';
import { dockerfileText } from '../crlf-scripts.ts';
import { declaredFileMounts } from '../files.ts';
import { hiddenPaths, isPartOf, objectName } from '../local-files.ts';
import { type ServiceScope, type StackScope, serviceScope } from '../scope.ts';
import { sortedBy } from '../values.ts';

/** `nginx.conf`, but not `conf.d`, `.cache` or `v1.2`. */
const FILE_NAME = /.\.(?!d$)[a-z]\w*$/i;

export interface LocalBind {
  readonly source: string;
  readonly hidden: readonly string[];
  readonly needsVolume: boolean;
}

export interface BindLayout {
  /** Also those of disabled services that are deployed. */
  readonly binds: readonly LocalBind[];
  /** The paths that have a volume of their own, outermost first. */
  readonly roots: readonly string[];
  /** The volumes that services mount now, and whether each is seeded with files. */
  readonly deployed: ReadonlyMap<string, { readonly isSeeded: boolean }>;
}

/** `report` is that of the bind. */
export interface BindScope extends ServiceScope {
  readonly layout: BindLayout;
  readonly bind: Compose.Mount;
}

export function bindLayout(stack: StackScope): BindLayout {
  const { services } = stack.project;
  const binds = Object.entries({ ...stack.loaded.disabledServices, ...services })
    .map(([key, service]) => serviceScope(stack, key, service))
    .filter((scope) => scope.deployed || Object.hasOwn(services, scope.key))
    .flatMap(localBinds);
  const deployed = new Map<string, { isSeeded: boolean }>();
  const paths = new Set(binds.map(({ source }) => source));
  for (const { Source = '', VolumeOptions } of [...(stack.deployed?.values() ?? [])].flatMap(
    mountsOf,
  )) {
    const label = VolumeOptions?.Labels?.[SEED_LABEL];
    const isSeeded = Boolean(label && VolumeOptions?.NoCopy);
    if (isSeeded || !deployed.has(Source)) deployed.set(Source, { isSeeded });
    if (label) paths.add(resolve(stack.loaded.directory, label));
  }
  const written = new Set(binds.filter((bind) => bind.needsVolume).map(({ source }) => source));
  const isDeployed = (path: string) => deployed.has(objectName(stack, path));
  const exists = (path: string) => isDeployed(path) || stack.volumes?.has(objectName(stack, path));
  const roots: string[] = [];
  for (const path of sortedBy([...paths].sort(), ({ length }) => length)) {
    // A new volume would hide what containers wrote at this path of the outer one.
    const staysInOuter = () => {
      const outer = roots.findLast((root) => isPartOf(stack, path, root));
      return outer !== undefined && exists(outer) && !exists(path);
    };
    if (isDeployed(path) || (written.has(path) && !staysInOuter())) roots.push(path);
  }
  return { binds, roots, deployed };
}

function localBinds(scope: ServiceScope): LocalBind[] {
  const { volumes = [] } = scope.service;
  const targets = mountTargets(scope, volumes);
  return volumes.flatMap((bind) => {
    if (bind.type !== 'bind' || !bind.relative || isBoundAlready(scope, bind)) return [];
    const source = resolve(bind.source ?? '');
    try {
      if (isInImage(scope, source)) return [];
      const hidden = hiddenPaths(source, bind.target, targets);
      return [{ source, hidden, needsVolume: needsVolume(scope, bind, source) }];
    } catch (error) {
      // The conversion of this mount reports it, unless the service is disabled.
      if ((error as NodeJS.ErrnoException).syscall) return [];
      throw error;
    }
  });
}

function needsVolume(scope: ServiceScope, bind: Compose.Mount, source: string): boolean {
  const { files, hasOlderNodes, replaced } = scope.stack;
  if (bind.read_only || hasOlderNodes) return false;
  if (hasWritableTmpfs(scope, bind) && !replaced?.has(scope.name)) return false;
  const info = files.stat(source);
  if (!info) return mayCreate(bind);
  // A file with content is nearly always configuration without `:ro`, and must not pin its service.
  return info.kind === 'directory' || (info.kind === 'file' && info.size === 0);
}

/** Whether a missing source means an empty directory. */
export function mayCreate({ bind, source = '' }: Compose.Mount): boolean {
  return bind !== undefined && bind.create_host_path !== false && !FILE_NAME.test(basename(source));
}

/** The targets of `volumes`, and of the service's other mounts. */
export function mountTargets(scope: ServiceScope, volumes: readonly Compose.Mount[]): string[] {
  return [
    ...volumes.map(({ target }) => target),
    ...(scope.service.tmpfs ?? []).map((text) => text.replace(/:.*/, '')),
    ...declaredFileMounts(scope, 'secrets').map(({ file }) =>
      posix.resolve('/run/secrets', file.Name),
    ),
    ...declaredFileMounts(scope, 'configs').map(({ file }) => posix.resolve('/', file.Name)),
  ];
}

/** `docker stack deploy` mounts the client's path on the nodes, and data may be there by now. */
export function isBoundAlready(
  { deployed }: ServiceScope,
  { source = '' }: Compose.Mount,
): boolean {
  return mountsOf(deployed).some(
    ({ Type, Source = '' }) => Type === 'bind' && posix.resolve(Source) === posix.resolve(source),
  );
}

/** The form that 0.2.0 gave to every directory with files. */
export function hasWritableTmpfs({ deployed }: ServiceScope, { target }: Compose.Mount): boolean {
  return mountsOf(deployed).some(
    ({ Type, Target = '', TmpfsOptions }) =>
      Type === 'tmpfs' && posix.relative(Target, target) === '' && !TmpfsOptions?.Mode,
  );
}

export function hasVolumeOf({ deployed, stack }: ServiceScope, path: string): boolean {
  const name = objectName(stack, path);
  return mountsOf(deployed).some(({ Source }) => Source === name);
}

/** Mounting the build context over the code that the image copied is a live-reload setup. */
export function isInImage(scope: ServiceScope, source: string): boolean {
  const { build } = scope.service;
  if (!build || resolve(build.context) !== source || hasVolumeOf(scope, source)) return false;
  return /^[ \t]*(COPY|ADD)[ \t]+(--(?!from)\S+[ \t]+)*\.\/?[ \t]/im.test(
    dockerfileText(scope.stack, build),
  );
}

export function mountsOf(spec: ServiceSpec | undefined): readonly Mount[] {
  return spec?.TaskTemplate.ContainerSpec?.Mounts ?? [];
}
