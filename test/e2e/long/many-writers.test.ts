// @covers manager/data/policies manager/data/holds manager/workloads/scheduler worker/engine/volume

import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { ProjectDirectory } from '../../support/project-directory.ts';
import { quotedCommands } from '../../unit/docs/shell-commands.ts';
import type { Conversation } from '../conversation.ts';
import { converges, image, Lab, lines, noLab } from '../lab.ts';
import type { Uploads } from '../load/uploader-main.ts';
import { NODE_MOUNTS } from '../node-mounts.ts';

/** A routed service takes uploads throughout. Each test continues from the one before. */
const SERVER = `
  require('http').createServer(async (request, response) => {
    const body = await require('stream/consumers').text(request);
    if (request.method === 'POST') require('fs').writeFileSync('/up/files' + request.url, body);
    response.end(process.env.VERSION);
  }).listen(8000);
  require('fs').mkdirSync('/up/files', { recursive: true });
  process.on('SIGTERM', () => process.exit());`;
const BINDS = NODE_MOUNTS.map((flag) => flag.replace(/.*src=(.*),dst=(.*),readonly/, '$1:$2:ro'));
const MANY = { 'x-writers': 'many' };

let lab: Lab;
let project: ProjectDirectory;
let uploader: Conversation;
const acknowledged: string[] = [];

const swarmctl = (line: string) => lab.exec(lab.manager, 'sh', '-c', `swarmctl ${line} 2>&1`);
const filesOn = (host: string) => lab.stateFile(host, 'volumes/app_up/_data');

function deployLine(version: string, volume: object, web: object = {}): string {
  const common = { image: image('busybox'), volumes: ['up:/up', ...BINDS] };
  project.compose({
    services: {
      web: {
        ...common,
        command: ['/node', '-e', SERVER],
        environment: { VERSION: version },
        'x-routes': ['up.test:8000,tls=off'],
        ...web,
      },
      worker: { ...common, command: 'sleep 3600', stop_signal: 'SIGKILL' },
    },
    volumes: { up: volume },
  });
  return `stack deploy -f ${project.file} --resolve-image never app`;
}

async function uploads(): Promise<Uploads> {
  const answers = () => uploader.output.split('\n').slice(0, -1);
  const index = answers().length;
  uploader.send('\n');
  const answer = await converges(async () => answers()[index] ?? assert.fail('no answer'));
  const batch: Uploads = JSON.parse(answer);
  acknowledged.push(...batch.stored);
  return batch;
}

/** No request has failed, and now only `version` answers. */
function servesOnly(version: string): Promise<void> {
  const failures: string[] = [];
  return converges(async () => {
    const batch = await uploads();
    failures.push(...batch.failures);
    assert.deepEqual(batch.versions, [version]);
  }).finally(() => assert.deepEqual(failures, []));
}

async function runningTasks(format: string): Promise<string[]> {
  const flags = `--filter desired-state=running --format '${format}'`;
  return lines(await swarmctl(`stack ps ${flags} app`)).sort();
}

/** The node of all tasks, which has every acknowledged file. */
async function home(): Promise<string> {
  const [host = '', ...others] = new Set(await runningTasks('{{.Node}}'));
  assert.deepEqual(others, []);
  for (const name of acknowledged)
    assert.equal(readFileSync(`${filesOn(host)}/files/${name}`, 'utf8'), `${name}\n`);
  return host;
}

describe('a volume with many writers', { skip: noLab }, () => {
  before(async () => {
    project = new ProjectDirectory();
    lab = await Lab.up({ workers: 1 });
  });
  after(async () => {
    uploader?.end();
    await uploader?.ended();
    await lab?.down();
    project?.remove();
  });

  test('the plan and a refusal name the setting, and turning it on restarts nothing', async () => {
    assert.match(await swarmctl(deployLine('1', {})), /stop the old task first.*x-writers: many/s);
    const refused = await lab.trySwarmctl(
      lab.manager,
      ...'service update --canary steps=50 app_web'.split(' '),
    );
    assert.match(refused.stderr, /cannot have a canary.*x-writers: many/s);
    const program = ['--import', 'tsx', resolve('test/e2e/load/uploader-main.ts'), 'up.test'];
    uploader = lab.talkAsClient(
      process.execPath,
      ...program,
      ...lab.hosts.map((host) => lab.address(host)),
    );
    await servesOnly('1');
    const ids = await runningTasks('{{.ID}}');
    assert.match(await swarmctl(deployLine('1', MANY)), /writers.*many/);
    assert.deepEqual(await runningTasks('{{.ID}}'), ids);
    assert.match(await swarmctl('volume ls --cluster'), /app_up .*many writers/);
    await servesOnly('1');
  });

  test('a deploy and a rollback of one replica lose no request', async () => {
    await swarmctl(deployLine('2', MANY));
    await servesOnly('2');
    await swarmctl('stack rollback app');
    await servesOnly('1');
    await home();
  });

  test('a canary, a scale-up and a one-off job write to the one copy', async () => {
    await swarmctl(deployLine('3', MANY, { 'x-canary': { steps: [50], interval: '10s' } }));
    assert.match(await swarmctl('service inspect -f {{.CanaryStatus.Phase}} app_web'), /promoted/);
    await servesOnly('3');
    await swarmctl('service scale app_web=3');
    await swarmctl(`stack -f ${project.file} -p app run -T web touch /up/from-job`);
    await servesOnly('3');
    assert.equal((await runningTasks('{{.ID}}')).length, 4);
    assert.ok(readdirSync(filesOn(await home())).includes('from-job'), 'no file from the job');
  });

  test('a snapshot has every earlier upload, and runs its hook once', async () => {
    await lab.exec(
      lab.manager,
      'sh',
      '-ec',
      'echo the password | swarmctl backup target add --password-file - disk "$0"',
      lab.file(lab.manager, 'backups'),
    );
    await swarmctl(
      `volume update --backup disk --snapshot-service app_web --snapshot-before 'echo ran >>/up/hook' --snapshot-max-pause 20s app_up`,
    );
    await servesOnly('3');
    const earlier = [...acknowledged];
    await swarmctl('backup run app_up');
    await servesOnly('3');
    const host = await home();
    assert.equal(readFileSync(`${filesOn(host)}/hook`, 'utf8'), 'ran\n');
    await swarmctl(`backup restore app_up --as copy --node ${host}`);
    const copied = new Set(readdirSync(lab.stateFile(host, 'volumes/copy/_data/files')));
    assert.deepEqual(
      earlier.filter((name) => !copied.has(name)),
      [],
    );
  });

  test('a move takes all writers along, and loses no acknowledged file', async () => {
    const from = await home();
    const to = lab.hosts.find((host) => host !== from);
    await swarmctl(`volume move app_up --to ${to}`);
    await converges(async () => {
      const { failures, versions } = await uploads();
      assert.deepEqual([failures, versions], [[], ['3']]);
      assert.equal(
        (await runningTasks('{{.CurrentState}}')).filter((state) => /^Running/.test(state)).length,
        4,
      );
    });
    assert.equal(await home(), to);
  });

  test('the docker CLI sets the label, and volume update changes it', async () => {
    const mount = 'src=plain,dst=/up,volume-label=swarm.volume.writers=many';
    const flags = `-d --name plain --replicas 2 --stop-signal SIGKILL --mount ${mount}`;
    const created = await lab.docker(
      lab.manager,
      `service create ${flags} ${image('busybox')} sleep 3600`.split(' '),
    );
    assert.equal(created.code, 0, created.stderr);
    const tasks = async () =>
      lines(
        await swarmctl(
          `service ps --filter desired-state=running --format '{{.Node}} {{.CurrentState}}' plain`,
        ),
      );
    await converges(async () =>
      assert.match((await tasks()).join('\n'), /^(\S+) Running.*\n\1 Running.*$/),
    );
    const refused = await lab.trySwarmctl(
      lab.manager,
      'volume',
      'update',
      '--writers',
      'one',
      'plain',
    );
    assert.match(refused.stderr, /would lose "x-writers: many"/);
    await swarmctl('service scale plain=1');
    for (const writers of ['one', 'many']) {
      await swarmctl(`volume update --writers ${writers} plain`);
      assert.equal(
        /"Writers": "many"/.test(await swarmctl('volume inspect --cluster plain')),
        writers === 'many',
      );
    }
    assert.equal(lines(await swarmctl('service ps -q plain')).length, 1);
  });

  test("the printed commands merge separate copies, and keep the files' owners", async () => {
    const compose = (up: object) =>
      project.compose({
        name: 'old',
        services: {
          web: {
            image: image('busybox'),
            command: 'sleep 3600',
            stop_signal: 'SIGKILL',
            volumes: ['up:/up'],
          },
        },
        volumes: { up },
      });
    const inProject = (line: string) =>
      lab.exec(
        lab.manager,
        'sh',
        '-c',
        `cd /run; export COMPOSE_FILE=${project.file}; exec 2>&1; ${line}`,
      );
    compose({});
    await inProject('swarmctl stack deploy && swarmctl service scale old_web=2');
    for (const n of [1, 2]) {
      const write = `mkdir /up/2026; touch /up/2026/${n}; chown -R 1000 /up`;
      await inProject(`swarmctl stack exec -T --index ${n} web sh -c '${write}'`);
    }
    const other = await swarmctl('service ps -f name=old_web.2 --format {{.Node}} old_web');
    compose(MANY);
    const remedies = quotedCommands(await inProject('! swarmctl stack deploy'));
    const [fetch = '', store = '', release = ''] = remedies.map((command) =>
      command.replace('NODE', other).replaceAll(/\bN\b/g, '2'),
    );
    await inProject(`${fetch} && swarmctl service scale old_web=1 && ${store}`);
    await converges(() => inProject(`${release} && swarmctl stack deploy`));
    assert.equal(
      await inProject("swarmctl stack exec -T web sh -c 'stat -c %u:%n /up /up/* /up/*/*' | xargs"),
      '1000:/up 1000:/up/2026 1000:/up/2026/1 1000:/up/2026/2',
    );
  });

  test("stack cp leaves a service's directories writable for its user", async () => {
    const web = { image: image('busybox'), command: 'sleep 3600', stop_signal: 'SIGKILL' };
    project.compose({
      name: 'old',
      services: { web: { ...web, user: '1000', volumes: ['up:/up'] } },
      volumes: { up: MANY },
    });
    const stack = (line: string) => swarmctl(`stack -f ${project.file} ${line}`);
    await swarmctl(`stack deploy -f ${project.file}`);
    await stack('cp web:/up /run/saved');
    await stack('cp /run/saved/. web:/up');
    await stack('exec -T web touch /up/2026/3');
  });
});
