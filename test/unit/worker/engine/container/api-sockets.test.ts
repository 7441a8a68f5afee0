import assert from 'node:assert/strict';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { silentLogger } from '../../../../../common/log/logger.ts';
import {
  ApiSockets,
  linkApiSocket,
} from '../../../../../worker/engine/container/spec/api-sockets.ts';
import type { ContainerRecord } from '../../../../../worker/engine/record/record.ts';
import { skipReason as skip } from '../harness.ts';

const TARGET = '/run/swarm-api/docker.sock';

function temporary(t: TestContext): string {
  const dir = fs.mkdtempSync(join(tmpdir(), 'api-sockets-'));
  t.after(() => fs.rmSync(dir, { recursive: true }));
  return dir;
}

test('a restarted daemon listens in the same directory, and removes those of ended tasks', async (t) => {
  const dir = temporary(t);
  const start = () => {
    const sockets = new ApiSockets({ logger: silentLogger }, { dir });
    sockets.accept = (taskId, connection) => connection.end(taskId);
    t.after(() => sockets.stop());
    return sockets;
  };
  const before = start();
  const record = (id: string, injected = [before.mountOf(id)]) =>
    ({ id, taskId: `task-${id}`, injected }) as unknown as ContainerRecord;
  for (const one of [record('a'), record('b'), record('plain', [])]) await before.open(one);
  assert.deepEqual(fs.readdirSync(dir), ['a', 'b']);
  const { ino } = fs.statSync(join(dir, 'a'));
  before.stop();

  const after = start();
  await after.resume([record('a')]);
  assert.deepEqual(fs.readdirSync(dir), ['a']);
  assert.equal(fs.statSync(join(dir, 'a')).ino, ino);
  const path = join(dir, 'a', 'docker.sock');
  assert.equal(await text(connect(path)), 'task-a');

  after.accept = () => after.close('a');
  await once(connect(path).resume(), 'close');
  assert.deepEqual(fs.readdirSync(dir), []);
});

test('the link is made inside the image, whatever /var/run is', { skip }, (t) => {
  const dir = temporary(t);
  const linked = (name: string, prepare: (root: string) => void) => {
    const source = join(dir, name);
    fs.mkdirSync(join(source, 'var'), { recursive: true });
    prepare(source);
    linkApiSocket([{ type: 'bind', source, target: '', options: ['rbind'] }], join(dir, 'mount'));
    return (path: string) => fs.readlinkSync(join(source, path, 'docker.sock'));
  };
  assert.equal(linked('missing', (root) => fs.rmdirSync(`${root}/var`))('var/run'), TARGET);
  const relative = linked('relative', (root) => fs.symlinkSync('../run', `${root}/var/run`));
  assert.equal(relative('run'), TARGET);
  const occupied = linked('occupied', (root) => {
    fs.mkdirSync(`${root}/var/run`);
    fs.writeFileSync(`${root}/var/run/docker.sock`, '');
  });
  assert.equal(occupied('var/run'), TARGET);

  const canary = join(dir, 'canary');
  fs.mkdirSync(canary);
  const absolute = linked('absolute', (root) => fs.symlinkSync(canary, `${root}/var/run`));
  assert.equal(absolute(canary), TARGET);
  assert.deepEqual(fs.readdirSync(canary), []);

  assert.throws(
    () => linked('file', (root) => fs.writeFileSync(`${root}/var/run`, '')),
    /cannot create \/var\/run\/docker.sock.*ENOTDIR/,
  );
});
