// Installs the committed tree with npm, from a packed tarball and from a git URL, and runs a swarm with each.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { VERSION } from '../../../common/base/version.ts';
import { converges, image, Lab } from '../lab.ts';

const root = mkdtempSync(join(tmpdir(), 'swarm-npm-'));
const clone = join(root, 'clone');
/** Without what `npm run` exports, as in a user's shell. */
const env = Object.fromEntries(
  Object.entries(process.env).filter(([name]) => !/^npm_(?!config_registry)/.test(name)),
);

function run(cwd: string, program: string, ...args: string[]): string {
  return execFileSync(program, args, { cwd, env, encoding: 'utf8' }).trim();
}

async function checkInstall(name: string, source: string): Promise<void> {
  const prefix = join(root, name);
  run(root, 'npm', 'install', '--global', '--prefix', prefix, '--loglevel=error', source);
  for (const program of ['swarmd', 'swarmctl']) {
    assert.ok(run(root, join(prefix, 'bin', program), '--version').includes(VERSION));
  }
  const lab = await Lab.up({ workers: 1, checkout: join(prefix, 'lib/node_modules/swarm-ts') });
  try {
    await lab.swarmctl(lab.manager, 'service', 'create', '-p', '8080:80', image('whoami'));
    for (const host of lab.hosts) {
      assert.match(await converges(() => lab.http(host, 8080)), /host=/);
    }
  } finally {
    await lab.down();
  }
  console.log(`installed from ${name}: two nodes form a swarm and serve a published port`);
}

try {
  run('.', 'git', 'clone', '--quiet', '.', clone);
  run(clone, 'npm', 'pack', '--loglevel=error', '--pack-destination', root);
  await checkInstall('tarball', join(root, `swarm-ts-${VERSION}.tgz`));
  await checkInstall('git', `git+file://${clone}`);
} finally {
  rmSync(root, { recursive: true });
}
