import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { planReload, readOptions } from '../../../../swarmd/options/read-options.ts';
import { tempDir } from '../../../support/cleanup.ts';

test('the command line takes the place of what the file says, also of a list', async (t) => {
  const file = join(await tempDir(t), 'swarmd.yaml');
  await writeFile(file, 'label: [a=file, b=file]\nlog-level: warn\ngossip-port: 7947\n');
  const line = ['node', 'swarmd', '--label', 'a=line', '--log-level', 'info'];
  const expected = { label: ['a=line'], logLevel: 'info', gossipPort: 7947, host: [] };
  for (const options of [readOptions([...line, '--config', file]), readOptions(line, file)]) {
    const { label, logLevel, gossipPort, host } = options;
    assert.deepEqual({ label, logLevel, gossipPort, host }, expected);
  }
});

test('a file that is named has to be there, the one that is not need not', async (t) => {
  const file = join(await tempDir(t), 'none.yaml');
  assert.equal(readOptions(['node', 'swarmd'], file).gossipPort, 7946);
  assert.throws(() => readOptions(['node', 'swarmd', '--config', file]), {
    code: 'SWM_INVALID_ARGUMENT',
    message: /^cannot read .*none.yaml: ENOENT/,
  });
});

test('a running daemon takes over some options, and names those that wait', async (t) => {
  const none = join(await tempDir(t), 'none.yaml');
  const before = readOptions(['node', 'swarmd'], none);
  const wanted = { ...before, label: ['a=b'], logLevel: 'debug', gossipPort: 7947 };
  assert.deepEqual(planReload(before, wanted), {
    running: { ...before, label: ['a=b'], logLevel: 'debug' },
    taken: ['label', 'log-level'],
    waiting: ['gossip-port'],
  });
  assert.deepEqual(planReload(before, before), { running: before, taken: [], waiting: [] });
});
