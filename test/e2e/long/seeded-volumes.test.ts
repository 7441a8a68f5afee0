// @covers worker/engine/volume manager/stacks/data swarmctl/stack/convert

import assert from 'node:assert/strict';
import { chownSync, rmSync } from 'node:fs';
import { after, before, describe, test } from 'node:test';
import { parse } from 'yaml';
import { checkoutOf, noHistory } from '../../compat/checkout.ts';
import { ProjectDirectory } from '../../support/project-directory.ts';
import { converges, image, Lab, lines, noLab } from '../lab.ts';
import { installOn, inTasks, runningContainers, waitUntilReady } from '../upgrade-steps.ts';

/** Writable relative bind mounts. Each test continues from the one before. */
const WITHOUT_SEEDS = '691a74de';
let lab: Lab;
let project: ProjectDirectory;

const service = (volumes: string[], more: object = {}) => ({
  image: image('busybox'),
  command: 'sleep 3600',
  stop_signal: 'SIGKILL',
  volumes,
  deploy: { update_config: { monitor: '1s' } },
  ...more,
});

/** The output, with warnings. */
const swarmctl = (line: string) => lab.exec(lab.manager, 'sh', '-c', `swarmctl ${line} 2>&1`);
const deploy = (flags = '') =>
  swarmctl(`stack deploy -f ${project.file} --resolve-image never ${flags} app`);

async function run(key: string, script: string): Promise<string> {
  return (await inTasks(lab, `app_${key}`, script))
    .map((line) => line.replace(/^\S+ /, ''))
    .join(' ');
}

async function tearDown(): Promise<void> {
  await lab?.down();
  project?.remove();
}

describe('seeded volumes', { skip: noLab }, () => {
  const compose = (writer: string) =>
    project.compose({
      services: {
        [writer]: service(
          ['./data:/data', './empty:/empty', './own:/own', './acme.json:/acme.json'],
          {
            user: 'nobody',
            configs: [{ source: 'real', target: '/data/real' }],
            pre_start: [{ command: 'cp /data/code /data/migrated' }],
          },
        ),
        reader: service(['./data/uploads:/uploads:ro']),
      },
      configs: { real: { content: 'config\n' } },
    });

  before(async () => {
    project = new ProjectDirectory();
    for (const name of ['code', 'state', 'old']) project.write(`data/${name}`, 'one\n');
    for (const name of ['data/uploads/.gitkeep', 'acme.json']) project.write(name, '');
    project.write('own/.gitkeep', '');
    chownSync(`${project.path}/own`, 65534, 65534);
    compose('web');
    lab = await Lab.up({ workers: 1 });
    await deploy();
  });
  after(tearDown);

  test("a non-root container's writes reach a reader, and survive a forced update", async () => {
    assert.equal(
      await run('web', 'ls -A /data; ls -A /data/uploads'),
      'code migrated old real state uploads',
    );
    await run('web', 'echo own | tee /data/state /data/uploads/new /acme.json');
    assert.equal(await run('web', 'touch /own/new; ls -A /own'), 'new');
    assert.equal(await run('reader', 'cat /uploads/new'), 'own');
    assert.match(await deploy('--dry-run'), /has no changes/);
    await swarmctl('service update --force app_web');
    assert.equal(
      await run('web', 'cd /data; cat state uploads/new /acme.json real'),
      'own own own config',
    );
  });

  test("a deploy applies the project's changes, and a rollback reverts them", async () => {
    project.write('data/code', 'two\n');
    project.write('empty/README', 'readme\n');
    rmSync(`${project.path}/data/old`);
    assert.doesNotMatch(await deploy(), /update service app_reader/);
    assert.equal(
      await run('web', 'cd /data; test ! -e old; cat code migrated state /empty/README'),
      'two two own readme',
    );
    await swarmctl('stack rollback app');
    assert.equal(await run('web', 'cd /data; cat code old state'), 'one one own');
  });

  test('the manifest survives a move, a restore and a rename', async () => {
    const [home] = lines(await swarmctl('service ps --format {{.Node}} app_reader'));
    const target = lab.hosts.find((host) => host !== home);
    const [volume] = /app_data-\w+/.exec(await swarmctl('volume ls --cluster')) ?? [];
    await swarmctl(`volume move ${volume} --to ${target}`);
    await swarmctl(`volume export ${target}/${volume} --stop -o ${project.path}/data.tar`);
    await swarmctl(`volume import ${target}/${volume} --force --stop -i ${project.path}/data.tar`);
    compose('api');
    assert.doesNotMatch(await deploy('--prune'), /seed conflict/);
    assert.deepEqual(await inTasks(lab, 'app_api', 'cat /data/code /data/state'), [
      `${target}: two`,
      `${target}: own`,
    ]);
  });

  test('a conflict keeps both versions, and is reported', async () => {
    project.write('data/state', 'two\n');
    assert.match(await deploy(), /WARNING: seed conflict: .* \.\/data\/state/);
    assert.equal(await run('api', 'cat /data/state /data/.state.swarm-new'), 'own two');
    assert.match(await swarmctl('why app_api || true'), /seed conflict/);
  });

  test("the commands of a refusal bring a large bind's data in", async () => {
    const [directory, file] = ["it's a \\new; `dir`", '-large file'];
    for (const name of [`${directory}/data`, file]) {
      project.write(name, 'x'.repeat(3_000_000));
      chownSync(`${project.path}/${name}`, 70, 71);
    }
    project.compose({ services: { large: service([`./${directory}:/dir`, `./${file}:/file`]) } });
    const refusal = (
      await lab.trySwarmctl(lab.manager, 'stack', 'deploy', '-f', project.file, 'app')
    ).stderr;
    const printed = (pattern: RegExp) =>
      Array.from(refusal.matchAll(pattern), ([, text = '']) => text);
    for (const command of printed(/sudo (tar .*)/g))
      await lab.exec(lab.manager, 'sh', '-c', command.replace('NODE', 'worker-1'));
    project.compose({
      services: {
        large: service(printed(/this mount with: (.*)/g).map((text) => JSON.parse(text))),
      },
      volumes: parse(printed(/top-level volumes: (.*)/g).join('\n')),
    });
    await deploy('--prune');
    assert.equal(
      await run('large', 'stat -c %u:%g:%s /dir/data /file'),
      '70:71:3000000 70:71:3000000',
    );
  });

  test('a terminal can decline an edit that replaces that data', async () => {
    project.compose({ services: { large: service(['./new:/dir']) } });
    const command = `swarmctl stack deploy -f ${project.file} --resolve-image never app`;
    const output = await lab.exec(
      lab.manager,
      'sh',
      '-c',
      `echo n | script -qc '${command}' /dev/null`,
    );
    assert.match(
      output,
      /\/dir gets the new, empty volume.*\/file is no longer mounted.*Nothing was changed/s,
    );
    assert.equal(await run('large', 'ls /dir'), 'data');
    assert.match(
      await swarmctl('service update -d --mount-rm /dir app_large'),
      /\/dir is no longer mounted/,
    );
  });
});

describe('a stack of 0.2.0', { skip: noLab ?? noHistory(WITHOUT_SEEDS) }, () => {
  before(async () => {
    project = new ProjectDirectory();
    for (const name of ['data/code', 'conf/a']) project.write(name, 'one\n');
    project.compose({ services: { web: service(['./data:/data', './conf:/conf:ro']) } });
    const initFlags = ['--dispatcher-heartbeat', '20s'];
    lab = await Lab.up({ workers: 1, checkout: checkoutOf(WITHOUT_SEEDS), initFlags });
    await deploy();
  });
  after(tearDown);

  test('gets copies while a node is older', async () => {
    await installOn(lab, lab.manager);
    await waitUntilReady(lab);
    project.write('data/code', 'two\n');
    assert.match(await deploy(), /until all nodes are upgraded/);
    assert.equal(await run('web', 'cat /data/code'), 'two');
  });

  test('restarts nothing after the upgrade, and gets a volume with its next change', async () => {
    const containers = await runningContainers(lab);
    await installOn(lab, 'worker-1');
    await converges(async () => assert.match(await deploy(), /until a deploy replaces the tasks/));
    assert.deepEqual(await runningContainers(lab), containers);
    project.write('data/code', 'three\n');
    await deploy();
    await run('web', 'echo own >/data/new');
    await swarmctl('service update --force app_web');
    assert.equal(await run('web', 'cat /data/code /data/new'), 'three own');
  });
});
