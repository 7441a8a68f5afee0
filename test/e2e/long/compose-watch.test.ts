// @covers worker/engine/exec
// @needs docker docker-compose

import assert from 'node:assert/strict';
import { renameSync } from 'node:fs';
import { test } from 'node:test';
import { ProjectDirectory } from '../../support/project-directory.ts';
import { PINNED, programPath } from '../../support/tools.ts';
import { Conversation } from '../conversation.ts';
import { converges, image, Lab, noLab } from '../lab.ts';

const service = (action: string, path: string, more = {}) => ({
  image: image('busybox'),
  container_name: path,
  init: true,
  command: ['sh', '-c', 'ls /src >/seen; exec sleep 1d'],
  develop: { watch: [{ action, path, target: '/src', ...more }] },
});
const services = {
  restarted: service('sync+restart', 'restarted'),
  executed: service('sync+exec', 'executed', { exec: { command: ['sh', '-c', 'ls /src >/seen'] } }),
};

test('docker compose watch restarts and executes after a sync', { skip: noLab }, async (t) => {
  const files = new ProjectDirectory();
  t.after(() => files.remove());
  const lab = await Lab.up({ workers: 0, swarm: false });
  t.after(() => lab.down());
  files.write('compose.yaml', JSON.stringify({ name: 'watched', services }));
  for (const name of Object.keys(services)) files.write(`${name}/unsynced`, '');
  const watch = new Conversation(
    programPath('docker-compose', PINNED),
    ['-f', `${files.path}/compose.yaml`, 'watch'],
    { ...process.env, DOCKER_HOST: lab.socket(lab.manager), XDG_RUNTIME_DIR: files.path },
  );
  t.after(() => watch.signal('SIGKILL'));
  await converges(() => watch.says(/Watch enabled/));
  for (const name of Object.keys(services)) {
    const sees = (expected: string) =>
      converges(async () =>
        assert.equal(
          await lab.swarmctl(lab.manager, 'exec', name, 'cat', '/seen'),
          expected,
          watch.output,
        ),
      );
    files.write(`${name}/first`, '');
    await sees('first');
    // Compose deletes the old name with an exec.
    renameSync(`${files.path}/${name}/first`, `${files.path}/${name}/second`);
    await sees('second');
  }
});
