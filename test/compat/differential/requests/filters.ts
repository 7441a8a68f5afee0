import type { Case } from '../request.ts';

/** Good values, then bad ones. */
type Filters = Readonly<Record<string, readonly string[]>>;

const NAMED: Filters = {
  id: ['nothing', ''],
  label: ['a', 'a=b', 'a=c', 'a=', ''],
  name: ['shared', 'other', ''],
};

const swarmLists: Readonly<Record<string, Filters>> = {
  '/configs': { ...NAMED, names: ['shared-config', 'shared'] },
  '/nodes': {
    ...NAMED,
    membership: ['accepted', 'pending', 'bogus'],
    'node.label': ['a', 'a=b'],
    role: ['manager', 'worker', 'MANAGER', 'bogus'],
  },
  '/secrets': { ...NAMED, names: ['shared-secret', 'shared'] },
  '/services': {
    ...NAMED,
    mode: ['replicated', 'global', 'replicated-job', 'bogus'],
    runtime: ['container', 'plugin', 'bogus'],
  },
  '/tasks': {
    ...NAMED,
    'desired-state': ['running', 'shutdown', 'accepted', 'new', 'bogus'],
    node: ['<node>', 'nothing'],
    runtime: ['container', 'bogus'],
    service: ['shared-service', 'nothing'],
    '_up-to-date': ['true', 'x'],
  },
};

const nodeLists: Readonly<Record<string, Filters>> = {
  '/containers/json': {
    ...NAMED,
    ancestor: ['busybox', 'busybox:latest', 'nothing'],
    before: ['shared-container', 'nothing'],
    exited: ['0', 'x'],
    expose: ['80', '80/tcp', '80-90', 'x'],
    health: ['none', 'healthy', 'bogus'],
    'is-task': ['true', 'false', 'x'],
    isolation: ['default', 'bogus'],
    network: ['none', 'bridge', 'nothing'],
    publish: ['80', '80/tcp', 'x'],
    since: ['shared-container', 'nothing'],
    status: ['created', 'running', 'CREATED', 'bogus'],
    volume: ['shared-volume', '/data', 'nothing'],
  },
  '/images/json': {
    before: ['busybox', 'nothing'],
    dangling: ['true', 'false', 'x'],
    label: ['a'],
    reference: ['busybox', 'busy*', 'nothing'],
    since: ['busybox', 'nothing'],
    until: ['1h', '2026-01-01', 'x'],
  },
  '/networks': {
    ...NAMED,
    dangling: ['true', 'false', 'x'],
    driver: ['bridge', 'overlay', 'bogus'],
    scope: ['local', 'swarm', 'bogus'],
    type: ['builtin', 'custom', 'bogus'],
  },
  '/volumes': { ...NAMED, dangling: ['true', 'false', 'x'], driver: ['local', 'bogus'] },
};

/** Not JSON, of wrong shapes, of the shape of old clients, and a filter that is none. */
const MALFORMED = [
  'x',
  '[]',
  '7',
  'null',
  '""',
  '{}',
  '{"label":"a"}',
  '{"label":["a"]}',
  '{"label":{"a":false}}',
  '{"label":{"a":1}}',
  '{"bogus":["a"]}',
  '{"LABEL":["a"]}',
];

export const swarmFilterCases = casesOf(swarmLists);
export const nodeFilterCases = casesOf(nodeLists);

function casesOf(lists: Readonly<Record<string, Filters>>): Case[] {
  return Object.entries(lists).flatMap(([path, filters]) => {
    const wellFormed = Object.entries(filters).flatMap(([filter, values]) =>
      values.map((value) => JSON.stringify({ [filter]: { [value]: true } })),
    );
    return [undefined, ...MALFORMED, ...wellFormed].map((text) => listCase(path, text));
  });
}

function listCase(path: string, filters: string | undefined): Case {
  // Stopped containers too; the other lists do not know the word.
  const query = { all: '1', ...(filters === undefined ? {} : { filters }) };
  return {
    name: `GET ${path} ${filters ?? 'without filters'}`,
    steps: [{ method: 'GET', path, query }],
  };
}
