// @covers worker/agent/tasks worker/agent/container

import assert from 'node:assert/strict';
import { chmodSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { converges, image, Lab, lines, mustSucceed, noLab } from '../lab.ts';
import { Project, QUICK_RESTART, sh } from './sidecar-project.ts';

const skip = noLab;
let lab: Lab;
const project = new Project(() => lab, 'shop');
const swarmctl = (...args: string[]) => lab.swarmctl(lab.manager, ...args);

before(async () => {
  if (!skip) lab = await Lab.up({ workers: 0 });
});
after(async () => {
  project.files.remove();
  await lab?.down();
});

const events = () => lines(project.files.read('shared/events'));
const awaitEvents = (...wanted: string[]) =>
  converges(async () => assert.deepEqual(events(), wanted));
const note = (text: string) => `echo ${text} >>/shared/events`;
const gate = (name: string) => `until [ -e /shared/${name} ]; do sleep 0.1; done`;

function web(hooks: object) {
  project.files.write('shared/events', '');
  chmodSync(`${project.files.path}/shared/events`, 0o666);
  const command = sh(`trap "${note('signal')}; exit" TERM; httpd -f -p 80 -h /www & wait`);
  const volumes = [`${project.files.path}/shared:/shared`];
  return {
    services: {
      web: {
        image: image('nginx'),
        command,
        volumes,
        ports: ['8080:80'],
        deploy: QUICK_RESTART,
        ...hooks,
      },
    },
  };
}

test('post-start hooks run in order before any traffic, also across a daemon restart', {
  skip,
}, async () => {
  const post_start = [
    {
      command: sh(note('$$(id -u):$$PWD:$$WORD')),
      user: '1234',
      working_dir: '/www',
      environment: { WORD: 'hi' },
    },
    { command: 'ip route add 198.51.100.0/24 dev lo', privileged: true },
    { command: sh(`${note('waiting')}; ${gate('start')}; ${note('done')}`) },
  ];
  const pre_stop = [
    { command: sh(note('first')) },
    {
      command: sh(`${note('stopping')}; ${gate('stop')}; wget -qO- 127.0.0.1 && ${note('alive')}`),
    },
  ];
  await project.deploy(web({ post_start, pre_stop, stop_grace_period: '5m' }), '--detach');
  await awaitEvents('1234:/www:hi', 'waiting');
  await assert.rejects(lab.http('manager', 8080));
  await lab.verb('kill', 'manager');
  await lab.verb('restart', 'manager');
  await awaitEvents('1234:/www:hi', 'waiting', 'waiting');
  await assert.rejects(lab.http('manager', 8080));
  project.files.write('shared/start', '');
  await converges(() => lab.http('manager', 8080));
  assert.deepEqual(events().slice(3), ['done']);
});

test('pre-stop hooks run after draining and before the signal, also across a daemon restart', {
  skip,
}, async () => {
  project.files.write('shared/events', '');
  await swarmctl('service', 'scale', '--detach', 'shop_web=0');
  await awaitEvents('first', 'stopping');
  await assert.rejects(lab.http('manager', 8080));
  await lab.verb('restart', 'manager');
  await awaitEvents('first', 'stopping', 'stopping');
  await assert.rejects(lab.http('manager', 8080));
  project.files.write('shared/stop', '');
  await awaitEvents('first', 'stopping', 'stopping', 'alive', 'signal');
  await swarmctl('stack', 'rm', 'shop');
});

test('a pre-stop hook that hangs blocks neither an update nor a removal', { skip }, async () => {
  await project.deploy(
    web({
      pre_stop: [{ command: sh(`${note('hook')}; echo stuck; sleep 1d`) }],
      stop_grace_period: '4s',
    }),
  );
  await swarmctl('service', 'update', '--force', '--update-monitor', '1s', 'shop_web');
  assert.match(
    await project.stack('ps', '--no-trunc'),
    /pre-stop hook 1 timed out after 4s: stuck/,
  );
  await swarmctl('stack', 'rm', 'shop');
  await awaitEvents('hook', 'signal', 'hook', 'signal');
});

test('a failed post-start hook fails the deploy with its output', { skip }, async () => {
  const { code, stderr } = await project.tryDeploy(
    web({ post_start: [{ command: sh('echo no-schema >&2; exit 3') }] }),
  );
  assert.equal(code, 1);
  assert.match(stderr, /failed a post-start hook.*hook 1 exited with 3: no-schema/s);
  await swarmctl('stack', 'rm', 'shop');
});

test('the docker CLI sets a hook and its timeout with labels', { skip }, async () => {
  const labels = ['post-start=sleep 1d', 'post-start-timeout=1s'].map(
    (one) => `--container-label=swarm.container.${one}`,
  );
  const args = [
    'service',
    'create',
    '-d',
    '--name=slow',
    '--restart-condition=none',
    ...labels,
    image('nginx'),
  ];
  mustSucceed(await lab.docker('manager', args), args);
  await converges(async () =>
    assert.match(
      await swarmctl('service', 'ps', '--no-trunc', 'slow'),
      /hook 1 timed out after 1s/,
    ),
  );
  assert.equal(await swarmctl('ps', '-q', '--filter', 'name=slow'), '');
});
