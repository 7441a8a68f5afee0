import { test } from 'node:test';
import { noGuest, runInGuest } from '../../support/guest/guest.ts';

/** The guest is emulated, beside other work. */
const TIMEOUT_MS = 580_000;

test('SCTP through the routing mesh, on a kernel that has it', { skip: noGuest() }, async (t) => {
  const output = await runInGuest({
    file: 'test/unit/netdriver/sctp.guest.ts',
    programs: ['nft', 'nsenter', 'conntrack', 'ip'],
    timeoutMs: TIMEOUT_MS,
  });
  for (const [line] of output.matchAll(/✔ .*$/gm)) t.diagnostic(line);
});
