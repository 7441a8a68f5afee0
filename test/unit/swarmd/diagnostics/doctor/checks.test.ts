import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Service } from '../../../../../proto/gen/swarm/objects.ts';
import { type Check, problemsOf } from '../../../../../swarmd/diagnostics/doctor/checks.ts';
import { portChecks } from '../../../../../swarmd/diagnostics/doctor/service-checks.ts';
import { VirtualClock } from '../../../../support/virtual-clock.ts';

const said = (what: string) => ({ what, advice: '' });

async function told(...checks: Check[]): Promise<string[]> {
  const clock = new VirtualClock();
  const problems = problemsOf(clock, checks);
  await clock.advance(3_600_000);
  return (await problems).map(({ what }) => what);
}

test('a check that fails once, rejects, or fails by design is not reported', async () => {
  const once = [{ problem: said('A task is new.') }];
  const found = await told(
    async () => once.pop(),
    () => Promise.reject(new Error('no such container')),
    async () => ({ problem: said('It has a firewall.'), causes: async () => undefined }),
  );
  assert.deepEqual(found, []);
});

test('a check that fails twice is reported, with its cause if one is found', async () => {
  const causes = async () => [said('A rule drops it.')];
  const found = await told(
    async () => ({ problem: said('A is silent.'), causes }),
    async () => ({ problem: said('B is silent.'), causes }),
    async () => ({
      problem: said('C is silent.'),
      causes: () => Promise.reject(new Error('away')),
    }),
  );
  assert.deepEqual(found, ['A is silent. B is silent. A rule drops it.', 'C is silent.']);
});

test('checking stops early when everything fails', async (t) => {
  const check = t.mock.fn(async () => ({ problem: said('It is silent.') }));
  assert.deepEqual(await told(...Array<Check>(1_000).fill(check)), ['It is silent.']);
  assert.ok(check.mock.callCount() < 50, `${check.mock.callCount()} tries`);
});

test('on IPv6-only nodes a failing port is reported once', async () => {
  const ports = [{ publishedPort: 80, targetPort: 80 }];
  const tx = { all: () => [Service.fromPartial({ endpoint: { ports } })], find: () => [] };
  const tried = { answering: ['a'], silent: ['b'] };
  const checks = portChecks({
    call: { manager: { readLocal: (read: (its: object) => unknown) => read(tx) } },
    resolver: { fromHost: async () => ({ node: { ip: 'fd00::1' } }) },
    tracing: { worstEntry: async () => ({ tried }) },
  } as never);
  const failures = await Promise.all(checks.map((check) => check()));
  assert.equal(failures.filter(Boolean).length, 1);
});

test('a port that answers through no node is reported, but not again for IPv6', async () => {
  const ports = [{ publishedPort: 8083, targetPort: 81 }];
  const service = Service.fromPartial({ id: 'web', endpoint: { ports } });
  const tx = { all: () => [service], find: () => [] };
  const node = { ip: '192.0.2.1' };
  const checks = portChecks({
    call: { own: node, manager: { readLocal: (read: (its: object) => unknown) => read(tx) } },
    resolver: { fromHost: async () => ({ node }) },
    tracing: { worstEntry: async () => ({ tried: { answering: [], silent: ['a'] } }) },
  } as never);
  const failures = await Promise.all(checks.map((check) => check()));
  assert.deepEqual(
    failures.map((failure) => failure?.problem.what),
    ['Port 8083/tcp of web does not respond through any node.', undefined],
  );
});
