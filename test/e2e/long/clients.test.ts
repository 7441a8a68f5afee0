// @covers swarmd/api/routes swarmd/api/convert
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { Lab, lines, noLab } from '../lab.ts';

/** Clients of Docker's API that know nothing of us: what their users wrote for Docker works here. */
const FILES = fileURLToPath(new URL('../clients', import.meta.url));
/** That of Debian's packages, whatever else is on the PATH. */
const PYTHON = '/usr/bin/python3';
const skip = noLab;
let lab: Lab;

before(async () => {
  if (skip) return;
  lab = await Lab.up({ workers: 0 });
});
after(async () => {
  await lab?.down();
});

const run = (...command: string[]) => lab.exec(lab.manager, ...command);

test('docker-py does what its guide shows', { skip }, async () => {
  const done = lines(await run(PYTHON, `${FILES}/basics.py`));
  assert.deepEqual(done, ['run', 'container', 'files', 'removed', 'service']);
});

test('Ansible changes nothing when it comes again', { skip }, async () => {
  const python = ['-e', `ansible_python_interpreter=${PYTHON}`];
  const play = () =>
    run('ansible-playbook', '-D', '-i', 'localhost,', ...python, `${FILES}/playbook.yml`);
  assert.match(await play(), /changed=[1-9]\d* .*failed=0/);
  assert.match(await play(), /changed=0 .*failed=0/);
});

test('Compose makes a project, changes it and leaves nothing', { skip }, async () => {
  const compose = (version: number, ...args: string[]) =>
    run('env', `VERSION=${version}`, 'docker-compose', '-f', `${FILES}/compose.yml`, ...args);
  const ask = (service: string, url: string) =>
    compose(1, 'exec', '-T', service, 'wget', '-qO-', url);
  const webs = async () => lines(await compose(1, 'ps', '-q', 'web'));

  await compose(1, 'up', '-d', '--scale', 'web=2');
  const first = await webs();
  assert.equal(first.length, 2);
  // By alias, by link, and from a container that shares the network of another.
  assert.match(await ask('client', 'http://www/'), /Welcome/);
  assert.match(await ask('client', 'http://server/'), /Welcome/);
  assert.match(await ask('side', 'http://web/'), /Welcome/);

  await compose(1, 'up', '-d', '--scale', 'web=2');
  assert.deepEqual(await webs(), first);
  await compose(2, 'up', '-d', '--scale', 'web=2');
  assert.equal((await webs()).filter((id) => first.includes(id)).length, 0);

  await compose(2, 'down', '-v', '-t', '1');
  assert.deepEqual(await ofCompose('containers/json?all=1&'), []);
  assert.deepEqual(await ofCompose('networks?'), []);
  assert.deepEqual(await ofCompose('volumes?'), { Volumes: [], Warnings: null });
});

async function ofCompose(path: string): Promise<unknown> {
  const filters = encodeURIComponent('{"label":["com.docker.compose.project"]}');
  const socket = ['--unix-socket', '/run/swarm/swarmd.sock'];
  return JSON.parse(await run('curl', '-sSf', ...socket, `http://d/${path}filters=${filters}`));
}
