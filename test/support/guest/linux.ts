import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join, relative } from 'node:path';
import { BUSYBOX } from '../tools.ts';

/** Kernels are kept here between runs; a new version of the package has another name. */
const CACHE = '/var/tmp/swarm-linux';
/** Names the package of the newest kernel for virtual machines. */
const LATEST = 'linux-image-cloud-amd64';
/** Modules for networks, and for the files of this machine: all others would only make the start of a guest slower. */
const WANTED = /^(net|crypto|arch|lib|drivers\/(net|virtio)|fs\/(fuse|overlayfs))\//;

/** A kernel of Debian's, unpacked. */
export interface Linux {
  readonly image: string;
  /** The folder of its modules, by the path that it has in a running system. */
  readonly modules: { readonly folder: string; readonly path: string };
}

/** Throws when there is neither a kernel from an earlier run nor one to be had with apt. */
export function debianLinux(): Linux {
  const name = packageName();
  const folder = join(CACHE, name);
  if (!existsSync(folder)) download(name, folder);
  const release = name.replace('linux-image-', '');
  const path = `/lib/modules/${release}`;
  return {
    image: join(folder, `boot/vmlinuz-${release}`),
    modules: { folder: join(folder, path), path },
  };
}

function packageName(): string {
  const depends = execFileSync('apt-cache', ['depends', LATEST], { encoding: 'utf8' });
  const [, name] = /Depends: (linux-image-\S+)/.exec(depends) ?? [];
  if (!name) throw new Error(`apt knows no package ${LATEST}; "apt-get update" may help`);
  return name;
}

/** Elsewhere first: a folder that is there is whole. */
function download(name: string, folder: string): void {
  mkdirSync(CACHE, { recursive: true });
  const work = mkdtempSync(join(CACHE, 'new-'));
  const run = (program: string, ...args: string[]) =>
    execFileSync(program, args, { cwd: work, stdio: 'pipe' });
  run('apt-get', 'download', name);
  const [file = ''] = readdirSync(work);
  run('dpkg-deb', '-x', file, 'root');
  const release = name.replace('linux-image-', '');
  const modules = join(work, 'root/lib/modules', release, 'kernel');
  for (const path of readdirSync(modules, { recursive: true, encoding: 'utf8' })) {
    if (path.includes('.ko') && !WANTED.test(path)) rmSync(join(modules, path));
  }
  run(BUSYBOX, 'depmod', '-b', 'root', release);
  renameSync(join(work, 'root'), folder);
  rmSync(work, { recursive: true });
}

/** All modules with their index, relative to their folder. */
export function moduleFiles({ modules }: Linux): string[] {
  const files = readdirSync(modules.folder, { recursive: true, withFileTypes: true });
  return files
    .filter((file) => file.isFile())
    .map((file) => relative(modules.folder, join(file.parentPath, file.name)));
}
