// @covers swarmctl/stack swarmctl/compose manager/stacks/plan manager/stacks/rollout

import assert from 'node:assert/strict';
import { after, before, type TestContext, test } from 'node:test';
import { ProjectDirectory } from '../../support/project-directory.ts';
import { Lab, lines, noLab, shell } from '../lab.ts';
import { commandsOf } from '../manual-commands.ts';
import { Traffic } from '../traffic.ts';

/** The demo of the guides, in a lab without a registry. */
const skip = noLab;
const PORT = 8000;
const APP = 'web/www/cgi-bin/index.cgi';
const project = new ProjectDirectory();
let lab: Lab;

const swarmctl = (...args: string[]) => lab.swarmctl(lab.manager, ...args);
const page = () => lab.http('worker-1', PORT);
const runningTasks = (service: string) =>
  swarmctl('service', 'ps', '-q', '-f', 'desired-state=running', `notes_${service}`);

async function deploy(t: TestContext, expected: number, ...flags: string[]): Promise<string> {
  const args = ['stack', 'deploy', '-f', project.file, ...flags];
  const { code, stdout, stderr } = await lab.trySwarmctl(lab.manager, ...args);
  t.diagnostic(`${stdout}\n${stderr}`);
  assert.equal(code, expected, stderr);
  return `${stdout}\n${stderr}`;
}

async function post(token: string, text: string): Promise<string> {
  const url = `http://${lab.address(lab.manager)}:${PORT}/`;
  return (await lab.client('curl', '-sS', '-H', `X-Token: ${token}`, '-d', text, url)).stdout;
}

async function underLoad(t: TestContext, action: () => Promise<unknown>): Promise<void> {
  const clients = lab.hosts.map((host) => new Traffic(lab, { hosts: [host], port: PORT }));
  const stop = () => Promise.all(clients.map((client) => client.stop()));
  await action().finally(stop);
  const results = await stop();
  assert.deepEqual(
    results.flatMap(({ failed }) => failed),
    [],
  );
  t.diagnostic(`${results.reduce((sum, { sent }) => sum + sent, 0)} requests, none failed`);
}

before(async () => {
  if (skip) return;
  lab = await Lab.up({ workers: 2, registry: false });
  project.copyFrom('docs/demo');
});
after(async () => {
  project.remove();
  await lab?.down();
});

test("the guide's commands build, migrate and serve", { skip }, async (t) => {
  let output = '';
  for (const command of commandsOf('docs/guides/lab.md', 'docs/demo')) {
    const { code, stdout, stderr } = await shell(command);
    t.diagnostic(`${command}\n${stdout}\n${stderr}`);
    assert.equal(code, 0, stderr);
    output = stdout;
  }
  assert.equal(output, 'Notes, version 1\nnone yet');
  assert.equal(await post('demo-token', "it's kept"), "Notes, version 1\n- it's kept");
  const nodes = await swarmctl('service', 'ps', '--format', '{{.Node}}', 'notes_web');
  assert.equal(new Set(lines(nodes)).size, 2, 'the image reached a second node');
});

test('a copy of the project changes nothing', { skip }, async (t) => {
  const output = await deploy(t, 0);
  assert.match(output, /has no changes/);
  assert.doesNotMatch(output, /Building/);
});

test('new code and a new secret roll out under load', { skip }, async (t) => {
  const database = await runningTasks('db');
  project.replace(APP, 'version 1', 'version 2');
  project.write('api-token.txt', 'second-token\n');
  assert.doesNotMatch(await deploy(t, 0, '--dry-run'), /second-token|change-me/);
  await underLoad(t, () => deploy(t, 0));
  assert.equal(await post('demo-token', 'refused'), 'wrong token');
  assert.equal(await post('second-token', 'new'), "Notes, version 2\n- it's kept\n- new");
  assert.equal(await runningTasks('db'), database);
});

test('a broken version exits with 1 and the cause, while the old one serves', {
  skip,
}, async (t) => {
  project.replace('web/bin/serve', 'busybox httpd', 'busybox htpd');
  await underLoad(t, async () => {
    assert.match(
      await deploy(t, 1),
      /\| htpd: applet not found.*previous version of web still serves/s,
    );
  });
  assert.match(await page(), /version 2/);
});

test('rollback restores the last healthy revision', { skip }, async (t) => {
  await underLoad(t, async () => t.diagnostic(await swarmctl('stack', 'rollback', 'notes')));
  assert.match(await page(), /version 2/);
});

test('a failed migration is rolled back before any task is replaced', { skip }, async (t) => {
  const tasks = await runningTasks('web');
  project.replace('web/bin/serve', 'busybox htpd', 'busybox httpd');
  project.replace('web/schema.sql', 'CREATE', 'CRATE');
  const output = await deploy(t, 1, '--rollback-on-failure');
  assert.match(output, /syntax error at or near "CRATE".*failed, and was rolled back/s);
  assert.equal(await runningTasks('web'), tasks);
  project.replace('web/schema.sql', 'CRATE', 'CREATE');
});

test("the first revision's image and secret survive pruning", { skip }, async (t) => {
  await swarmctl('--cluster', 'container', 'prune', '-f');
  await swarmctl('--cluster', 'image', 'prune', '-af');
  for (const host of lab.hosts) await lab.swarmctl(host, 'image', 'prune', '-af');
  t.diagnostic(await swarmctl('stack', 'history', 'notes'));
  await swarmctl('stack', 'rollback', 'notes', '1');
  assert.match(await post('demo-token', 'back'), /version 1.*- back/s);
});

test('a deploy right after rm works, and finds its data', { skip }, async (t) => {
  await swarmctl('stack', 'rm', 'notes');
  await deploy(t, 0);
  assert.equal(await page(), "Notes, version 2\n- it's kept\n- new\n- back");
});
