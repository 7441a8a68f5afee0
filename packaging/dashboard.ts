import { copyFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { build } from 'esbuild';
import { licensesOf, packagesIn } from './licenses.ts';

/**
 * Writes the dashboard's page to `folder`/dashboard, where the daemon looks for it. Resolves with the
 * npm packages that are in it.
 */
export async function bundleDashboard(root: string, folder: string): Promise<string[]> {
  const outdir = resolve(root, folder, 'dashboard');
  const { metafile } = await build({
    absWorkingDir: root,
    entryPoints: ['dashboard/main.tsx', 'dashboard/style.css'],
    outdir,
    bundle: true,
    // The terminal emulator is larger than all the rest, and is loaded on demand.
    splitting: true,
    format: 'esm',
    target: 'es2023',
    minify: true,
    legalComments: 'none',
    metafile: true,
    logLevel: 'warning',
  });
  for (const name of ['index.html', 'icon.svg']) {
    copyFileSync(join(root, 'dashboard', name), join(outdir, name));
  }
  const packages = packagesIn(root, Object.keys(metafile.inputs));
  writeFileSync(join(outdir, 'licenses.txt'), licensesOf(packages));
  return packages;
}
