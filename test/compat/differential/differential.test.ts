import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compareAnswers, entriesFor, failedSteps, report, sortOut } from './compare.ts';
import { decode, encode } from './expected.ts';
import { variationsOf } from './fields.ts';
import { flatten } from './flat.ts';
import { readKnown, reasons } from './known.ts';
import { normalise, shapeOf } from './normalise.ts';
import { observed } from './observed.ts';
import { Player } from './play.ts';
import { type Case, type Request, urlOf } from './request.ts';
import { nodeCases, swarmCases } from './requests/index.ts';

test('a field is varied by kinds of values, and all others stay', () => {
  const body = {
    minimal: { Name: 'a', Mounts: [{ Type: 'bind' }] },
    fields: { Name: ['b', 'a b'], 'Mounts.0.ReadOnly': [true], 'Limits.Pids': [3] },
  } as const;
  const bodies = Object.fromEntries(variationsOf(body).map((one) => [one.name, one.body]));
  const Mounts = [{ Type: 'bind' }];
  const Name = 'a';
  assert.deepEqual(bodies, {
    minimal: { Name, Mounts },
    'Name: absent': { Mounts },
    'Name: typical': { Name: 'b', Mounts },
    'Name: null': { Name: null, Mounts },
    'Name: zero': { Name: '', Mounts },
    'Name: wrong type': { Name: 7, Mounts },
    'Name: "a b"': { Name: 'a b', Mounts },
    'Name: upper case': { NAME: 'b', Mounts },
    'Mounts.0.ReadOnly: typical': { Name, Mounts: [{ Type: 'bind', ReadOnly: true }] },
    'Mounts.0.ReadOnly: null': { Name, Mounts: [{ Type: 'bind', ReadOnly: null }] },
    'Mounts.0.ReadOnly: zero': { Name, Mounts: [{ Type: 'bind', ReadOnly: false }] },
    'Mounts.0.ReadOnly: wrong type': { Name, Mounts: [{ Type: 'bind', ReadOnly: 'x' }] },
    'Mounts.0.ReadOnly: upper case': { Name, Mounts: [{ Type: 'bind', READONLY: true }] },
    'Limits.Pids: typical': { Name, Mounts, Limits: { Pids: 3 } },
    'Limits.Pids: null': { Name, Mounts, Limits: { Pids: null } },
    'Limits.Pids: zero': { Name, Mounts, Limits: { Pids: 0 } },
    'Limits.Pids: wrong type': { Name, Mounts, Limits: { Pids: 'x' } },
    'Limits.Pids: negative': { Name, Mounts, Limits: { Pids: -1 } },
    'Limits.Pids: upper case': { Name, Mounts, Limits: { PIDS: 3 } },
  });
});

test('cases have names of their own, and there are many', () => {
  const cases = [...swarmCases, ...nodeCases];
  const names = cases.map(({ name }) => name);
  assert.deepEqual(
    names.filter((name, index) => names.indexOf(name) !== index),
    [],
  );
  assert.ok(cases.length > 500, `${cases.length} cases`);
});

test('what is different each time becomes a placeholder, and what was asked for stays', () => {
  const hex = '0123456789abcdef'.repeat(4);
  const body = {
    Id: hex,
    Hostname: hex.slice(0, 12),
    Image: `sha256:${hex}`,
    NodeID: 'k1x2c3v4b5n6m7a8s9d0f1g2h',
    Version: { Index: 12 },
    CreatedAt: '2026-01-01T10:00:00.123Z',
    StartedAt: '0001-01-01T00:00:00Z',
    Subnet: '10.0.1.0/24',
    Asked: '203.0.113.0/24',
    Path: `/var/lib/engine/containers/${hex}`,
    Host: 'd1',
    Other: 'd12',
  };
  const names = [
    ['/var/lib/engine', 'root'],
    ['d1', 'host'],
  ] as const;
  assert.deepEqual(normalise({ status: 200, body }, names), {
    status: 200,
    Id: '<long id>',
    Hostname: '<short id>',
    Image: '<digest>',
    NodeID: '<id>',
    'Version.Index': '<number>',
    CreatedAt: '<time>',
    StartedAt: '0001-01-01T00:00:00Z',
    Subnet: '<address>/24',
    Asked: '203.0.113.0/24',
    Path: '<root>/containers/<long id>',
    Host: '<host>',
    Other: 'd12',
  });
  assert.deepEqual(shapeOf({ a: 'x', b: 2, c: null, d: [] }), {
    a: '<string>',
    b: '<number>',
    c: null,
    d: [],
  });
});

test('objects of a list are compared by their names', () => {
  const node = (ID: string, Role: string) => ({ ID, Spec: { Role } });
  const body = [{ Id: 'x', Name: 'b' }, { Id: 'y', Names: ['/a'] }, node('1', 'worker')];
  assert.deepEqual(normalise({ status: 200, body: [...body, node('1', 'worker')] }), {
    status: 200,
    'b.Id': 'x',
    'b.Name': 'b',
    '/a.Id': 'y',
    '/a.Names.0': '/a',
    'worker.ID': '1',
    'worker.Spec.Role': 'worker',
  });
});

const create: Request = {
  method: 'POST',
  path: '/things',
  body: { Name: 'a' },
  save: { id: 'ID' },
};
const inspect: Request = { method: 'GET', path: '/things/<id>', query: { of: '<id> b' } };
const one: Case = { name: 'thing', steps: [create, inspect] };

test('steps use what earlier answers gave, and are left out without it', async () => {
  const urls: string[] = [];
  let status = 201;
  const player = new Player(async (request) => {
    urls.push(urlOf(request));
    return { status, body: { ID: 'x' } };
  });
  const made = { status: 201, ID: 'x' };
  assert.deepEqual(await player.play(one), [made, made]);
  status = 400;
  assert.deepEqual(await player.play(one), [{ status: 400, ID: 'x' }, undefined]);
  assert.deepEqual(urls, ['/things', '/things/x?of=x+b', '/things']);
});

test('differences of value, type and presence are found up to the first other status', () => {
  const theirs = [flatten({ status: 200, a: 1, b: null, c: {} }), flatten({ status: 200, a: 1 })];
  const ours = [flatten({ status: 200, a: '1', c: [], d: 2 }), flatten({ status: 200, a: 1 })];
  const found = compareAnswers(one, theirs, ours);
  const request = 'thing > POST /things';
  assert.deepEqual(found, [
    { request, path: 'a', theirs: 1, ours: '1' },
    { request, path: 'b', theirs: null, ours: undefined },
    { request, path: 'c', theirs: {}, ours: [] },
    { request, path: 'd', theirs: undefined, ours: 2 },
  ]);
  const refused = [flatten({ status: 400, message: 'no' }), undefined];
  assert.deepEqual(compareAnswers(one, theirs, refused), [
    { request, path: 'status', theirs: '200', ours: '400 no' },
  ]);
});

test('known differences are sorted out, and entries that explain nothing are told', () => {
  const request = 'thing > POST /things';
  const found = [
    { request, path: '0.a', theirs: 1, ours: undefined },
    { request, path: '1.a', theirs: 1, ours: undefined },
    { request, path: 'b', theirs: 1, ours: 2 },
  ];
  const entry = { reason: 'meant', path: 'b', theirs: 1, ours: 2, requests: [request] };
  const others = [
    { ...entry, ours: 3 },
    { ...entry, path: '0.a', ours: null },
    { ...entry, path: '1.a', ours: undefined, requests: ['other > POST /things'] },
  ];
  const { unknown, outdated } = sortOut(found, [entry, ...others]);
  assert.deepEqual(unknown, found.slice(0, 2));
  assert.deepEqual(outdated, others);
  assert.deepEqual(sortOut(found, entriesFor(found, 'meant')), { unknown: [], outdated: [] });
  assert.deepEqual(report(unknown, 1), [
    `N.a\n  theirs 1\n  ours   undefined\n  in     ${request}\n         and 1 more`,
  ]);
});

test('recorded answers are small and come back whole', () => {
  const cases = ['a', 'b', 'c'].map((name) => ({ ...one, name }));
  const full = flatten({ status: 201, Name: 'a', Labels: {}, Spec: { Replicas: 1 } });
  const other = flatten({ status: 201, Name: 'a', Labels: { a: 'b' } });
  const answers = [
    [full, full],
    [flatten({ status: 400, message: 'no' }), undefined],
    [full, other],
  ];
  const text = encode('26.1', cases, answers);
  assert.deepEqual([...decode(JSON.parse(text), cases).values()], answers);
  assert.match(text, /^"c":\[201,/m);
});

test('every known difference has a reason, and every reason a difference', () => {
  const used = new Set(readKnown().map(({ reason }) => reason));
  assert.deepEqual([...used].sort(), Object.keys(reasons).sort());
});

test('the output of a probe is compared by name, and a probe that fails is told', () => {
  const body = '\x01\0\0\0\0\0\0\na=1  2\nb=x\n\x02\0\0\0\0\0\0\x09b=y\noops\n';
  const facts = observed({ ...inspect, isFacts: true }, { status: 200, body }, []);
  assert.deepEqual(facts, { status: 200, a: '1 2', b: 'x | y', output: 'oops' });
  const probe = { ...one, isProbe: true, steps: [create, { ...inspect, fails: true }] };
  assert.deepEqual(failedSteps(probe, [{ status: 201 }, { status: 400 }]), []);
  assert.deepEqual(failedSteps(probe, [{ status: 500 }, { status: 200 }]), [
    'thing > POST /things: 500',
    'thing > GET /things/<id>: 200',
  ]);
});
