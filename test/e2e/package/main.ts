// Installs the package on bare machines with systemd and lives with it. Needs root; the first run makes the
// machines with debootstrap.
//
//   npm run test:package [-- bookworm trixie noble]     after: npm run package -- --quick amd64
//   npm run test:package -- upgrade OLD                 OLD: a .deb, or a git revision to build one of
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { Lab } from '../lab.ts';
import { live } from './life.ts';
import { packageOf } from './revision.ts';
import { upgrade } from './upgrade.ts';

const PACKAGES = 'dist/package';

const file = readdirSync(PACKAGES).find((name) => name.endsWith('_amd64.deb'));
if (!file) throw new Error('There is no package yet: npm run package -- --quick amd64');
const deb = join(PACKAGES, file);
const [first = '', ...more] = process.argv.slice(2);
const old = first === 'upgrade' ? packageOf(more[0] ?? '') : undefined;
const lab = await Lab.up({ managers: 0, workers: 0, swarm: false });
try {
  if (old) await upgrade(old, deb);
  else
    for (const suite of first ? [first, ...more] : ['bookworm', 'trixie']) await live(suite, deb);
} finally {
  await lab.down();
}
