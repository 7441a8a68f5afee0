import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { Plugin } from 'esbuild';
import type { ReleaseManifest } from '../../swarmctl/cluster/release/manifest.ts';
import { bundleCli } from '../bundle-cli.ts';
import { licensesOf, packagesIn } from '../licenses.ts';

const NAME = 'swarm-ts-client';

/** File capabilities in `cp` and build contexts are the CLI's only use of native code. */
const withoutNativeCode: Plugin = {
  name: 'without-native-code',
  setup({ onLoad }) {
    onLoad({ filter: /\/swarmctl\/base\/capabilities\.ts$/ }, () => ({
      contents: 'export const loadCapabilities = async () => undefined;',
    }));
  },
};

/** Writes the npm package of `swarmctl` alone to `out`. Resolves with its path. */
export async function buildClientPackage(
  root: string,
  out: string,
  manifest?: ReleaseManifest,
): Promise<string> {
  const tree = mkdtempSync(join(out, 'client-'));
  try {
    await writeClient(root, tree, manifest);
    const args = ['pack', '--silent', '--pack-destination', out];
    return join(out, execFileSync('npm', args, { cwd: tree, encoding: 'utf8' }).trim());
  } finally {
    rmSync(tree, { recursive: true, force: true });
  }
}

async function writeClient(root: string, tree: string, manifest?: ReleaseManifest): Promise<void> {
  const sources = await bundleCli(root, join(tree, 'lib'), {
    // npm's Windows shims understand -S too.
    interpreter: '/usr/bin/env -S node',
    target: 'node20',
    nativeCode: withoutNativeCode,
    define: manifest ? { RELEASE_MANIFEST: JSON.stringify(manifest) } : {},
  });
  for (const path of ['LICENSE', 'NOTICE', 'packaging/client/README.md']) {
    copyFileSync(join(root, path), join(tree, basename(path)));
  }
  writeFileSync(join(tree, 'THIRD-PARTY-LICENSES'), licensesOf(packagesIn(root, sources)));
  const { version, license, engines } = JSON.parse(
    readFileSync(join(root, 'package.json'), 'utf8'),
  );
  const description = 'swarmctl, the command-line client of swarm-ts';
  const bin = { swarmctl: 'lib/swarmctl.cjs' };
  const json = JSON.stringify({ name: NAME, version, description, license, engines, bin }, null, 2);
  writeFileSync(join(tree, 'package.json'), `${json}\n`);
}
