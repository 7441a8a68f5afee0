import { test } from 'node:test';
import { noGuest, runInGuest } from '../../support/guest/guest.ts';

test('running overlays switch to WireGuard and back, on a kernel that has it', {
  skip: noGuest(),
}, async (t) => {
  const output = await runInGuest({
    file: 'test/unit/netdriver/overlay/encryption-switch.guest.ts',
    programs: ['nft', 'nsenter', 'conntrack', 'ip'],
    timeoutMs: 1_100_000,
  });
  for (const [line] of output.matchAll(/✔.*$/gm)) t.diagnostic(line);
});
