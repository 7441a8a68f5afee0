import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findingsOf, type NodeReport, problemsOf } from '../../../swarmd/diagnostics/problems.ts';

const NAMES = ['a', 'b', 'c', 'd'];

/** Four nodes; `fault` says what is wrong on the way from one to another. */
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

test('nodes that reach each other have no trouble', () => {
  assert.deepEqual(problemsOf(reports()), []);
  assert.deepEqual(problemsOf([]), []);
});

test('each trouble between two nodes is told once, with what to do', () => {
  const lost = { replyMs: undefined, largest: undefined };
  assert.deepEqual(problemsOf(reports(between('a', 'c', lost))), [
    {
      what: 'Packets of overlay networks do not pass between node-a and node-c.',
      advice: 'Let 4789/udp pass in both directions.',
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
    /node-c\. It has .* since 2026-01-01T01:00.* last agreed on keys at 2026-01-01T02:00/,
  );
  const [small] = problemsOf(reports((from, to) => (from + to === 'bd' ? { largest: 1348 } : {})));
  assert.match(small?.what ?? '', /^Packets above 1348 of 1450 bytes .* node-b and node-d\.$/);
  assert.match(small?.advice ?? '', /driver\.mtu=1398/);
  const [lossy] = findingsOf(
    reports((from, to) => (from + to === 'bd' ? { lost: '2 of 7', largest: 1444 } : {})),
  );
  assert.match(lossy?.trouble.what ?? '', /^Some packets .* node-b and node-d: 2 of 7\.$/);
  assert.equal(lossy?.way?.flaw, 'loss');
  const [deaf] = problemsOf(reports((from, to) => (from + to === 'da' ? { isAlive: false } : {})));
  assert.match(deaf?.what ?? '', /node-a and node-d do not hear each other/);
});

test('an address that two nodes have is named', () => {
  const own = reports().map((one, i) => ({
    ...one,
    ip: `10.0.0.${i}`,
    addresses: [`10.0.0.${i}`],
  }));
  assert.deepEqual(problemsOf(own), []);
  const taken = { addresses: ['10.0.0.0', '10.0.0.2'] };
  const [trouble] = problemsOf(own.map((one, i) => (i === 0 ? { ...one, ...taken } : one)));
  assert.equal(trouble?.what, 'node-a has the address of node-c as well, 10.0.0.2.');
});

test('a node that has it with all others is named once', () => {
  const lost = { replyMs: undefined, largest: undefined };
  const troubles = problemsOf(reports((from, to) => (`${from}${to}`.includes('b') ? lost : {})));
  assert.equal(troubles.length, 1);
  assert.match(troubles[0]?.what ?? '', /between node-b and all others/);
});

test('what a node says itself comes with its name', () => {
  const [first, ...others] = reports();
  const warned = { ...first!, warnings: ['Chain input drops what other nodes send.'] };
  const away = { id: 'x', name: 'node-x', error: 'node node-x does not answer' };
  assert.deepEqual(
    problemsOf([warned, ...others, away]).map(({ what }) => what),
    ['Node node-x does not answer.', 'node-a: Chain input drops what other nodes send.'],
  );
});

test('wrong clocks, and what is undone as fast as it is repaired', () => {
  const [first, second, ...others] = reports();
  const gone = { netns: 'lb_n', what: 'table ip swarm is gone', agoMs: 900, times: 7 };
  const once = { ...gone, what: 'no device vxlan0', times: 1 };
  const troubles = problemsOf([
    { ...first!, aheadMs: -65_000 },
    { ...second!, aheadMs: 900, repairs: [gone, once] },
    ...others,
  ]);
  assert.deepEqual(
    troubles.map(({ what }) => what),
    [
      'The clock of node-a is 65 s behind that of the manager.',
      'On node-b, in the namespace lb_n: table ip swarm is gone. ' +
        'swarmd repaired it 7 times within a minute, and it is undone again.',
    ],
  );
});

test('ports that are closed one way are told once, in place of who does not hear whom', () => {
  const closed = ['b', 'c'].map((nodeId) => ({ nodeId, port: 7946 }));
  const all = reports((from, to) => (from + to === 'ba' ? { isAlive: false } : {}));
  const [first, ...others] = all;
  const findings = findingsOf([{ ...first!, closed }, ...others]);
  assert.deepEqual(
    findings.map(({ trouble }) => trouble.what),
    ['node-a cannot connect to port 7946/tcp of node-b, node-c.'],
  );
  assert.deepEqual([findings[0]?.way?.to.id, findings[0]?.way?.port], ['b', 7946]);
  const away = others.map((one) => ({ ...one, error: 'it is off' }));
  assert.ok(problemsOf([{ ...first!, closed }, ...away]).every(({ what }) => /off/.test(what)));
});

test('a way without pings has no largest packet, and no trouble', () => {
  assert.deepEqual(problemsOf(reports(between('a', 'c', { largest: undefined }))), []);
});

test('lost TCP is a trouble, whose cause is looked for in its direction', () => {
  const [found] = findingsOf(reports((from, to) => ({ losesTcp: from + to === 'ca' })));
  assert.match(found?.trouble.what ?? '', /between node-c and node-a, and TCP does not/);
  assert.deepEqual([found?.way?.from.id, found?.way?.flaw], ['c', 'tcp']);
});
