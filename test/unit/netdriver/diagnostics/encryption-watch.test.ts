import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '../../../../common/log/logger.ts';
import {
  type EncryptedProbe,
  EncryptionWatch,
} from '../../../../netdriver/diagnostics/encryption-watch.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

test('it is known since when packets pass to a node, or fail to', async () => {
  const clock = new VirtualClock();
  const start = clock.now();
  const seconds = (crossing: EncryptedProbe) => (watch.since(crossing).getTime() - start) / 1000;
  const crossing = (passes: boolean, nodeId = 'b'): EncryptedProbe => {
    return { encryption: 'esp', nodeId, passes };
  };
  let crossings = [crossing(true), crossing(true, 'c')];
  const watch = new EncryptionWatch({ clock, logger: silentLogger, tryAll: async () => crossings });
  await watch.start();
  await clock.advance(90_000);
  assert.equal(seconds(crossing(true)), 0);
  crossings = [crossing(false)];
  await clock.advance(100_000);
  assert.equal(seconds(crossing(false)), 120, 'found at the next look');
  assert.equal(seconds({ ...crossing(true), encryption: 'wireguard' }), 190, 'each has its own');
  assert.equal(seconds(crossing(true)), 190, 'also when somebody else finds it');
  assert.equal(seconds(crossing(true, 'c')), 190, 'who left the network begins anew');
  await watch.stop();
});
