import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findingsOf, type NodeReport } from '../../../../swarmd/diagnostics/problems.ts';

const problemsOf = (reports: readonly NodeReport[]) =>
  findingsOf(reports).map(({ problem }) => problem);

const NAMES = ['a', 'b', 'c', 'd'];

/** Four nodes; `fault` gives the fault of the path from one to another. */
function reports(fault: (from: string, to: string) => object = () => ({})): NodeReport[] {
  return NAMES.map((id) => ({
    id,
    name: `node-${id}`,
    ways: {
      ...{ id: 'n', name: 'app', isOverlay: true, netns: '1-n', balancer: 'lb_n' },
      ...{ mtu: 1450, overhead: 50, dataPathPort: 4789, isEsp: false },
      ways: NAMES.filter((other) => other !== id).map((nodeId) => ({
        ...{ nodeId, address: `10.0.1.${nodeId}`, isAlive: true, replyMs: 0.5, largest: 1450 },
        ...fault(id, nodeId),
      })),
    },
  }));
}

const between = (x: string, y: string, fault: object) => (from: string, to: string) =>
  [from, to].sort().join() === [x, y].sort().join() ? fault : {};

test('healthy paths yield no problems', () => {
  assert.deepEqual(problemsOf(reports()), []);
  assert.deepEqual(problemsOf([]), []);
});

test('each problem between two nodes is reported once, with a remedy', () => {
  const lost = { replyMs: undefined, largest: undefined };
  assert.deepEqual(problemsOf(reports(between('a', 'c', lost))), [
    {
      what: 'Overlay traffic is blocked between node-a and node-c.',
      advice: 'Allow 4789/udp in both directions.',
    },
  ]);
  const times = (from: string) => `2026-01-01T0${from === 'a' ? 1 : 2}:00:00.000Z`;
  const [silent] = problemsOf(
    reports((from, to) => ({
      ...(from + to === 'ac' || from + to === 'ca' ? lost : {}),
      ...{ agreedAt: times(from), failingSince: times(from) },
    })),
  );
  assert.match(
    silent?.what ?? '',
    /node-c\. Failing since 2026-01-01T01:00.* last key exchange was at 2026-01-01T02:00/,
  );
  const [small] = problemsOf(reports((from, to) => (from + to === 'bd' ? { largest: 1348 } : {})));
  assert.match(
    small?.what ?? '',
    /^Packets larger than 1348 bytes .* node-b and node-d; .* MTU is 1450\.$/,
  );
  assert.match(small?.advice ?? '', /driver\.mtu=1398/);
  const [lossy] = findingsOf(
    reports((from, to) => (from + to === 'bd' ? { lost: '2 of 7', largest: 1444 } : {})),
  );
  assert.match(lossy?.problem.what ?? '', /^Packet loss between node-b and node-d: 2 of 7 lost\.$/);
  assert.equal(lossy?.path?.flaw, 'loss');
  const [notListening] = problemsOf(
    reports((from, to) => (from + to === 'da' ? { isAlive: false } : {})),
  );
  assert.match(notListening?.what ?? '', /Gossip is failing between node-a and node-d/);
});

test('a duplicate address is reported', () => {
  const own = reports().map((one, i) => ({
    ...one,
    ip: `10.0.0.${i}`,
    addresses: [`10.0.0.${i}`],
  }));
  assert.deepEqual(problemsOf(own), []);
  const taken = { addresses: ['10.0.0.0', '10.0.0.2'] };
  const [problem] = problemsOf(own.map((one, i) => (i === 0 ? { ...one, ...taken } : one)));
  assert.equal(
    problem?.what,
    'Duplicate address: node-a also has 10.0.0.2, the address of node-c.',
  );
});

test('a problem that one node has with all others is reported once', () => {
  const lost = { replyMs: undefined, largest: undefined };
  const problems = problemsOf(reports((from, to) => (`${from}${to}`.includes('b') ? lost : {})));
  assert.equal(problems.length, 1);
  assert.match(problems[0]?.what ?? '', /between node-b and all other nodes/);
});

test('warnings and errors are prefixed with the node name', () => {
  const [first, ...others] = reports();
  const warned = { ...first!, warnings: ['Chain input drops what other nodes send.'] };
  const unreachable = { id: 'x', name: 'node-x', error: 'node node-x is not responding' };
  assert.deepEqual(
    problemsOf([warned, ...others, unreachable]).map(({ what }) => what),
    ['Node node-x is not responding.', 'node-a: Chain input drops what other nodes send.'],
  );
});

test('clock skew and recurring drift are reported', () => {
  const [first, second, ...others] = reports();
  const gone = { netns: 'lb_n', what: 'table ip swarm is gone', agoMs: 900, times: 7 };
  const once = { ...gone, what: 'no device vxlan0', times: 1 };
  const problems = problemsOf([
    { ...first!, aheadMs: -65_000 },
    { ...second!, aheadMs: 900, repairs: [gone, once] },
    ...others,
  ]);
  assert.deepEqual(
    problems.map(({ what }) => what),
    [
      "The clock of node-a is 65 s behind the manager's.",
      'On node-b, in namespace lb_n: table ip swarm is gone. ' +
        'swarmd repaired it 7 times in the last minute, but it keeps being reverted.',
    ],
  );
});

test('a port blocked in one direction is reported once, instead of a gossip failure', () => {
  const closed = ['b', 'c'].map((nodeId) => ({ nodeId, port: 7946 }));
  const all = reports((from, to) => (from + to === 'ba' ? { isAlive: false } : {}));
  const [first, ...others] = all;
  const findings = findingsOf([{ ...first!, closed }, ...others]);
  assert.deepEqual(
    findings.map(({ problem }) => problem.what),
    ['node-a cannot connect to port 7946/tcp on node-b, node-c.'],
  );
  assert.deepEqual([findings[0]?.path?.to.id, findings[0]?.path?.port], ['b', 7946]);
  const unreachable = others.map((one) => ({ ...one, error: 'it is off' }));
  assert.ok(
    problemsOf([{ ...first!, closed }, ...unreachable]).every(({ what }) => /off/.test(what)),
  );
});

test('a path without a measured MTU is not a problem', () => {
  assert.deepEqual(problemsOf(reports(between('a', 'c', { largest: undefined }))), []);
});

test('TCP loss is a problem, and is traced in its direction', () => {
  const [found] = findingsOf(reports((from, to) => ({ losesTcp: from + to === 'ca' })));
  assert.match(found?.problem.what ?? '', /between node-c and node-a, but TCP fails/);
  assert.deepEqual([found?.path?.from.id, found?.path?.flaw], ['c', 'tcp']);
});

test('a warning of several nodes is reported once', () => {
  const warned = reports().map((report) => ({ ...report, warnings: ['A chain drops packets.'] }));
  assert.deepEqual(
    problemsOf(warned).map(({ what }) => what),
    ['node-a, node-b, node-c, node-d: A chain drops packets.'],
  );
});
