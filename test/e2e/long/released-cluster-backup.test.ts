// @covers swarmd/recovery manager/cluster/backup manager/data/recovery

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RELEASE_FIXTURES, REPOSITORY } from '../../compat/state/fixture.ts';
import {
  assertRoutesServe,
  assertStandbyPromotes,
  readOnManager,
} from '../../compat/state/level-3-checks.ts';
import { BACKUP_PASSWORD } from '../../compat/state/level-3-workload.ts';
import { assertStoredRoutesRedirect } from '../../compat/state/level-4-checks.ts';
import { onEnd } from '../../support/cleanup.ts';
import { converges, IS_IPV6, Lab, noLab } from '../lab.ts';
import { boot, bootLocked } from '../released-state-suite.ts';
import { joinArgs } from '../upgrade-steps.ts';

const skip = noLab ?? (IS_IPV6 && 'the fixtures have IPv4 addresses');

for (const fixture of RELEASE_FIXTURES) {
  const { level3, level4 } = fixture.report();
  if (!level3) continue;

  if (level4) {
    test(`the routes of ${fixture.name} are served without a leader`, { skip }, async (t) => {
      const lab = await bootLocked(fixture);
      onEnd(t, () => lab.down());
      await assertStoredRoutesRedirect(lab);
    });
  }

  test(`the standby copy of ${fixture.name} can be promoted`, { skip }, async (t) => {
    const lab = await boot(fixture);
    onEnd(t, () => lab.down());
    await assertStandbyPromotes(lab, level3, level4 !== undefined);
  });

  test(`fresh machines recover from the repository of ${fixture.name}`, { skip }, async (t) => {
    const lab = await Lab.up({ workers: 1, swarm: false, registry: false, clocks: true });
    onEnd(t, () => lab.down());
    for (const host of lab.hosts) {
      await lab.verb('clock', host, fixture.clockOffset());
      await lab.verb('restart', host);
    }
    fixture.unpackRepository(lab);
    // Detached, since the services whose volumes have no backup wait for a decision.
    const recover = `echo '${BACKUP_PASSWORD}' | swarmctl backup recover --yes --detach \\
      --password-file - --advertise-addr ${lab.address(lab.manager)} ${REPOSITORY}`;
    await lab.exec(lab.manager, 'sh', '-ec', recover);

    assert.equal(await readOnManager(lab, 'saver'), 'in the backup');
    await converges(async () => assert.equal(await lab.http(lab.manager, 8080), 'the secret'));
    await lab.swarmctl('worker-1', ...(await joinArgs(lab, 'worker-1', 'worker', lab.manager)));
    await assertRoutesServe(lab, level3);
  });
}
