import { type Body, variationsOf } from '../fields.ts';
import type { Case, Request } from '../request.ts';

const swarm: Body = {
  minimal: {
    Name: 'default',
    Labels: {},
    Orchestration: { TaskHistoryRetentionLimit: 5 },
    Raft: {
      SnapshotInterval: 10_000,
      KeepOldSnapshots: 0,
      LogEntriesForSlowFollowers: 500,
      ElectionTick: 10,
      HeartbeatTick: 1,
    },
    Dispatcher: { HeartbeatPeriod: 5e9 },
    CAConfig: { NodeCertExpiry: 7776e12 },
    TaskDefaults: {},
    EncryptionConfig: { AutoLockManagers: false },
  },
  fields: {
    CAConfig: [{}],
    // No certificate that can be used is sent: nodes would have to get others.
    'CAConfig.ExternalCAs': [[], [{ Protocol: 'bogus', URL: 'https://203.0.113.1' }], [{}]],
    'CAConfig.NodeCertExpiry': [7200e9, 60e9],
    'CAConfig.SigningCACert': ['', 'x'],
    'CAConfig.SigningCAKey': ['', 'x'],
    Dispatcher: [{}],
    'Dispatcher.HeartbeatPeriod': [6e9],
    EncryptionConfig: [{}],
    Labels: [{ a: 'b' }],
    Name: ['default', 'other'],
    Orchestration: [{}],
    'Orchestration.TaskHistoryRetentionLimit': [3],
    Raft: [{}],
    'Raft.ElectionTick': [12, 1],
    'Raft.HeartbeatTick': [1, 20],
    'Raft.KeepOldSnapshots': [3],
    'Raft.LogEntriesForSlowFollowers': [300],
    'Raft.SnapshotInterval': [5_000],
    TaskDefaults: [{}],
    'TaskDefaults.LogDriver': [{ Name: 'json-file', Options: { tag: 'b' } }, {}],
  },
};

const node: Body = {
  minimal: { Role: 'manager', Availability: 'active' },
  fields: {
    Availability: ['pause', 'ACTIVE', 'bogus'],
    Labels: [{ a: 'b' }],
    Name: ['name', 'a b'],
    Role: ['manager', 'worker', 'MANAGER', 'bogus'],
  },
};

export const updateCases: readonly Case[] = [
  ...updatesOf('swarm', '/swarm', swarm),
  ...updatesOf('node', '/nodes/<node>', node),
  ...versionCases('/swarm', swarm.minimal),
  ...versionCases('/nodes/<node>', node.minimal),
];

/** Sends the variation, looks at what came of it, and puts the minimal body back. */
function updatesOf(name: string, object: string, body: Body): Case[] {
  const read: Request = { method: 'GET', path: object, save: { version: 'Version.Index' } };
  const write = (spec: object): Request => ({
    method: 'POST',
    path: `${object}/update`,
    query: { version: '<version>' },
    body: spec,
  });
  return variationsOf(body).map((variation) => ({
    name: `${name} ${variation.name}`,
    steps: [read, write(variation.body), read, write(body.minimal)],
  }));
}

function versionCases(object: string, body: object): Case[] {
  const versions = [undefined, '', '0', '1', 'x', '-1', '99999999'];
  return versions.map((version) => ({
    name: `${object}/update version=${version}`,
    steps: [
      {
        method: 'POST',
        path: `${object}/update`,
        ...(version === undefined ? {} : { query: { version } }),
        body,
      },
    ],
  }));
}
