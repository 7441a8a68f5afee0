import { test } from 'node:test';
import { noGuest, runInGuest } from '../../support/guest/guest.ts';

test('an encrypted ingress network, on a kernel with ESP and WireGuard', {
  skip: noGuest(),
}, async (t) => {
  const output = await runInGuest({
    file: 'test/unit/netdriver/overlay/encrypted-ingress.guest.ts',
    programs: ['nft', 'nsenter', 'conntrack', 'ip'],
    timeoutMs: 900_000,
  });
  for (const [line] of output.matchAll(/✔.*$/gm)) t.diagnostic(line);
});
