import { build } from 'esbuild';
import { builtinsByRequire } from './builtins-by-require.ts';
import { bundleCli } from './bundle-cli.ts';
import { nativeBeside, REQUIRE, SHARED } from './bundle-options.ts';
import { bundleDaemon } from './daemon/bundle-daemon.ts';
import { bundleDashboard } from './dashboard.ts';
import { packagesIn } from './licenses.ts';

/**
 * Writes both programs with all that they import to `folder`. Names stay as they are, so that a stack in a
 * log can be read without a source map, which would cost memory and time. Resolves with the npm packages
 * that are in it.
 */
export async function bundle(root: string, folder: string): Promise<string[]> {
  const inputs = [
    ...(await bundleDaemon(root, folder)),
    ...(await bundleHelpers(root, folder)),
    ...(await bundleCli(root, folder)),
  ];
  const packages = [...packagesIn(root, inputs), ...(await bundleDashboard(root, folder))];
  return [...new Set(packages)].sort();
}

/** The daemon's helper processes. Resolves with the paths of their sources. */
async function bundleHelpers(root: string, folder: string): Promise<string[]> {
  const { metafile } = await build({
    ...SHARED,
    format: 'esm',
    minifySyntax: true,
    banner: { js: REQUIRE },
    absWorkingDir: root,
    entryPoints: {
      'fs-helper-main': 'worker/engine/files/helper/fs-helper-main.ts',
      'grep-main': 'worker/engine/logs/grep/grep-main.ts',
      // The released name stays: running holders exec it after an upgrade.
      'standby-main': 'netdriver/resolver/fallback/fallback-main.ts',
      'transfer-main': 'worker/engine/data/transfer/transfer-main.ts',
      'watchdog-main': 'worker/engine/data/snapshot/watchdog-main.ts',
    },
    outdir: folder,
    outExtension: { '.js': '.mjs' },
    chunkNames: '[name]-[hash]',
    splitting: true,
    external: ['*.node'],
    plugins: [nativeBeside, builtinsByRequire],
  });
  return Object.keys(metafile.inputs);
}
