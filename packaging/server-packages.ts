import { execFileSync } from 'node:child_process';
import { cpSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { VERSION } from '../common/base/version.ts';
import { type Architecture, packageName } from '../swarmctl/cluster/release/manifest.ts';
import { STATE_FORMAT } from '../swarmd/machine/state-format.ts';
import { buildDeb, tarballOf } from './deb.ts';
import { addNative, NODE_ARCHITECTURES, writeCommon } from './tree.ts';

/** The architectures that a command line names, by default all. Exits on an unknown one. */
export function parseArchitectures(names: readonly string[]): Architecture[] {
  const all = Object.keys(NODE_ARCHITECTURES) as Architecture[];
  const unknown = names.filter((name) => !Object.hasOwn(NODE_ARCHITECTURES, name));
  if (unknown.length > 0) {
    console.error(`There is no package for ${unknown.join(', ')}, only for ${all.join(' and ')}.`);
    process.exit(1);
  }
  return all.filter((name) => names.length === 0 || names.includes(name));
}

/**
 * Writes a Debian package, a tarball and a directory of the same files to `out`, for each
 * architecture. Resolves with the paths of the packages and tarballs.
 */
export async function buildServerPackages(
  root: string,
  out: string,
  options: { readonly architectures: readonly Architecture[]; readonly quick: boolean },
): Promise<string[]> {
  process.env['SOURCE_DATE_EPOCH'] ??= execFileSync('git', ['log', '-1', '--format=%ct'], {
    cwd: root,
    encoding: 'utf8',
  }).trim();
  process.umask(0o022);
  const compression = options.quick ? ['-Zzstd', '-z1'] : ['-Zxz'];
  const common = join(out, 'common');
  rmSync(common, { recursive: true, force: true });
  console.error('==> bundling swarmd and swarmctl');
  await writeCommon(root, common);
  return options.architectures.flatMap((architecture) => {
    const duration = options.quick ? '' : ', which takes a few minutes';
    console.error(`==> packaging for ${architecture}${duration}`);
    const tree = join(out, architecture);
    rmSync(tree, { recursive: true, force: true });
    cpSync(common, tree, { recursive: true, verbatimSymlinks: true });
    addNative({ root, architecture }, tree);
    const deb = join(out, packageName(architecture));
    const values = { VERSION, ARCHITECTURE: architecture, FORMAT: STATE_FORMAT };
    buildDeb({ tree, templates: join(root, 'packaging/debian'), values, compression }, deb);
    const { extension, data } = tarballOf(deb);
    const tarball = deb.replace(/deb$/, extension);
    writeFileSync(tarball, data);
    rmSync(join(tree, 'DEBIAN'), { recursive: true });
    return [deb, tarball];
  });
}
