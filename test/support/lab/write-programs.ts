import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import { writeBundled } from '../bundled.ts';

/** Usage: write-programs FOLDER. Has the hosts of a lab run what the package has, which also starts faster. */
const [folder] = process.argv.slice(2);
if (!folder) throw new Error('usage: write-programs FOLDER');
mkdirSync(folder, { recursive: true });
await writeBundled(folder);
await build({
  entryPoints: ['test/support/lab/push-images.ts'],
  outfile: join(folder, 'push-images.mjs'),
  bundle: true,
  packages: 'external',
  platform: 'node',
  format: 'esm',
});
