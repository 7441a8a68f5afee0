// Writes the programs of the npm package to dist/npm. Libraries stay dependencies.
import { rmSync } from 'node:fs';
import { build } from 'esbuild';
import { DAEMON_PROGRAMS, SOURCE_MAPS } from '../bundle-options.ts';
import { bundleDashboard } from '../dashboard.ts';

const OUTPUT = 'dist/npm';

rmSync(OUTPUT, { recursive: true, force: true });
await build({
  ...SOURCE_MAPS,
  entryPoints: { ...DAEMON_PROGRAMS, swarmctl: 'swarmctl/main.ts' },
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
