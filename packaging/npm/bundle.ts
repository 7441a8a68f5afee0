// Writes the programs of the npm package to dist/npm. Libraries stay dependencies.
import { rmSync } from 'node:fs';
import { build } from 'esbuild';
import { bundleDashboard } from '../dashboard.ts';

const OUTPUT = 'dist/npm';

rmSync(OUTPUT, { recursive: true, force: true });
await build({
  entryPoints: {
    swarmd: 'swarmd/main.ts',
    swarmctl: 'swarmctl/main.ts',
    'fs-helper-main': 'worker/engine/files/helper/fs-helper-main.ts',
    'grep-main': 'worker/engine/logs/grep/grep-main.ts',
    // The released name stays: running holders exec it after an upgrade.
    'standby-main': 'netdriver/resolver/fallback/fallback-main.ts',
    'transfer-main': 'worker/engine/data/transfer/transfer-main.ts',
    'watchdog-main': 'worker/engine/data/snapshot/watchdog-main.ts',
  },
  outdir: OUTPUT,
  outExtension: { '.js': '.mjs' },
  bundle: true,
  splitting: true,
  format: 'esm',
  platform: 'node',
  target: 'node20',
  packages: 'external',
  logLevel: 'warning',
});
await bundleDashboard(process.cwd(), OUTPUT);
