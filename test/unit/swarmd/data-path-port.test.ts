import assert from 'node:assert/strict';
import { test } from 'node:test';
import { tempDir } from '../../support/cleanup.ts';
import { beginSwarm, join, startable, tokens } from './swarm-node.ts';

test('a node that joins takes the data path port of the swarm', async (t) => {
  const first = startable(t, await tempDir(t));
  const remote = await beginSwarm(first, { dataPathPort: 7789 });
  const ports = new Set<number>();
  const setDataPathPort = async (port: number) => void ports.add(port);
  const second = startable(t, await tempDir(t), undefined, undefined, { setDataPathPort });
  await join(second, remote, tokens(first).worker);
  assert.deepEqual([...ports], [7789]);
});
