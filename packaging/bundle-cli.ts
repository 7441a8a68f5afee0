import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { build, type Plugin } from 'esbuild';
import { INTERPRETER, SHARED } from './bundle-options.ts';

/** The launcher of `swarmctl` loads the rest of it as one CommonJS module. */
const COMMAND_LINE = 'swarmctl.cjs';
const commandLineBeside: Plugin = {
  name: 'command-line-beside',
  setup({ onLoad }) {
    onLoad({ filter: /\/swarmctl\/run\.ts$/ }, () => ({
      contents: `require('./${COMMAND_LINE}');`,
    }));
  },
};

/** Writes `swarmctl` to `directory`. Resolves with the paths of its sources. */
export async function bundleCli(root: string, directory: string): Promise<string[]> {
  const launcher = join(directory, 'swarmctl.mjs');
  await build({
    ...SHARED,
    absWorkingDir: root,
    entryPoints: ['swarmctl/main.ts'],
    outfile: launcher,
    format: 'esm',
    banner: {
      js: "import { createRequire as _r } from 'node:module'; const require = _r(import.meta.url);",
    },
    external: [`./${COMMAND_LINE}`],
    plugins: [commandLineBeside],
  });
  writeFileSync(launcher, readFileSync(launcher, 'utf8').replace(/^#!.*/, `#!${INTERPRETER}`));
  const { metafile } = await build({
    ...SHARED,
    absWorkingDir: root,
    entryPoints: ['swarmctl/run.ts'],
    outfile: join(directory, COMMAND_LINE),
    format: 'cjs',
  });
  return Object.keys(metafile.inputs);
}
