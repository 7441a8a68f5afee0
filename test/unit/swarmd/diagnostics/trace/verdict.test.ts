import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { TraceFacts } from '../../../../../swarmd/diagnostics/trace/facts.ts';
import { namespacesOf, pathsOf } from '../../../../../swarmd/diagnostics/trace/namespaces.ts';
import { verdictOf } from '../../../../../swarmd/diagnostics/trace/verdict.ts';
import { A, B, facts, leg, netState, outcome, seen } from './builders.ts';

const FIRST = outcome('silent', 1);
/** Events up to the egress of the client's node. */
const GONE = [
  seen(A, 'client', 'sent', 2),
  seen(A, 'client', 'left', 2),
  seen(A, '', 'sent'),
  seen(A, '', 'left'),
];

function causes(more: Partial<TraceFacts>): string[] {
  return verdictOf(facts(more)).causes.map(({ what }) => what);
}

test('a working path has no cause, and a hop for each decision', () => {
  const { causes, hops, notes, reached } = verdictOf(facts());
  assert.deepEqual([causes, notes, reached], [[], [], 'yes']);
  assert.deepEqual(
    hops.map(({ at, isOk }) => [at, isOk]),
    [
      ['name', true],
      ['client on a', true],
      ['load balancer on a', true],
      ['web.1 on b', true],
    ],
  );
});

test('a refusal is explained by the listening ports and addresses', () => {
  const refused = (ports: number[]) =>
    leg(1, outcome('refused', 2), { netState: netState('web1', ports) });
  const first = outcome('refused', 1);
  assert.deepEqual(causes({ first, legs: [refused([8080, 443])] }), [
    'web.1 is not listening on 80/tcp; it listens on 443/tcp, 8080/tcp.',
  ]);
  assert.deepEqual(causes({ first, legs: [refused([])] }), ['web.1 is not listening on 80/tcp.']);
  const local = netState('web1', [], {
    listeners: [{ protocol: 'tcp', address: '127.0.0.1', port: 80 }],
  });
  assert.deepEqual(causes({ first, legs: [leg(1, outcome('refused', 2), { netState: local })] }), [
    'web.1 listens on 80/tcp only at 127.0.0.1.',
  ]);
});

test('one failing task of two is a partial result, and equal causes are merged', () => {
  const notListening = (slot: number) =>
    leg(slot, outcome('refused', slot), { netState: netState('x', []) });
  const fine = leg(3, outcome('answered', 3));
  assert.equal(verdictOf(facts({ legs: [notListening(1), fine] })).reached, 'partly');
  const none = facts({ first: outcome('refused', 9), legs: [notListening(1), notListening(2)] });
  assert.equal(verdictOf(none).reached, 'no');
  assert.deepEqual(
    verdictOf(none).causes.map(({ what }) => what),
    ['web.1 is not listening on 80/tcp. The same applies to web.2.'],
  );
});

test('the dropping rule is named, also for an underlay packet', () => {
  const by = {
    chain: 'chain INPUT of table ip filter',
    rule: 'udp dport 4789 counter packets 3 bytes 9 drop',
  };
  const legs = [leg(1, outcome('silent', 2))];
  const outer = seen(B, '', 'dropped', undefined, { by });
  assert.deepEqual(causes({ first: FIRST, legs, events: [...GONE, outer] }), [
    'The rule "udp dport 4789 drop" in chain INPUT of table ip filter on b drops underlay ' +
      'packets, from 192.0.2.1 to 192.0.2.2.',
  ]);
  const policy = seen(B, 'web1', 'dropped', 2, { by: { ...by, rule: '' } });
  assert.match(
    causes({ first: FIRST, legs, events: [policy] })[0] ?? '',
    /^The policy of chain INPUT .* on web\.1 on b /,
  );
});

test('without a rule, the cause follows from where the packet was last seen', () => {
  const legs = [leg(1, outcome('silent', 2))];
  const lost = (...more: TraceFacts['events']) =>
    causes({ first: FIRST, legs, events: [...GONE, ...more] })[0] ?? '';
  assert.match(lost(), /^Overlay packets leave a but do not arrive at b\./);
  const arrived = seen(B, '', 'arrived');
  assert.match(lost(arrived), /^The packets are lost inside b, but no nftables rule drops them/);
  const by = { chain: 'chain INPUT of iptables-legacy', rule: '-p udp -j DROP' };
  const nobody = { source: '', destination: '' };
  const suspect = seen(B, '', 'suspected', undefined, { by, ...nobody });
  assert.match(
    lost(arrived, suspect),
    /^The rule "-p udp -j DROP" in .*legacy on b drops the packets\.$/,
  );
  const queue = { chain: 'qdisc netem of eth0', rule: '', see: 'tc qdisc show dev eth0' };
  const shaped = seen(A, '', 'suspected', undefined, { by: queue, ...nobody });
  assert.equal(lost(shaped), 'The qdisc netem of eth0 on a drops packets.');
  assert.match(lost({ ...suspect, nodeId: A }), /^Overlay packets leave a/);
  const inside = [arrived, seen(B, '', 'delivered'), seen(B, 'web1', 'arrived', 2)];
  const delivered = [...inside, seen(B, 'web1', 'delivered', 2)];
  assert.match(lost(...delivered), /^The packets reach web\.1 on b, which does not respond/);
  const answered = { isReply: true };
  const back = [seen(B, 'web1', 'sent', 2, answered), seen(B, 'web1', 'left', 2, answered)];
  assert.match(
    lost(...delivered, ...back),
    /^The reply leaves web\.1 on b but does not arrive at network app on b/,
  );
});

test('drift on the path to a task is the cause', () => {
  const { candidate, ...rest } = leg(1, outcome('failed', 2, { code: 'EHOSTUNREACH' }));
  const lacks = ['no neighbour 10.0.1.1 (02:42:0a:00:01:01) on vxlan0'];
  const legs = [{ ...rest, candidate: { ...candidate, lacks } }];
  assert.deepEqual(causes({ first: FIRST, legs }), [`On client on a: ${lacks[0]}.`]);
});

test('drift at the client explains losses, but not a dropping rule', () => {
  const damage = ['device eth0 down'];
  const from = { ...facts().from, netState: netState('client', [], { damage, isLeftAlone: true }) };
  const legs = [leg(1, outcome('silent', 2))];
  const { causes: found, hops } = verdictOf(facts({ from, first: FIRST, legs }));
  assert.deepEqual(
    found.map(({ what }) => what),
    ['On client on a: device eth0 down.'],
  );
  assert.match(found[0]?.advice ?? '', /NET_ADMIN/);
  assert.deepEqual(hops[0], { at: 'client on a', what: 'device eth0 down', isOk: false });
  const by = { chain: 'chain out of table inet fw', rule: 'drop' };
  const events = [seen(A, 'client', 'dropped', 2, { by })];
  assert.equal(causes({ from, first: FIRST, legs, events }).length, 2);
  const destination = { candidates: [], failure: 'ENETUNREACH' };
  assert.deepEqual(
    causes({ destination, legs: [], first: outcome('failed', 1, { code: 'ENETUNREACH' }) }),
    ['client on a cannot send to 10.0.1.100: there is no route.'],
  );
});

test('a low path MTU is a cause even if connections succeed', () => {
  const legs = [leg(1, outcome('answered', 2, { largest: 1348 }))];
  const { causes: found, reached } = verdictOf(facts({ legs }));
  assert.equal(reached, 'partly');
  assert.match(
    found[0]?.what ?? '',
    /^Packets larger than 1348 bytes are lost between a and b; .* 1450/,
  );
});

test('a delivered datagram counts as reached without a reply', () => {
  const target = { name: 'web', port: 80, protocol: 'udp', family: 4 } as const;
  const listening = netState('web1', [], {
    listeners: [{ protocol: 'udp', address: '::', port: 80 }],
  });
  const legs = [leg(1, outcome('silent', 2), { netState: listening })];
  const delivered = seen(B, 'web1', 'delivered', 2);
  const told = (events: TraceFacts['events']) =>
    verdictOf(facts({ target, first: FIRST, legs, events })).reached;
  assert.deepEqual([told([delivered]), told([])], ['yes', 'no']);
});

test('unavailable nodes and tasks are distinguished from broken paths', () => {
  const first = FIRST;
  const failure = 'node node-b is down';
  const unreachable = leg(1, outcome('silent', 2), { netState: undefined, failure });
  assert.deepEqual(causes({ first, legs: [unreachable] }), ['web.1 is on node b: node b is down.']);
  const paused = leg(1, outcome('answered', 2), { isPaused: true });
  assert.match(causes({ legs: [paused] })[0] ?? '', /^web\.1 is paused/);
  assert.match(causes({ first, legs: [], draining: 2 })[0] ?? '', /^None of the 2 tasks behind /);
  const entry = { nodeId: B, candidates: [] };
  const refused = outcome('refused', 1);
  assert.deepEqual(causes({ first: refused, legs: [], entry }), [
    'Port 80/tcp is not published on b, and no host process listens on it.',
  ]);
});

test('a rule in front of the balancer is found when every task could be reached', () => {
  const by = { chain: 'chain DOCKER-USER of table ip filter', rule: 'tcp dport 80 drop' };
  const entries = { answering: ['a'], silent: ['b'] };
  const events = [seen(B, '', 'dropped', 1, { by })];
  const { causes: found, reached } = verdictOf(facts({ first: FIRST, events, entries }));
  assert.match(found[0]?.what ?? '', /in chain DOCKER-USER of table ip filter on b drops/);
  const diverted = [seen(B, '', 'diverted', 1, { by: { ...by, rule: 'dnat to 192.0.2.9' } })];
  assert.match(
    causes({ first: FIRST, events: diverted, entries })[0] ?? '',
    /^The rule "dnat to 192\.0\.2\.9" in .* on b redirects the packets/,
  );
  assert.equal(reached, 'partly');
});

test('a recent repair on the path is a note', () => {
  const past = [
    { nodeId: A, netns: '1-n', what: 'no device vxlan0', agoMs: 2_400, times: 1 },
    { nodeId: A, netns: '1-other', what: 'no device br0', agoMs: 2_400, times: 1 },
    { nodeId: A, netns: '1-n', what: 'no device br0', agoMs: 3_600_000, times: 0 },
  ];
  const { notes, reached } = verdictOf(facts({ past }));
  assert.deepEqual(notes, ['2 s ago swarmd repaired network app on a: no device vxlan0']);
  assert.equal(reached, 'yes');
});

test('recurring drift on the path is the cause', () => {
  const legs = [leg(1, outcome('silent', 2))];
  const gone = { nodeId: A, what: 'table ip swarm is gone', agoMs: 900, times: 7 };
  const told = (past: TraceFacts['past']) => causes({ first: FIRST, legs, past, events: GONE })[0];
  assert.match(
    told([{ ...gone, netns: 'lb_n' }]) ?? '',
    /^On the load balancer on a: table ip swarm is gone\. swarmd repaired it 7 times in the last minute/,
  );
  assert.match(
    told([{ ...gone, netns: 'web1', nodeId: B, times: 1 }]) ?? '',
    /has just repaired it/,
  );
  // Host rules do not affect an overlay, and old drift is not a cause.
  for (const past of [
    { netns: '' },
    { netns: 'lb_n', agoMs: 9_000 },
    { netns: 'lb_n', nodeId: B },
  ]) {
    assert.match(told([{ ...gone, ...past }]) ?? '', /^Overlay packets leave a/);
  }
});

test('full conntrack tables and misroutes are causes', () => {
  const legs = [leg(1, outcome('silent', 2, { source: '10.0.1.9' }))];
  const told = (more: Partial<TraceFacts>) => causes({ first: FIRST, legs, ...more });
  const back = { nodeId: B, netns: 'web1', address: '10.0.1.9', failure: 'ENETUNREACH' };
  assert.deepEqual(told({ misroutes: [back] }), [
    'web.1 on b cannot send to 10.0.1.9: there is no route.',
  ]);
  const astray = { address: '192.0.2.2', leads: 'the router 192.0.2.9', network: 'eth0' };
  assert.deepEqual(told({ misroutes: [{ nodeId: A, netns: '', ...astray }] }), [
    'A route on a sends packets for 192.0.2.2 to the router 192.0.2.9, although that subnet is on eth0.',
  ]);
  assert.deepEqual(told({ exhaustions: [{ nodeId: B, netns: '', used: '9 of 9' }] }), [
    'The conntrack table of b is full (9 of 9).',
  ]);
});

test('a node whose daemon is down is named, unless it accepts the connection', () => {
  const entry = { nodeId: B, candidates: [], silence: 'node b is unreachable' };
  assert.deepEqual(causes({ first: FIRST, legs: [], entry }), [
    'b does not accept the connection, and node b is unreachable.',
  ]);
  assert.deepEqual(causes({ legs: [], entry }), []);
});

test('a rule that drops some packets is named, though all tasks answer', () => {
  const by = { chain: 'chain i of table inet half', rule: 'numgen random mod 2 0 drop' };
  const legs = [leg(1, outcome('answered', 2, { lost: '2 of 7' }))];
  const events = [seen(B, '', 'dropped', undefined, { by })];
  const { causes: found, reached } = verdictOf(facts({ legs, events }));
  assert.equal(reached, 'partly');
  assert.equal(found[0]?.what, 'Packet loss between a and b: 2 of 7 lost.');
  assert.match(found[1]?.what ?? '', /^The rule "numgen random mod 2 0 drop" .* on b drops/);
});

test('the datagram of the client must arrive, and not only those sent straight to tasks', () => {
  const target = { name: 'web', port: 80, protocol: 'udp', family: 4 } as const;
  const legs = [leg(1, outcome('answered', 2))];
  const told = (last: TraceFacts['events'][number], more = {}) =>
    causes({ target, first: FIRST, legs, events: [last], ...more }).join();
  assert.equal(told(seen(B, 'web1', 'delivered', 1)), '');
  assert.match(told(seen(A, 'lb_n', 'arrived', 1)), /lost inside the load balancer on a/);
  assert.equal(told(seen(A, 'lb_n', 'arrived', 1), { untried: 1 }), '');
  const by = { chain: 'chain c', rule: 'udp dport 80 drop' };
  assert.match(told(seen(A, '', 'dropped', 1, { by }), { legs: [] }), /"udp dport 80 drop"/);
});

test('underlay return traffic is not taken for the reply to a lost packet', () => {
  const back = seen(A, '', 'delivered', undefined, {
    source: '192.0.2.2',
    destination: '192.0.2.1',
  });
  const events = [...GONE, seen(B, 'web1', 'arrived', 2), back];
  const legs = [leg(1, outcome('silent', 2))];
  assert.match(causes({ first: FIRST, legs, events }).join(), /lost inside web\.1 on b/);
});

const PUBLISHED = { nodeId: B, balancer: 'ingress_sbox', candidates: [leg(1, FIRST).candidate] };

test('a rule of iptables-legacy that rejects is named', () => {
  const by = { chain: 'chain FORWARD of iptables-legacy', rule: '-j REJECT' };
  const events = [seen(B, '', 'arrived', 1), seen(B, '', 'suspected', undefined, { by })];
  for (const first of [outcome('refused', 1), outcome('failed', 1, { code: 'EHOSTUNREACH' })]) {
    assert.match(causes({ first, entry: PUBLISHED, events }).join(), /^The rule "-j REJECT"/);
  }
});

test('missing DNAT is distinguished from packet loss', () => {
  const events = [seen(B, '', 'arrived', 1), seen(B, '', 'delivered', 1)];
  assert.match(
    causes({ first: FIRST, entry: PUBLISHED, events }).join(),
    /^b delivers packets for 80\/tcp locally/,
  );
});

test('the route from a host to the backend of its port is checked', () => {
  const asked = (more: Partial<TraceFacts>) =>
    pathsOf(facts(more)).flatMap((path) => (path.nodeId === B && !path.netns ? path.address : []));
  assert.equal(asked({ entry: { ...PUBLISHED, gate: '172.18.0.2' } }).includes('172.18.0.2'), true);
  assert.equal(
    asked({ legs: [leg(1, FIRST, { from: { nodeId: B, netns: '' } })] }).includes('10.0.1.1'),
    true,
  );
});

test('a port published on other addresses is reported with them', () => {
  const told = (...elsewhere: string[]) =>
    causes({
      first: outcome('refused', 1),
      legs: [],
      entry: { nodeId: B, candidates: [], elsewhere },
    });
  assert.deepEqual(told('127.0.0.1'), ['Port 80/tcp is published on b only at 127.0.0.1.']);
  assert.deepEqual(told('0.0.0.0'), ['Port 80/tcp is published on b for IPv4 only.']);
});

test('a path that passes pings but not TCP is reported', () => {
  const legs = [leg(1, outcome('silent', 2, { replyMs: 1 }))];
  const events = [...GONE, seen(B, '', 'delivered')];
  assert.match(causes({ first: FIRST, legs, events }).join(), /a and b, but TCP fails/);
});

test('a datagram fails without a return path, or if it does not reach the host', () => {
  const target = { name: 'web', port: 80, protocol: 'udp', family: 4 } as const;
  const listening = netState('web1', [], {
    listeners: [{ protocol: 'udp', address: '::', port: 80 }],
  });
  const legs = [leg(1, outcome('silent', 2), { netState: listening })];
  const back = { source: '192.0.2.2', destination: '192.0.2.1', by: { chain: 'c', rule: 'drop' } };
  const events = [seen(B, 'web1', 'delivered', 2), seen(B, '', 'dropped', undefined, back)];
  assert.match(causes({ target, first: FIRST, legs, events }).join(), /^The rule "drop"/);
  const toHost = {
    target,
    first: FIRST,
    legs: [],
    entry: { nodeId: B, candidates: [], program: 'named' },
  };
  assert.deepEqual(causes({ ...toHost, events: [seen(B, '', 'delivered', 1)] }), []);
  assert.match(
    causes({ ...toHost, events: [seen(A, '', 'forwarded', 1)] }).join(),
    /leaves a but does not arrive at b/,
  );
});

test('the entry node is watched even if a host process owns the port', () => {
  const entry = { nodeId: B, candidates: [], program: 'sshd' };
  assert.equal(
    namespacesOf(facts({ entry, legs: [] })).some(({ nodeId }) => nodeId === B),
    true,
  );
});

test('a host must forward to a container that has a port of it', () => {
  const first = outcome('silent', 1, { source: '192.0.2.9' });
  const paths = pathsOf(facts({ first, entry: { nodeId: B, candidates: [] } }));
  assert.equal(paths.find(({ address }) => address === '192.0.2.9')?.forwards, true);
});

test('a low-MTU interface explains only the loss of large packets', () => {
  const device = { name: 'eth0', is: 'mtu 1400' };
  const misroutes = [{ nodeId: A, netns: '', address: '192.0.2.2', bytes: 1500, device }];
  const narrow = [leg(1, outcome('answered', 2, { largest: 1350 }))];
  assert.match(causes({ misroutes, legs: narrow }).join(), /has mtu 1400/);
  assert.deepEqual(causes({ misroutes }), []);
  const silent = { first: FIRST, legs: [leg(1, outcome('silent', 2))], events: GONE };
  assert.match(
    causes({ misroutes, ...silent }).join(),
    /^Overlay packets leave a but do not arrive/,
  );
  const lossy = [leg(1, outcome('answered', 2, { largest: 1444, lost: '2 of 4' }))];
  assert.match(causes({ legs: lossy }).join(), /^Packet loss [^,]*$/);
});

test('an unresolved load balancer is distinguished from an unreachable host', () => {
  const first = outcome('failed', 1, { code: 'EHOSTUNREACH' });
  const entry = { ...PUBLISHED, gate: 'fd00::2' };
  const events = [seen(B, '', 'arrived', 1)];
  assert.match(
    causes({ first, entry, events }).join(),
    /^b receives .* its load balancer at fd00::2/,
  );
  assert.match(causes({ first, entry }).join(), /the host is unreachable/);
  const wire = [...GONE, seen(B, '', 'arrived'), seen(B, '', 'delivered')];
  const lost = causes({ first: FIRST, legs: [leg(1, outcome('silent', 2))], events: wire });
  assert.match(lost.join(), /reach b but not its VXLAN device for network app/);
});

test('the route behind a port bound to specific addresses is checked', () => {
  const entry = { ...PUBLISHED, hostSide: '250.0.0.5' };
  assert.equal(
    pathsOf(facts({ entry })).some(({ address }) => address === entry.hostSide),
    true,
  );
  const misroutes = [{ nodeId: B, netns: '', address: entry.hostSide, failure: 'EHOSTUNREACH' }];
  assert.match(causes({ first: FIRST, entry, misroutes }).join(), /an unreachable route matches/);
});

test('an expired TTL is distinguished from an unreachable host', () => {
  const first = outcome('failed', 1, { code: 'EHOSTUNREACH' });
  const [cause] = verdictOf(facts({ first, events: [seen(A, 'lb_n', 'arrived', 1)] })).causes;
  assert.match(cause?.advice ?? '', /ip_default_ttl in client on a/);
});
