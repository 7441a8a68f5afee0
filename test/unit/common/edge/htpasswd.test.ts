import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SwarmError } from '../../../../common/base/errors.ts';
import { parseHtpasswd } from '../../../../common/edge/routes/htpasswd.ts';
import { BCRYPT_HASH } from '../../../support/route-secrets.ts';

const sha512 = (rounds = '') => `$6$${rounds}salt$${'a'.repeat(86)}`;

test('comments, blank lines, CRLF and a BOM are skipped', () => {
  assert.deepEqual(
    parseHtpasswd(`\uFEFFann:${BCRYPT_HASH}\r\n\r\n# ops\r\nb@c.d:${sha512()}:Bob `),
    [
      { user: 'ann', hash: BCRYPT_HASH },
      { user: 'b@c.d', hash: sha512() },
    ],
  );
});

test('a line that HAProxy cannot check is refused with a remedy, and is not quoted', () => {
  for (const [text, cause] of [
    ['\n', /no USER:HASH line/],
    ['canary', /line 1 is not USER:HASH/],
    ['\nann:canary', /line 2 has a plain-text password/],
    ['ann:$apr1$canary$x', /apr1/],
    ['ann:{SHA}canary', /SHA-1/],
    ['ann:$$2y$$05$$canary', /doubled dollar/],
    ['ann:$2y$05$canary', /damaged/],
    [`a canary:${BCRYPT_HASH}`, /user name/],
    [`canary:${BCRYPT_HASH}\n`.repeat(2), /line 2 repeats/],
    [`ann:${BCRYPT_HASH.replace('05', '14')}`, /bcrypt cost/],
    [`ann:${sha512('rounds=656000$')}`, /rounds/],
    [
      Array.from({ length: 20 }, (_, n) => `u${n}:${BCRYPT_HASH.replace('05', '10')}`).join('\n'),
      /all hashes/,
    ],
  ] as const) {
    assert.throws(
      () => parseHtpasswd(text),
      ({ message, hint }: SwarmError) =>
        cause.test(message) && !message.includes('canary') && Boolean(hint),
    );
  }
});
