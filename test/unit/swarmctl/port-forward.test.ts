import assert from 'node:assert/strict';
import { test } from 'node:test';
import { listenOnLoopback } from '../../../swarmctl/port-forward/listen.ts';
import { parseMappings } from '../../../swarmctl/port-forward/mappings.ts';

test('port mappings', () => {
  assert.deepEqual(
    parseMappings(['8080:80', '5432', ':53/tcp', '0:53']).map(
      ({ local, remote }) => `${local}>${remote}`,
    ),
    ['8080>80', '5432>5432', '0>53', '0>53'],
  );
  for (const [line, reason] of Object.entries({
    '0': /1 to 65535/,
    '65536:80': /1 to 65535/,
    '80:': /LOCAL:REMOTE/,
    '80-90': /LOCAL:REMOTE/,
    '53/udp': /only TCP/,
    '0.0.0.0:80:80': /loopback only/,
    '80 80:81': /given twice/,
    [':1 '.repeat(65).trim()]: /limit of 64/,
  }))
    assert.throws(() => parseMappings(line.split(' ')), reason);
});

test('a busy local port is named, with the remedy', async (t) => {
  const { addresses, close } = await listenOnLoopback({ local: 0, remote: 80 }, () => {});
  t.after(close);
  const local = Number(addresses[0]?.split(':')[1]);
  await assert.rejects(
    listenOnLoopback({ local, remote: 80 }, () => {}),
    new RegExp(`127.0.0.1:${local}: another process.*\n.*free one with :80`),
  );
});
