import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StackPlan } from '../../../../common/api/stacks/stack.ts';
import { adaptRedeploy } from '../../../../common/stacks/migrated-redeploy.ts';
import type { MigrationRecord } from '../../../../common/stacks/migration-record.ts';
import { decodeMigration, encodeMigration } from '../../../../common/stacks/stored-migration.ts';
import type { ApiClient } from '../../../../swarmctl/client/client.ts';
import { migrationToApply, withoutReruns } from '../../../../swarmctl/stack/deploy/migrated.ts';
import {
  readMigration,
  removeMigration,
  writeMigration,
} from '../../../../swarmctl/stack/migration-store.ts';
import { convert, convertWeb, specOf } from '../convert/fixture.ts';

const EMPTY: MigrationRecord = { origin: 'old', binds: [], services: [] };
const SERVICE = { constraints: [], pins: [], anonymous: [] };

/** The configs of a cluster, whose connection drops once `writes` are used up. */
function fakeCluster() {
  const state = { writes: Infinity, index: 0, configs: new Map<string, object>() };
  const write = () => assert.ok(state.writes-- > 0, 'disconnected');
  const api = {
    get: async () => [...state.configs.values()],
    async post(path: string, { body }: { body: { Name: string } }) {
      write();
      const change = path === '/owners/set' ? { Owner: body } : { Spec: body };
      state.configs.set(body.Name, {
        ...state.configs.get(body.Name),
        ...change,
        Version: { Index: ++state.index },
      });
    },
    async delete(path: string) {
      write();
      state.configs.delete(path.replace('/configs/', ''));
    },
  };
  return { state, api: api as unknown as ApiClient };
}

test('an interrupted write leaves the old record or the new one', async () => {
  for (const [writes, origin] of ['old', 'old', 'new'].entries()) {
    const { state, api } = fakeCluster();
    await writeMigration(api, 'app', EMPTY);
    state.writes = writes;
    await assert.rejects(writeMigration(api, 'app', { ...EMPTY, origin: 'new' }), /disconnected/);
    assert.equal((await readMigration(api, 'app'))?.origin, origin);
    state.writes = Infinity;
    await removeMigration(api, 'app');
    assert.equal(state.configs.size, 0);
  }
});

test("a record needs its stack as the owner, an admin's digest and a valid shape", () => {
  const config = { name: 'a', owner: 'app', index: 1, ...encodeMigration('app', EMPTY) };
  const { data } = encodeMigration('app', { ...EMPTY, origin: 'canary' });
  assert.deepEqual(decodeMigration('app', [config, { ...config, data, index: 2 }]), EMPTY);
  assert.equal(decodeMigration('app', [{ ...config, owner: 'other' }]), undefined);
  const damaged = encodeMigration('app', { origin: 'old' } as MigrationRecord);
  assert.throws(() => decodeMigration('app', [{ ...config, ...damaged }]), /binds is missing/);
});

test('a pending cutover refuses a deploy', async () => {
  const { api } = fakeCluster();
  await writeMigration(api, 'app', { ...EMPTY, pending: 'migrate again' });
  await assert.rejects(
    migrationToApply(api, 'app', new Map()),
    /"migrate again".*--back.*config rm/,
  );
});

test('without a record, the socket stays mapped only in an imported stack', async () => {
  const { state, api } = fakeCluster();
  const deployed = new Map([['app_web', convertWeb('volumes: ["/run/swarm/swarmd.sock:/s"]').web]]);
  const source = async () => {
    const migration = await migrationToApply(api, 'app', deployed);
    return convertWeb('volumes: ["/run/docker.sock:/s"]', { deployed, migration }).container
      .Mounts?.[0]?.Source;
  };
  assert.equal(await source(), '/run/docker.sock');
  state.configs.set('app_imported', { Spec: { Labels: {} }, Version: {} });
  assert.equal(await source(), '/run/swarm/swarmd.sock');
});

test('finished services run again only with a change, or when they are named', async () => {
  const conversion = convert(
    'services: { once: { image: a }, job: { image: a, deploy: { mode: replicated-job } } }',
  );
  const migration = {
    ...EMPTY,
    services: ['app_once', 'app_job'].map((name) => ({ ...SERVICE, name, isFinished: true })),
  };
  const deployed = new Map([
    ['app_once', { ...specOf(conversion, 'once'), Mode: { Replicated: { Replicas: 0 } } }],
  ]);
  const run = async (changed: string[], named: string[] = []) => {
    const Changes = changed.map((Name) => ({
      Kind: 'service',
      Name,
      Action: 'update',
      Restarts: true,
      Fields: [],
    })) as StackPlan['Changes'];
    const { Spec } = await withoutReruns(
      { Spec: conversion.spec },
      { migration, deployed, named, dryRun: async () => ({ Changes }), warn: () => {} },
    );
    return Spec.Services.map((one) => one.Spec.Mode?.Replicated?.Replicas ?? one.Key);
  };
  assert.deepEqual(await run([]), [0]);
  assert.deepEqual(await run(['app_web']), ['job', 0]);
  assert.deepEqual(await run(['app_once']), ['job', 1]);
  assert.deepEqual(await run([], ['job']), ['job', 0]);
});

test("Docker's deploy from another directory gets the same task as ours", () => {
  const to = { volume: 'copy', root: '/srv/data', isFile: false, isWritten: true };
  const migration = {
    ...EMPTY,
    binds: [{ service: 'app_web', source: to.root, target: '/data', to }],
    services: [{ ...SERVICE, name: 'app_web', pins: ['node.id==n1'], anonymous: ['/db'] }],
  };
  const ours = convertWeb('volumes: ["./data:/data"]', { migration }).web;
  const sent = convertWeb('volumes: ["/laptop/data:/data"]').web;
  for (const stored of [ours, undefined])
    assert.deepEqual(adaptRedeploy(migration, sent, stored), ours);
  const resolved = convertWeb('volumes: ["/laptop/data:/data"], platform: linux/amd64').web;
  assert.deepEqual(adaptRedeploy(migration, resolved, ours), ours);
  const { ContainerSpec, Placement } = adaptRedeploy(migration, sent, sent).TaskTemplate;
  assert.deepEqual([ContainerSpec?.Mounts?.[0]?.Source, Placement], ['/laptop/data', {}]);
});
