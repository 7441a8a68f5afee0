/** Bind mounts of project files, which exist on the client but not on the nodes. */
import { basename, dirname, join, posix, relative, resolve } from 'node:path';
import type { Mount } from '../../../common/docker/api-service-spec.ts';
import { SwarmError } from '../../../common/errors.ts';
import { BIND_COPY_LIMITS } from '../../../common/limits/bind-copies.ts';
import { BUILD_LIMITS } from '../../../common/limits/image.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import type * as Compose from '../../compose/project.ts';
import { DATA_LIMITS, type FileMount, payload } from './files.ts';
import type { Report } from './report.ts';
import { type ServiceScope, type StackScope, stackLabels } from './scope.ts';
import type { FileAccess, FileInfo } from './types.ts';
import { compact, isWithin, nameForPath } from './values.ts';

export interface Mounted {
  readonly mount?: Mount;
  readonly copies?: readonly FileMount[];
}

interface LocalFile {
  readonly path: string;
  readonly info: FileInfo;
}

/** Files that only keep a directory in version control. */
const PLACEHOLDER = /^\.(gitkeep|gitignore|keep|DS_Store)$/;
/** `nginx.conf`, but not `conf.d`, `.cache` or `v1.2`. */
const FILE_NAME = /.\.(?!d$)[a-z]\w*$/i;

/**
 * The replacement of a relative bind mount: a volume, copies of the files, or nothing. `targets`
 * are those of all the container's mounts.
 */
export function convertLocalBind(
  scope: ServiceScope,
  bind: Compose.Mount,
  targets: readonly string[],
  report: Report,
): Mounted {
  const { stack, deployed } = scope;
  const source = resolve(bind.source ?? '');
  const local = relative(stack.loaded.directory, source);
  const shown = local.startsWith('../') ? local : `./${local}`;
  const volume = compact<Mount>({
    Type: 'volume',
    Source: nameForPath(stack.project.name, local),
    Target: bind.target,
    ReadOnly: bind.read_only || undefined,
    VolumeOptions: { Labels: stackLabels(stack) },
  });
  // The service's data is in that volume, whatever the local directory has gained since.
  if (deployed?.TaskTemplate.ContainerSpec?.Mounts?.some((one) => one.Source === volume.Source)) {
    report.warn(`the volume ${volume.Source} is mounted in place of ${shown}`);
    return { mount: volume };
  }
  if (isBuiltFrom(scope, source)) {
    report.warn(`not mounted: the image is built from ${shown}, so deploy again after a change`);
    return {};
  }
  const info = stack.files.stat(source);
  const mayCreate = bind.bind && bind.bind.create_host_path !== false;
  if (!info && (!mayCreate || FILE_NAME.test(basename(source)))) {
    throw invalid(`${shown} does not exist`, 'Create it, or use a named volume.');
  }
  if (info?.kind === 'other') {
    throw invalid(
      `${shown} is not a regular file`,
      'Use the absolute path that it has on the nodes.',
    );
  }
  if (info?.kind === 'file' && info.size === 0 && !bind.read_only) {
    const hint = 'Mount a named volume on its directory, or add :ro.';
    throw invalid(`${shown} is empty and writable, but nodes get read-only copies`, hint);
  }
  // A deeper mount hides the files below it, as is usual for node_modules.
  const hidden = targets
    .filter((target) => target !== bind.target && isWithin(target, bind.target))
    .map((target) => join(source, posix.relative(bind.target, target)));
  const files = info ? filesAt(stack.files, { path: source, info }, { shown, hidden }, report) : [];
  if (info?.kind !== 'file' && files.every(({ path }) => PLACEHOLDER.test(basename(path)))) {
    const state = info ? 'is empty' : 'does not exist';
    report.warn(`${shown} ${state}, so the volume ${volume.Source} is mounted in its place`);
    return { mount: volume };
  }
  const copies = files.map((file) =>
    copyOf(stack, file, posix.join(bind.target, relative(source, file.path))),
  );
  if (info?.kind === 'file') {
    report.warn(`tasks get a read-only copy of ${shown}`);
    return { copies };
  }
  const loss = bind.read_only
    ? ''
    : '; new files are lost with the task, so keep data in a named volume';
  report.warn(`tasks get read-only copies of the files in ${shown}${loss}`);
  // The tmpfs hides the image's own files in that directory, as the bind mount would.
  return { copies, mount: { Type: 'tmpfs', Target: bind.target } };
}

/** Mounting the build context over the code that the image copied is a live-reload setup. */
function isBuiltFrom(
  { stack: { files }, service: { build } }: ServiceScope,
  source: string,
): boolean {
  if (!build || resolve(build.context) !== source) return false;
  const path = resolve(source, build.dockerfile ?? 'Dockerfile');
  const read = () => (files.stat(path) ? `${files.read(path, BUILD_LIMITS.dockerfile.max)}` : '');
  return /^[ \t]*(COPY|ADD)[ \t]+(--(?!from)\S+[ \t]+)*\.\/?[ \t]/im.test(
    build.dockerfile_inline ?? read(),
  );
}

/** Throws as soon as a limit is exceeded, which also ends a loop of symbolic links. */
function filesAt(
  access: FileAccess,
  root: LocalFile,
  { shown, hidden }: { shown: string; hidden: readonly string[] },
  report: Report,
): LocalFile[] {
  const files: LocalFile[] = [];
  const queue = [root];
  let bytes = 0;
  for (const { path, info } of queue) {
    if (info.kind === 'file') {
      files.push({ path, info });
      bytes += info.size;
      const limit = { ...DATA_LIMITS[kindOf(info)], hint: BIND_COPY_LIMITS.bytes.hint };
      checkLimit(limit, relative(dirname(root.path), path), info.size);
      checkLimit(BIND_COPY_LIMITS.bytes, shown, bytes);
      continue;
    }
    const names = access
      .list(path)
      .filter((name) => name !== '.git' && !hidden.includes(join(path, name)));
    checkLimit(BIND_COPY_LIMITS.entries, shown, queue.length - 1 + names.length);
    for (const child of names.sort().map((name) => join(path, name))) {
      const found = access.stat(child);
      // A link that leaves the directory would send out a file that the mount does not expose.
      if (found && found.kind !== 'other' && isWithin(found.realPath, root.info.realPath)) {
        queue.push({ path: child, info: found });
      } else {
        report.warn(
          `${relative(root.path, child)} is not copied: it is not a regular file within ${shown}`,
        );
      }
    }
  }
  return files;
}

/** The API returns a config's data, so private files are secrets. Secrets cannot be executed. */
function kindOf({ mode }: FileInfo): FileMount['kind'] {
  return mode & 0o115 ? 'configs' : 'secrets';
}

function copyOf(stack: StackScope, { path, info }: LocalFile, target: string): FileMount {
  const kind = kindOf(info);
  const name = nameForPath(stack.project.name, relative(stack.loaded.directory, path));
  if (!stack[kind].has(name)) {
    const data = stack.files.read(path, DATA_LIMITS[kind].max);
    stack[kind].set(name, { Name: name, Labels: stackLabels(stack), ...payload(data) });
  }
  // The owner matters only for a private file. Otherwise a deploy by another user would restart tasks.
  const { uid, gid } = info.mode & 0o004 ? { uid: 0, gid: 0 } : info;
  return { kind, name, file: { Name: target, UID: `${uid}`, GID: `${gid}`, Mode: info.mode } };
}

function invalid(message: string, hint: string): SwarmError {
  return new SwarmError('SWM_INVALID_ARGUMENT', message, { hint });
}
