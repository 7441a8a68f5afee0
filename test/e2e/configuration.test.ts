import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { converges, Lab, noLab } from './lab.ts';

/** A daemon that reads its configuration again. */
const skip = noLab;
const FILE = '/run/swarmd.yaml';
let lab: Lab;

before(async () => {
  if (skip) return;
  lab = await Lab.up({ workers: 0 });
  await write('label: {rack: a1}');
  process.env['SWARMD_FLAGS'] = `--config ${FILE}`;
  await lab.verb('restart', lab.manager);
});
after(async () => {
  delete process.env['SWARMD_FLAGS'];
  await lab?.down();
});

const write = (text: string) => lab.exec(lab.manager, 'sh', '-c', `printf '${text}\\n' >${FILE}`);

async function reload(): Promise<void> {
  await lab.exec(lab.manager, 'sh', '-c', 'kill -HUP "$(cat /run/swarm/swarmd.pid)"');
}

/** As the managers know the node. */
async function hasLabels(expected: object): Promise<void> {
  const args = ['node', 'inspect', 'self', '--format', '{{json .Description.Engine.Labels}}'];
  await converges(async () =>
    assert.deepEqual(JSON.parse(await lab.swarmctl(lab.manager, ...args)), expected),
  );
}

async function logs(message: RegExp): Promise<void> {
  await converges(async () => assert.match(await lab.verb('logs', lab.manager), message));
}

test('labels of the file are known to the managers, also those of a reload', { skip }, async () => {
  await hasLabels({ rack: 'a1' });
  await write('label: {rack: a2}\\ngossip-port: 7947');
  await reload();
  await hasLabels({ rack: 'a2' });
  await logs(/<4>gossip-port: requires a restart/);
});

test('a file with a mistake changes nothing, and the log says where it is', { skip }, async () => {
  await write('label: {rack: a3}\\nlog-levl: info');
  await reload();
  await logs(/swarmd\.yaml:2:1: unknown option/);
  await hasLabels({ rack: 'a2' });
});
