import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Candidate } from '../../../../../swarmd/cluster-api/candidates.ts';
import {
  type PlacementRequest,
  place,
  placeVolume,
} from '../../../../../swarmd/cluster-api/placement/placement.ts';
import { parseRule } from '../../../../../swarmd/cluster-api/placement/rules.ts';
import { container, facts, imageFacts, node } from '../facts.ts';

const NOTHING: PlacementRequest = {
  image: 'alpine',
  constraints: [],
  affinities: [],
  cpus: 0,
  memory: 0,
  ports: [],
  volumes: [],
  networks: [],
  replaced: '',
};

const nodes: readonly Candidate[] = [
  {
    node: node('a', { labels: { storage: 'ssd' } }),
    facts: facts({ containers: [container('x')] }),
  },
  { node: node('b', { labels: { storage: 'disk' } }), facts: facts() },
  { node: node('c'), error: 'node c is down' },
];

const placed = (request: Partial<PlacementRequest>, candidates = nodes) =>
  place({ ...NOTHING, ...request }, candidates).name;

test('containers spread, and go where their image is first', () => {
  assert.equal(placed({}), 'b');
  const image = imageFacts('ab', { 'docker.io/library/alpine:latest': 1 });
  const withImage = facts({ containers: [container('x')], images: [image] });
  const candidates = [{ node: node('a'), facts: withImage }, ...nodes.slice(1)];
  assert.equal(placed({}, candidates), 'a');
  assert.equal(placed({ image: 'abababababab' }, candidates), 'a');
  assert.equal(placed({ image: 'busybox' }, candidates), 'b');
});

test('constraints and affinities follow classic Swarm', () => {
  const constraint = (text: string) => placed({ constraints: [parseRule(text)] });
  assert.equal(constraint('node==a'), 'a');
  assert.equal(constraint('node==id-a'), 'a');
  assert.equal(constraint('storage==s*'), 'a');
  assert.equal(constraint('storage!=disk'), 'a');
  assert.equal(constraint('storage==/^(ssd|nvme)$/'), 'a');
  assert.equal(constraint('storage==~ssd'), 'a');
  assert.equal(constraint('storage==~nvme'), 'b');
  const affinity = (text: string) => placed({ affinities: [parseRule(text)] });
  assert.equal(affinity('container==x'), 'a');
  assert.equal(affinity('container!=x'), 'b');
  assert.equal(affinity('container==~none'), 'b');
  const digest = `host:5000/web@sha256:${'1'.repeat(64)}`;
  const images = [
    imageFacts('aa', { 'redis:3.2': 1 }),
    { ...imageFacts('bb', {}), names: [digest] },
  ];
  const holder = { node: node('a'), facts: facts({ containers: [container('x')], images }) };
  for (const image of ['redis', 'redis:3.2', 'host:5000/web', digest]) {
    const affinities = [parseRule(`image==${image}`)];
    assert.equal(placed({ affinities }, [holder, ...nodes.slice(1)]), 'a', image);
  }
});

test('where no node fits, each says why', () => {
  assert.throws(() => placed({ constraints: [parseRule('storage==nvme')] }), {
    code: 'SWM_FAILED_PRECONDITION',
    message: 'no node fits. a, b: constraint storage==nvme; c: node c is down',
  });
});

test('ports, CPU, memory, networks and volumes exclude nodes', () => {
  const busy = container('x', { ports: ['80/tcp'], cpus: 1.5, memory: 7 << 20 });
  const candidates = [
    {
      node: node('a'),
      facts: facts({ containers: [busy], volumes: [{ name: 'v', project: '', isBlank: false }] }),
    },
  ];
  const reason = (request: Partial<PlacementRequest>): string => {
    try {
      return placed(request, candidates);
    } catch (error) {
      return (error as Error).message.replace('no node fits. a: ', '');
    }
  };
  assert.equal(reason({ ports: ['80/tcp'] }), 'port 80/tcp is in use');
  assert.equal(reason({ ports: ['80/udp'], cpus: 0.5, memory: 1 << 20, volumes: ['v', 'w'] }), 'a');
  assert.equal(reason({ cpus: 1 }), 'not enough CPU');
  assert.equal(reason({ memory: 2 << 20 }), 'not enough memory');
  assert.equal(reason({ networks: ['mine'] }), 'network mine is not on this node');
  const both = [...candidates, { node: node('b'), facts: facts() }];
  assert.equal(placed({ volumes: ['v'] }, both), 'a');
});

test('a replacement container inherits the node, port and memory of its predecessor', () => {
  const web = container('web', { ports: ['80/tcp'], memory: 8 << 20 });
  const a = { node: node('a'), facts: facts({ containers: [web, container('x')] }) };
  const request = { ports: ['80/tcp'], memory: 8 << 20 };
  assert.equal(placed(request, [a, ...nodes.slice(1)]), 'b');
  assert.equal(placed({ ...request, replaced: web.id }, [a, ...nodes.slice(1)]), 'a');
});

test('an exited container holds no port, and a drained node is not eligible', () => {
  const ended = container('x', { ports: ['80/tcp'], status: 'exited' });
  const a = { node: node('a'), facts: facts({ containers: [ended] }) };
  const b = { node: node('b', { availability: 'drain' }), facts: facts() };
  assert.equal(placed({ ports: ['80/tcp'] }, [a, b]), 'a');
});

test('the volumes of a project are together', () => {
  const volumes = [{ name: 'shop_db', project: 'shop', isBlank: true }];
  const candidates = [
    { node: node('a'), facts: facts({ containers: [container('x')], volumes }) },
    { node: node('b'), facts: facts() },
  ];
  const placedVolume = (name: string, project: string) =>
    placeVolume({ name, project, constraints: [] }, candidates).name;
  assert.equal(placedVolume('shop_files', 'shop'), 'a');
  assert.equal(placedVolume('shop_db', ''), 'a');
  assert.equal(placedVolume('other', ''), 'b');
});

test('rules name things as lists show them, and patterns fit no ids', () => {
  const containers = [container('x', { id: 'db'.repeat(32) })];
  const images = [imageFacts('ab', {})];
  const candidates = [{ node: node('a'), facts: facts({ containers, images }) }, ...nodes.slice(1)];
  const affinity = (text: string) => placed({ affinities: [parseRule(text)] }, candidates);
  assert.equal(affinity('container==dbdbdbdbdbdb'), 'a');
  assert.equal(affinity('container==a/x'), 'a');
  assert.equal(affinity('image==abababababab'), 'a');
  for (const text of ['container==b/x', 'container==db*', 'container==a*']) {
    assert.throws(() => affinity(text), /no node fits/, text);
  }
  assert.equal(placed({ constraints: [parseRule('storage==/(?i)SSD/')] }), 'a');
});
