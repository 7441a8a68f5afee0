import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Client, credentials } from '@grpc/grpc-js';
import { systemClock } from '../../../../../common/async/clock.ts';
import {
  ANONYMOUS_LIMITS,
  AnonymousRateLimit,
} from '../../../../../manager/access/ca/guard/anonymous-rate-limit.ts';
import { retryAfterOf } from '../../../../../manager/access/ca/guard/retry-later.ts';
import { SecurityConfig } from '../../../../../manager/access/ca/node/security-config.ts';
import { withServerName } from '../../../../../manager/rpc/grpc-internals.ts';
import { callUnary } from '../../../../../manager/rpc/unary.ts';
import { CAService } from '../../../../../proto/gen/swarm/ca.ts';
import { NodeSpec_Availability } from '../../../../../proto/gen/swarm/specs.ts';
import { onEnd, tempDir } from '../../../../support/cleanup.ts';
import { VirtualClock } from '../../../../support/virtual-clock.ts';
import { components, startCaCluster } from './fixture.ts';

/** Calls that are over at once, until one is refused. */
function callsOf(anonymousRateLimit: AnonymousRateLimit, addr: string): number {
  for (let count = 0; ; count++) {
    try {
      anonymousRateLimit.enter(addr)();
    } catch {
      return count;
    }
  }
}

test('a hundred machines behind one address join at once', () => {
  const anonymousRateLimit = new AnonymousRateLimit(new VirtualClock());
  for (let i = 0; i < 200; i++) anonymousRateLimit.enter('10.0.0.1')();
});

test('each address has a burst and a rate of its own', () => {
  const clock = new VirtualClock();
  const anonymousRateLimit = new AnonymousRateLimit(clock);
  const { burst, perSecond } = ANONYMOUS_LIMITS;
  assert.equal(callsOf(anonymousRateLimit, '10.0.0.1'), burst);
  assert.equal(callsOf(anonymousRateLimit, '10.0.0.2'), burst);
  clock.pass(10_000);
  assert.equal(callsOf(anonymousRateLimit, '10.0.0.1'), 10 * perSecond);
  assert.throws(() => anonymousRateLimit.enter('10.0.0.1'), { retryMs: 1000 / perSecond });
});

test('calls that do not end take the places of others', () => {
  const anonymousRateLimit = new AnonymousRateLimit(new VirtualClock());
  const ends = Array.from({ length: ANONYMOUS_LIMITS.open }, () =>
    anonymousRateLimit.enter('10.0.0.1'),
  );
  assert.throws(() => anonymousRateLimit.enter('10.0.0.1'), { code: 'SWM_UNAVAILABLE' });
  ends[0]!();
  ends[0]!();
  anonymousRateLimit.enter('10.0.0.1');
  assert.throws(() => anonymousRateLimit.enter('10.0.0.1'), { code: 'SWM_UNAVAILABLE' });
});

test('who has many addresses does not fill the memory, and gets no more by them', () => {
  const clock = new VirtualClock();
  const anonymousRateLimit = new AnonymousRateLimit(clock);
  for (let i = 0; i < 5_000; i++) {
    try {
      anonymousRateLimit.enter(`10.1.${i >> 8}.${i & 255}`);
    } catch {
      // Those that share.
    }
  }
  assert.equal(callsOf(anonymousRateLimit, '10.9.9.9'), 0);
  assert.equal(
    callsOf(anonymousRateLimit, '10.1.0.1'),
    ANONYMOUS_LIMITS.burst - 1,
    'the first are known',
  );
});

test('who calls too often is told when to come again', async (t) => {
  const limits = { burst: 2, perSecond: 0.01, open: 10 };
  const { addr } = await startCaCluster(t, systemClock, limits);
  const unverified = credentials.createSsl(null, null, null, { rejectUnauthorized: false });
  const client = new Client(addr, withServerName(unverified, 'swarm-manager'));
  onEnd(t, () => client.close());
  const options = { clock: systemClock, timeoutMs: 20_000 };
  const ask = () => callUnary(client, CAService.getRootCaCertificate, {}, options);
  await ask();
  await ask();
  const refusal = (await ask().catch((error) => error)) as Error;
  assert.match(refusal.message, /^too many unauthenticated requests .*; retry in \d+ s$/);
  const ms = retryAfterOf(refusal) ?? 0;
  assert.ok(ms > 0 && ms <= 100_000, `${ms} ms`);
});

test('a machine that was told to come again later does, and joins', async (t) => {
  const limits = { burst: 2, perSecond: 20, open: 10 };
  const { addr, tokens } = await startCaCluster(t, systemClock, limits);
  const join = async () =>
    SecurityConfig.join(
      { ...components, remotes: () => [addr] },
      {
        stateDir: await tempDir(t),
        remotes: [addr],
        token: tokens.worker,
        availability: NodeSpec_Availability.ACTIVE,
      },
    );
  const joined = await Promise.all([join(), join(), join()]);
  assert.equal(new Set(joined.map(({ identity }) => identity.nodeId)).size, 3);
});
