import { execFileSync } from 'node:child_process';
import { checkoutOf } from '../compat/checkout.ts';
import { LAST_RELEASE } from '../compat/releases.ts';
import { noLab } from './lab.ts';

// Installs and builds what the short e2e tests need, so that this counts against no test's timeout.
if (!noLab) {
  execFileSync('test/support/install-packages.sh', ['tests'], { stdio: 'inherit' });
  execFileSync('./cluster.sh', ['prepare'], { stdio: 'inherit' });
  try {
    checkoutOf(LAST_RELEASE.commit);
  } catch (error) {
    console.error(`release ${LAST_RELEASE.commit} did not build: ${error}`);
  }
}
