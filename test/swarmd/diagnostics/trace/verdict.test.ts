import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { TraceFacts } from '../../../../swarmd/diagnostics/trace/facts.ts';
import { namespacesOf, pathsOf } from '../../../../swarmd/diagnostics/trace/namespaces.ts';
import { verdictOf } from '../../../../swarmd/diagnostics/trace/verdict.ts';
import { A, B, facts, leg, outcome, seen, station } from './builders.ts';

const FIRST = outcome('silent', 1);
/** On the way out of the client's node. */
const GONE = [
  seen(A, 'client', 'sent', 2),
  seen(A, 'client', 'left', 2),
  seen(A, '', 'sent'),
  seen(A, '', 'left'),
];

function causes(more: Partial<TraceFacts>): string[] {
  return verdictOf(facts(more)).causes.map(({ what }) => what);
}

test('what gets through has no cause, and a hop for each decision', () => {
  const { causes, hops, notes, reached } = verdictOf(facts());
  assert.deepEqual([causes, notes, reached], [[], [], 'yes']);
  assert.deepEqual(
    hops.map(({ at, isOk }) => [at, isOk]),
    [
      ['name', true],
      ['client on a', true],
      ['balancer on a', true],
      ['web.1 on b', true],
    ],
  );
});

test('a refusal is of a port that nobody listens on, or not at that address', () => {
  const refused = (ports: number[]) =>
    leg(1, outcome('refused', 2), { station: station('web1', ports) });
  const first = outcome('refused', 1);
  assert.deepEqual(causes({ first, legs: [refused([8080, 443])] }), [
    'web.1 does not listen on 80/tcp, but on 443/tcp, 8080/tcp.',
  ]);
  assert.deepEqual(causes({ first, legs: [refused([])] }), ['web.1 does not listen on 80/tcp.']);
  const local = station('web1', [], {
    listeners: [{ protocol: 'tcp', address: '127.0.0.1', port: 80 }],
  });
  assert.deepEqual(causes({ first, legs: [leg(1, outcome('refused', 2), { station: local })] }), [
    'web.1 listens on 80/tcp at 127.0.0.1 alone.',
  ]);
});

test('one task of two makes it partly reached, and the same cause is told once', () => {
  const deaf = (slot: number) => leg(slot, outcome('refused', slot), { station: station('x', []) });
  const fine = leg(3, outcome('answered', 3));
  assert.equal(verdictOf(facts({ legs: [deaf(1), fine] })).reached, 'partly');
  const none = facts({ first: outcome('refused', 9), legs: [deaf(1), deaf(2)] });
  assert.equal(verdictOf(none).reached, 'no');
  assert.deepEqual(
    verdictOf(none).causes.map(({ what }) => what),
    ['web.1 does not listen on 80/tcp. The same holds for web.2.'],
  );
});

test('the rule that dropped a packet is named, also one that dropped the packet around it', () => {
  const by = {
    chain: 'chain INPUT of table ip filter',
    rule: 'udp dport 4789 counter packets 3 bytes 9 drop',
  };
  const legs = [leg(1, outcome('silent', 2))];
  const outer = seen(B, '', 'dropped', undefined, { by });
  assert.deepEqual(causes({ first: FIRST, legs, sightings: [...GONE, outer] }), [
    'The rule "udp dport 4789 drop" in chain INPUT of table ip filter on b drops packets between the ' +
      'nodes, from 192.0.2.1 to 192.0.2.2.',
  ]);
  const policy = seen(B, 'web1', 'dropped', 2, { by: { ...by, rule: '' } });
  assert.match(
    causes({ first: FIRST, legs, sightings: [policy] })[0] ?? '',
    /^The policy of chain INPUT .* on web\.1 on b /,
  );
});

test('without a rule, the place where a packet was seen last tells the cause', () => {
  const legs = [leg(1, outcome('silent', 2))];
  const lost = (...more: TraceFacts['sightings']) =>
    causes({ first: FIRST, legs, sightings: [...GONE, ...more] })[0] ?? '';
  assert.match(lost(), /^Packets of overlay networks leave a and do not arrive at b\./);
  const arrived = seen(B, '', 'arrived');
  assert.match(lost(arrived), /^The packets get lost inside b, and no rule of nftables drops them/);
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
  assert.match(lost({ ...suspect, nodeId: A }), /^Packets of overlay networks leave a/);
  const inside = [arrived, seen(B, '', 'delivered'), seen(B, 'web1', 'arrived', 2)];
  const delivered = [...inside, seen(B, 'web1', 'delivered', 2)];
  assert.match(lost(...delivered), /^The packets reach web\.1 on b, which does not answer/);
  const answered = { isReply: true };
  const back = [seen(B, 'web1', 'sent', 2, answered), seen(B, 'web1', 'left', 2, answered)];
  assert.match(
    lost(...delivered, ...back),
    /^The answer leaves web\.1 on b and does not arrive at network app on b/,
  );
});

test('what a node lacks on the way to a task is the cause', () => {
  const { candidate, ...rest } = leg(1, outcome('failed', 2, { code: 'EHOSTUNREACH' }));
  const lacks = ['no neighbour 10.0.1.1 (02:42:0a:00:01:01) on vxlan0'];
  const legs = [{ ...rest, candidate: { ...candidate, lacks } }];
  assert.deepEqual(causes({ first: FIRST, legs }), [`On client on a: ${lacks[0]}.`]);
});

test('what the client lacks explains losses, but no rule that drops', () => {
  const damage = ['device eth0 down'];
  const from = { ...facts().from, station: station('client', [], { damage, isLeftAlone: true }) };
  const legs = [leg(1, outcome('silent', 2))];
  const { causes: found, hops } = verdictOf(facts({ from, first: FIRST, legs }));
  assert.deepEqual(
    found.map(({ what }) => what),
    ['On client on a: device eth0 down.'],
  );
  assert.match(found[0]?.advice ?? '', /NET_ADMIN/);
  assert.deepEqual(hops[0], { at: 'client on a', what: 'device eth0 down', isOk: false });
  const by = { chain: 'chain out of table inet fw', rule: 'drop' };
  const sightings = [seen(A, 'client', 'dropped', 2, { by })];
  assert.equal(causes({ from, first: FIRST, legs, sightings }).length, 2);
  const destination = { candidates: [], failure: 'ENETUNREACH' };
  assert.deepEqual(
    causes({ destination, legs: [], first: outcome('failed', 1, { code: 'ENETUNREACH' }) }),
    ['client on a cannot send to 10.0.1.100: there is no route.'],
  );
});

test('large packets that get lost are a cause, though connections are made', () => {
  const legs = [leg(1, outcome('answered', 2, { largest: 1348 }))];
  const { causes: found, reached } = verdictOf(facts({ legs }));
  assert.equal(reached, 'partly');
  assert.match(found[0]?.what ?? '', /^Packets above 1348 of 1450 bytes get lost between a and b/);
});

test('a datagram without an answer has arrived when somebody got it', () => {
  const target = { name: 'web', port: 80, protocol: 'udp', family: 4 } as const;
  const hears = station('web1', [], { listeners: [{ protocol: 'udp', address: '::', port: 80 }] });
  const legs = [leg(1, outcome('silent', 2), { station: hears })];
  const delivered = seen(B, 'web1', 'delivered', 2);
  const told = (sightings: TraceFacts['sightings']) =>
    verdictOf(facts({ target, first: FIRST, legs, sightings })).reached;
  assert.deepEqual([told([delivered]), told([])], ['yes', 'no']);
});

test('nodes and tasks that cannot answer are told apart from broken ways', () => {
  const first = FIRST;
  const failure = 'node node-b is down';
  const away = leg(1, outcome('silent', 2), { station: undefined, failure });
  assert.deepEqual(causes({ first, legs: [away] }), ['web.1 is on node b, and node b is down.']);
  const paused = leg(1, outcome('answered', 2), { isPaused: true });
  assert.match(causes({ legs: [paused] })[0] ?? '', /^web\.1 is paused/);
  assert.match(causes({ first, legs: [], resting: 2 })[0] ?? '', /^None of the 2 tasks behind /);
  const entry = { nodeId: B, candidates: [] };
  const refused = outcome('refused', 1);
  assert.deepEqual(causes({ first: refused, legs: [], entry }), [
    'Nothing on b has port 80/tcp: nobody publishes it there.',
  ]);
});

test('a rule in front of the balancer is found when every task could be reached', () => {
  const by = { chain: 'chain DOCKER-USER of table ip filter', rule: 'tcp dport 80 drop' };
  const entries = { answering: ['a'], silent: ['b'] };
  const sightings = [seen(B, '', 'dropped', 1, { by })];
  const { causes: found, reached } = verdictOf(facts({ first: FIRST, sightings, entries }));
  assert.match(found[0]?.what ?? '', /in chain DOCKER-USER of table ip filter on b drops/);
  const diverted = [seen(B, '', 'diverted', 1, { by: { ...by, rule: 'dnat to 192.0.2.9' } })];
  assert.match(
    causes({ first: FIRST, sightings: diverted, entries })[0] ?? '',
    /^The rule "dnat to 192\.0\.2\.9" in .* on b leads the packets elsewhere/,
  );
  assert.equal(reached, 'partly');
});

test('what was repaired on the way a moment ago is a note', () => {
  const past = [
    { nodeId: A, netns: '1-n', what: 'no device vxlan0', agoMs: 2_400, times: 1 },
    { nodeId: A, netns: '1-other', what: 'no device br0', agoMs: 2_400, times: 1 },
    { nodeId: A, netns: '1-n', what: 'no device br0', agoMs: 3_600_000, times: 0 },
  ];
  const { notes, reached } = verdictOf(facts({ past }));
  assert.deepEqual(notes, ['2 s ago swarmd repaired network app on a: no device vxlan0']);
  assert.equal(reached, 'yes');
});

test('what is undone as fast as it is repaired is the cause, where packets pass', () => {
  const legs = [leg(1, outcome('silent', 2))];
  const gone = { nodeId: A, what: 'table ip swarm is gone', agoMs: 900, times: 7 };
  const told = (past: TraceFacts['past']) =>
    causes({ first: FIRST, legs, past, sightings: GONE })[0];
  assert.match(
    told([{ ...gone, netns: 'lb_n' }]) ?? '',
    /^On the balancer on a: table ip swarm is gone\. swarmd repaired it 7 times within a minute/,
  );
  assert.match(
    told([{ ...gone, netns: 'web1', nodeId: B, times: 1 }]) ?? '',
    /repaired it just now/,
  );
  // The rules of hosts do not matter inside an overlay, and old damage explains nothing.
  for (const past of [
    { netns: '' },
    { netns: 'lb_n', agoMs: 9_000 },
    { netns: 'lb_n', nodeId: B },
  ]) {
    assert.match(told([{ ...gone, ...past }]) ?? '', /^Packets of overlay networks leave a/);
  }
});

test('full tables, and ways that lead elsewhere', () => {
  const legs = [leg(1, outcome('silent', 2, { source: '10.0.1.9' }))];
  const told = (more: Partial<TraceFacts>) => causes({ first: FIRST, legs, ...more });
  const back = { nodeId: B, netns: 'web1', address: '10.0.1.9', failure: 'ENETUNREACH' };
  assert.deepEqual(told({ detours: [back] }), [
    'web.1 on b cannot send to 10.0.1.9: there is no route.',
  ]);
  const astray = { address: '192.0.2.2', leads: 'the router 192.0.2.9', network: 'eth0' };
  assert.deepEqual(told({ detours: [{ nodeId: A, netns: '', ...astray }] }), [
    'A route on a leads what is for 192.0.2.2 to the router 192.0.2.9, though its network is on eth0.',
  ]);
  assert.deepEqual(told({ shortages: [{ nodeId: B, netns: '', used: '9 of 9' }] }), [
    'The table of connections of b is full (9 of 9).',
  ]);
});

test('a node whose daemon is away is named, unless it lets clients in', () => {
  const entry = { nodeId: B, candidates: [], silence: 'node b is not reached' };
  assert.deepEqual(causes({ first: FIRST, legs: [], entry }), [
    'b lets nobody in, and node b is not reached.',
  ]);
  assert.deepEqual(causes({ legs: [], entry }), []);
});

test('a rule that drops some packets is named, though all tasks answer', () => {
  const by = { chain: 'chain i of table inet half', rule: 'numgen random mod 2 0 drop' };
  const legs = [leg(1, outcome('answered', 2, { lost: '2 of 7' }))];
  const sightings = [seen(B, '', 'dropped', undefined, { by })];
  const { causes: found, reached } = verdictOf(facts({ legs, sightings }));
  assert.equal(reached, 'partly');
  assert.equal(found[0]?.what, 'Some packets get lost between a and b: 2 of 7.');
  assert.match(found[1]?.what ?? '', /^The rule "numgen random mod 2 0 drop" .* on b drops/);
});

test('the datagram of the client must arrive, and not only those sent straight to tasks', () => {
  const target = { name: 'web', port: 80, protocol: 'udp', family: 4 } as const;
  const legs = [leg(1, outcome('answered', 2))];
  const told = (last: TraceFacts['sightings'][number], more = {}) =>
    causes({ target, first: FIRST, legs, sightings: [last], ...more }).join();
  assert.equal(told(seen(B, 'web1', 'delivered', 1)), '');
  assert.match(told(seen(A, 'lb_n', 'arrived', 1)), /lost inside the balancer on a/);
  assert.equal(told(seen(A, 'lb_n', 'arrived', 1), { untried: 1 }), '');
  const by = { chain: 'chain c', rule: 'udp dport 80 drop' };
  assert.match(told(seen(A, '', 'dropped', 1, { by }), { legs: [] }), /"udp dport 80 drop"/);
});

test('what comes back between the nodes is no answer to a packet that did not arrive', () => {
  const back = seen(A, '', 'delivered', undefined, {
    source: '192.0.2.2',
    destination: '192.0.2.1',
  });
  const sightings = [...GONE, seen(B, 'web1', 'arrived', 2), back];
  const legs = [leg(1, outcome('silent', 2))];
  assert.match(causes({ first: FIRST, legs, sightings }).join(), /lost inside web\.1 on b/);
});

const PUBLISHED = { nodeId: B, balancer: 'ingress_sbox', candidates: [leg(1, FIRST).candidate] };

test('a rule of iptables-legacy that rejects is named', () => {
  const by = { chain: 'chain FORWARD of iptables-legacy', rule: '-j REJECT' };
  const sightings = [seen(B, '', 'arrived', 1), seen(B, '', 'suspected', undefined, { by })];
  for (const first of [outcome('refused', 1), outcome('failed', 1, { code: 'EHOSTUNREACH' })]) {
    assert.match(causes({ first, entry: PUBLISHED, sightings }).join(), /^The rule "-j REJECT"/);
  }
});

test('a host that does not translate a published port is told from one that loses packets', () => {
  const sightings = [seen(B, '', 'arrived', 1), seen(B, '', 'delivered', 1)];
  assert.match(causes({ first: FIRST, entry: PUBLISHED, sightings }).join(), /^b keeps what comes/);
});

test('the route of a host to where its port leads is looked at', () => {
  const asked = (more: Partial<TraceFacts>) =>
    pathsOf(facts(more)).flatMap((way) => (way.nodeId === B && !way.netns ? way.address : []));
  assert.equal(asked({ entry: { ...PUBLISHED, gate: '172.18.0.2' } }).includes('172.18.0.2'), true);
  assert.equal(
    asked({ legs: [leg(1, FIRST, { from: { nodeId: B, netns: '' } })] }).includes('10.0.1.1'),
    true,
  );
});

test('a port that is published at other addresses is told with them', () => {
  const told = (...elsewhere: string[]) =>
    causes({
      first: outcome('refused', 1),
      legs: [],
      entry: { nodeId: B, candidates: [], elsewhere },
    });
  assert.deepEqual(told('127.0.0.1'), ['Port 80/tcp is published on b at 127.0.0.1 alone.']);
  assert.deepEqual(told('0.0.0.0'), ['Port 80/tcp is published on b by IPv4 alone.']);
});

test('pings that pass between nodes, where a connection does not, are told', () => {
  const legs = [leg(1, outcome('silent', 2, { replyMs: 1 }))];
  const sightings = [...GONE, seen(B, '', 'delivered')];
  assert.match(causes({ first: FIRST, legs, sightings }).join(), /a and b, and TCP does not/);
});

test('a datagram does not get through without a way back, or to a host that it does not reach', () => {
  const target = { name: 'web', port: 80, protocol: 'udp', family: 4 } as const;
  const hears = station('web1', [], { listeners: [{ protocol: 'udp', address: '::', port: 80 }] });
  const legs = [leg(1, outcome('silent', 2), { station: hears })];
  const back = { source: '192.0.2.2', destination: '192.0.2.1', by: { chain: 'c', rule: 'drop' } };
  const sightings = [seen(B, 'web1', 'delivered', 2), seen(B, '', 'dropped', undefined, back)];
  assert.match(causes({ target, first: FIRST, legs, sightings }).join(), /^The rule "drop"/);
  const toHost = {
    target,
    first: FIRST,
    legs: [],
    entry: { nodeId: B, candidates: [], program: 'named' },
  };
  assert.deepEqual(causes({ ...toHost, sightings: [seen(B, '', 'delivered', 1)] }), []);
  assert.match(
    causes({ ...toHost, sightings: [seen(A, '', 'forwarded', 1)] }).join(),
    /leaves a and does not arrive at b/,
  );
});

test('the node whose port is asked is watched, also where a program of the host has it', () => {
  const entry = { nodeId: B, candidates: [], program: 'sshd' };
  assert.equal(
    namespacesOf(facts({ entry, legs: [] })).some(({ nodeId }) => nodeId === B),
    true,
  );
});

test('a host must forward to a container that has a port of it', () => {
  const first = outcome('silent', 1, { source: '192.0.2.9' });
  const ways = pathsOf(facts({ first, entry: { nodeId: B, candidates: [] } }));
  assert.equal(ways.find(({ address }) => address === '192.0.2.9')?.forwards, true);
});

test('a narrow device explains large packets that get lost, and nothing else', () => {
  const device = { name: 'eth0', is: 'mtu 1400' };
  const detours = [{ nodeId: A, netns: '', address: '192.0.2.2', bytes: 1500, device }];
  const narrow = [leg(1, outcome('answered', 2, { largest: 1350 }))];
  assert.match(causes({ detours, legs: narrow }).join(), /has mtu 1400/);
  assert.deepEqual(causes({ detours }), []);
  const silent = { first: FIRST, legs: [leg(1, outcome('silent', 2))], sightings: GONE };
  assert.match(causes({ detours, ...silent }).join(), /^Packets .* leave a and do not arrive/);
  const lossy = [leg(1, outcome('answered', 2, { largest: 1444, lost: '2 of 4' }))];
  assert.match(causes({ legs: lossy }).join(), /^Some packets get lost [^,]*$/);
});

test('a host that gets the packets is told from one that nobody finds', () => {
  const first = outcome('failed', 1, { code: 'EHOSTUNREACH' });
  const entry = { ...PUBLISHED, gate: 'fd00::2' };
  const sightings = [seen(B, '', 'arrived', 1)];
  assert.match(causes({ first, entry, sightings }).join(), /^b gets .* its balancer at fd00::2/);
  assert.match(causes({ first, entry }).join(), /nobody answers for the address/);
  const wire = [...GONE, seen(B, '', 'arrived'), seen(B, '', 'delivered')];
  const lost = causes({ first: FIRST, legs: [leg(1, outcome('silent', 2))], sightings: wire });
  assert.match(lost.join(), /reach b, and not the VXLAN device of network app/);
});

test('the route to where a port on some addresses leads is looked at', () => {
  const entry = { ...PUBLISHED, hostSide: '250.0.0.5' };
  assert.equal(
    pathsOf(facts({ entry })).some(({ address }) => address === entry.hostSide),
    true,
  );
  const detours = [{ nodeId: B, netns: '', address: entry.hostSide, failure: 'EHOSTUNREACH' }];
  assert.match(causes({ first: FIRST, entry, detours }).join(), /a route calls it unreachable/);
});

test('a balancer that sends packets back is told from one that nobody finds', () => {
  const first = outcome('failed', 1, { code: 'EHOSTUNREACH' });
  const [cause] = verdictOf(facts({ first, sightings: [seen(A, 'lb_n', 'arrived', 1)] })).causes;
  assert.match(cause?.advice ?? '', /ip_default_ttl of client on a/);
});
