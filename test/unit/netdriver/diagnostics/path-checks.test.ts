import assert from 'node:assert/strict';
import { test } from 'node:test';
import { largestPacket, lossOf } from '../../../../netdriver/diagnostics/path-checks.ts';

test('the largest packet that passes is found in few tries', async () => {
  for (const limit of [64, 65, 700, 1_350, 1_449, 1_450]) {
    let tries = 0;
    const found = await largestPacket(async (bytes) => {
      tries++;
      return bytes <= limit;
    }, 1_450);
    assert.ok(found <= limit && limit - found <= 8, `${found} of ${limit}`);
    assert.ok(tries <= 9, `${tries} tries`);
  }
});

test('some packets that get lost are told, and neither one nor all of them', async () => {
  const told = (pattern: string) => {
    const packets = [...pattern];
    return lossOf(async () => (packets.shift() ?? '+') === '+');
  };
  assert.equal(await told('+'), undefined);
  assert.equal(await told('+++-'), undefined);
  assert.equal(await told('----------------'), undefined);
  assert.equal(await told('+-+-'), '2 of 4');
  assert.equal(await told('--+'), '2 of 3');
});
