import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Level } from 'level';
import { systemClock as clock } from '../../../common/async/clock.ts';
import { systemRandom as random } from '../../../common/base/random.ts';
import { silentLogger as logger } from '../../../common/log/logger.ts';
import {
  decodeChecked,
  encodeChecked,
  encodeRecord,
} from '../../../common/system/storage/checksum.ts';
import { KeyFile } from '../../../manager/access/ca/keys/key-file.ts';
import { parseUnlockKey } from '../../../manager/access/ca/keys/unlock-key.ts';
import { Vault } from '../../../manager/consensus/log/vault.ts';
import { forwardingFile } from '../../../netdriver/bridge/ip-forwarding.ts';
import { networksFile } from '../../../netdriver/bridge/local-networks.ts';
import { AttachmentsFile } from '../../../netdriver/overlay/attachments-file.ts';
import { espFile } from '../../../netdriver/overlay/esp.ts';
import { StoredTable } from '../../../netdriver/proxy/stored-table.ts';
import { pathRoutesFile } from '../../../netdriver/underlay/path-routes.ts';
import { readNodeRecord } from '../../../swarmd/membership/node-files.ts';
import { LevelTaskDb } from '../../../worker/agent/tasks/task-db.ts';
import { EngineDatabase } from '../../../worker/engine/record/database.ts';
import { CONTAINER_FORMAT } from '../../../worker/engine/record/formats.ts';
import { tempDir } from '../../support/cleanup.ts';
import { read as readLog } from '../../unit/manager/consensus/log-fixture.ts';
import { startable } from '../../unit/swarmd/swarm-node.ts';
import { containerRecord } from '../../unit/worker/engine/container-record.ts';
import { FIXTURES, Fixture } from './fixture.ts';

const FIRST = new Fixture(['582bb62b']);
const NEWER = { code: 'SWM_NEWER_FORMAT', message: /format 99/, hint: /Install that release/ };

async function stateOf(t: TestContext, fixture = FIRST): Promise<string> {
  const dir = await tempDir(t);
  fixture.unpack('manager', dir, ['./network', './swarm', './engine.db', './engine.db.mark']);
  return dir;
}

async function containersIn(dir: string) {
  const database = new EngineDatabase({ path: join(dir, 'engine.db') });
  await database.open();
  return database.containers().finally(() => database.close());
}

async function keysIn(dir: string) {
  const unlockKey = parseUnlockKey(FIRST.report().unlockKey);
  const keys = await KeyFile.read(
    { random },
    { path: join(dir, 'swarm/raft/keys.json'), unlockKey },
  );
  assert.ok(keys);
  return keys;
}

const attachmentsIn = (dir: string) =>
  new AttachmentsFile({ logger }, { stateDir: join(dir, 'network') }).load();

async function put(path: string, key: string, value: Buffer): Promise<void> {
  const level = new Level<string, Buffer>(path, { valueEncoding: 'buffer' });
  await level.put(key, value);
  await level.close();
}

for (const fixture of FIXTURES) {
  test(`${fixture.name}: every node attachment loads, with a grant field`, async (t) => {
    const { attachments } = await attachmentsIn(await stateOf(t, fixture));
    const found = attachments.map(({ grant, network }) => `${network.name} ${typeof grant}`);
    assert.deepEqual(found.sort(), ['app string', 'ingress string']);
  });

  test(`${fixture.name}: a container's attachment has its network and address`, async (t) => {
    const containers = await containersIn(await stateOf(t, fixture));
    const [attachment] = containers.find(({ name }) => name === 'client')?.attachments ?? [];
    const { NetworkSettings } = fixture.report().responses['/containers/client/json'] as {
      NetworkSettings: { Networks: { app: { IPAddress: string } } };
    };
    assert.equal(attachment?.network, 'app');
    assert.equal(attachment?.address, NetworkSettings.Networks.app.IPAddress);
  });
}

for (const fixture of FIXTURES.filter((each) => each.report().level4)) {
  test(`${fixture.name}: the route table loads, with its settings and targets`, async (t) => {
    const dir = await tempDir(t);
    fixture.unpack('worker-1', dir, ['./network']);
    const table = await new StoredTable({ clock, logger }, join(dir, 'network')).load();
    assert.equal(table?.settings.listeners?.httpPort, 8780);
    assert.equal(table.hosts.get('kept.test')?.routes[0]?.route?.port, 80);
  });
}

test('settings that the first release ignored do not keep its containers from starting', () => {
  const source = { name: 'record', damaged: (what: string) => assert.fail(what) };
  const migrated = (hostConfig: object) =>
    CONTAINER_FORMAT.load(() => containerRecord({ hostConfig }), source).hostConfig;
  const ignored = {
    Links: ['db:db'],
    StorageOpt: { size: '1G' },
    Isolation: 'process',
    CpuRealtimeRuntime: 1000,
    DeviceRequests: [{ Count: -1 }],
  };
  assert.deepEqual(migrated({ ...ignored, Memory: 1 }), { Memory: 1 });
  const applied = { Links: [`${'a'.repeat(64)}:db`], UsernsMode: 'host', Isolation: 'default' };
  assert.deepEqual(migrated(applied), applied);
  assert.deepEqual(migrated({ Runtime: 'runsc' }), { Runtime: 'runsc' });
});

test('a tmpfs mount that the first release stored with a null source loads', () => {
  const source = { name: 'record', damaged: (what: string) => assert.fail(what) };
  // As stored for Mount('/scratch', None, type='tmpfs') of the Docker SDK for Python.
  const mount = {
    type: 'tmpfs',
    name: '',
    source: null,
    destination: '/scratch',
    driver: '',
    mode: '',
    readWrite: true,
    propagation: '',
    nonRecursive: false,
    tmpfsOptions: 'mode=1777',
    anonymous: false,
  };
  const { mounts } = CONTAINER_FORMAT.load(
    () => ({ ...containerRecord(), mounts: [mount] }),
    source,
  );
  assert.deepEqual(mounts, [{ ...mount, source: '' }]);
});

const JSON_FILES: Record<string, (dir: string) => Promise<unknown>> = {
  'network/local-networks.json': (dir) => networksFile(join(dir, 'network')).load(),
  'network/node-attachments.json': attachmentsIn,
  'network/esp.json': (dir) => espFile(join(dir, 'network')).loadUnlessDamaged(logger),
  'network/path-routes.json': (dir) =>
    pathRoutesFile(join(dir, 'network')).loadUnlessDamaged(logger),
  'network/forwarding.json': (dir) =>
    forwardingFile(join(dir, 'network')).loadUnlessDamaged(logger),
  'swarm/node.json': readNodeRecord,
  'swarm/raft/keys.json': keysIn,
};

for (const [name, load] of Object.entries(JSON_FILES)) {
  test(`${name} of a later release is refused`, async (t) => {
    const dir = await stateOf(t);
    await writeFile(join(dir, name), encodeChecked({ version: 99, format: 99 }));
    await assert.rejects(load(dir), NEWER);
  });
}

test('a file with a right checksum and a missing field is damaged', async (t) => {
  const dir = await stateOf(t);
  const path = join(dir, 'swarm/node.json');
  const record = decodeChecked(await readFile(path, 'utf8'));
  await writeFile(path, encodeChecked({ ...record, managers: undefined }));
  await assert.rejects(readNodeRecord(dir), {
    code: 'SWM_DAMAGED',
    message: /managers is missing/,
  });
});

test('databases of a later release are refused, and not put aside', async (t) => {
  const dir = await stateOf(t);
  const tasks = join(dir, 'swarm/tasks');
  for (const path of [join(dir, 'engine.db'), tasks]) {
    await put(path, '#format', encodeRecord('#format', Buffer.from('99')));
  }
  // Twice: the first attempt must not have lowered the version.
  for (let attempt = 0; attempt < 2; attempt++) {
    await assert.rejects(containersIn(dir), NEWER);
    await assert.rejects(LevelTaskDb.open(tasks, { logger }), NEWER);
  }
  assert.equal(existsSync(`${tasks}.damaged`), false);
});

test('a container record of a later release is refused', async (t) => {
  const dir = await stateOf(t);
  const database = new EngineDatabase({ path: join(dir, 'engine.db') });
  await database.open();
  await database.putContainer(Object.assign(containerRecord(), { version: 99 }), { sync: true });
  await database.close();
  await assert.rejects(containersIn(dir), NEWER);
});

test('a Raft log of a later release is refused', async (t) => {
  const dir = await stateOf(t);
  const [log, keys] = [join(dir, 'swarm/raft/log'), await keysIn(dir)];
  assert.ok((await readLog(log, keys))?.snapshot, 'the fixture has a snapshot');
  await put(log, 'meta', new Vault({ keys, random }).seal('meta', Buffer.from('{"format":99}')));
  await assert.rejects(readLog(log, keys), NEWER);
});

test('a node reports swarm state of a later release, and keeps it', async (t) => {
  const dir = await stateOf(t);
  const [path, text] = [join(dir, 'swarm/node.json'), encodeChecked({ version: 99 })];
  await writeFile(path, text);
  const node = startable(t, dir);
  await node.start();
  assert.equal(node.state().localNodeState, 'error');
  assert.match(node.state().error, /a newer release .*node\.json.*Install that release/s);
  await assert.rejects(node.leave(false), NEWER);
  assert.equal(await readFile(path, 'utf8'), text);
});
