import { test } from 'node:test';
import { noGuest, runInGuest } from '../../../support/guest/guest.ts';
import { keyChanges } from './key-changes.ts';

test('encrypted networks between two hosts, on a kernel with WireGuard', {
  skip: noGuest(),
}, async (t) => {
  const output = await runInGuest({
    file: 'test/unit/netdriver/overlay/encrypted-wireguard.guest.ts',
    programs: ['nft', 'nsenter', 'conntrack', 'ip'],
    ...keyChanges,
  });
  for (const [line] of output.matchAll(/(✔|ℹ \d+ datagrams).*$/gm)) t.diagnostic(line);
});
