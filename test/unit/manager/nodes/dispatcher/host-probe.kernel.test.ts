import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inside, Laboratory, noRoot } from '../../../netdriver/support/hosts.ts';

test('a machine is not taken for off because one packet is lost', { skip: noRoot }, async (t) => {
  const lab = new Laboratory(0);
  t.after(() => lab.remove());
  await lab.start();
  const run = (...command: string[]) => inside(lab.client, '', ...command);
  const everyOther = 'tcp dport 7946 numgen inc mod 2 0 drop';
  run('nft', `table ip lossy { chain in { type filter hook input priority 0; ${everyOther}; }; }`);
  const ask = `import('./manager/nodes/dispatcher/host-probe.ts')
    .then(({ isHostUp }) => isHostUp('127.0.0.1:7946'))
    .then((isUp) => console.log(isUp ? 'up' : 'off'))`;
  assert.equal(run(process.execPath, '--import', 'tsx', '--eval', ask).trim(), 'up');
});
