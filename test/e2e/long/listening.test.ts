// @covers worker/agent/tasks worker/agent/reports manager/health/findings

import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { after, before, describe, test } from 'node:test';
import type { Diagnosis } from '../../../common/api/health/findings.ts';
import { type CommandResult, converges, image, Lab, noLab } from '../lab.ts';

const MANAGER = 'manager';
const SERVER = 'echo ok >/index.html; exec httpd -f -p $P -h /';
let lab: Lab;

const swarmctl = (line: string, ...rest: string[]): Promise<CommandResult> =>
  lab.trySwarmctl(MANAGER, ...line.split(' '), ...rest);

async function exits(code: number, line: string, ...rest: string[]): Promise<string> {
  const result = await swarmctl(line, ...rest);
  const output = `${result.stdout}\n${result.stderr}`;
  assert.equal(result.code, code, output);
  return output;
}

const create = (name: string, flags: string, script = SERVER): Promise<string> =>
  exits(0, `service create --init --name ${name} ${flags}`, image('busybox'), 'sh', '-c', script);
const why = async (name: string): Promise<Diagnosis> =>
  JSON.parse((await swarmctl(`why --format json ${name}`)).stdout);
const answers = async (port: number): Promise<void> =>
  assert.match(await lab.http(MANAGER, port), /ok/);
const runRemedy = (advice: string): Promise<string> =>
  exits(0, /"swarmctl ([^"]+)"/.exec(advice)![1]!);

async function whileProbing(port: number, command: Promise<string>): Promise<string> {
  let isDone = false;
  const probe = async (): Promise<void> => {
    while (!isDone) await answers(port);
  };
  const ended = command.finally(() => {
    isDone = true;
  });
  return (await Promise.all([ended, probe()]))[0];
}

describe('published ports', { skip: noLab, concurrency: 4 }, () => {
  before(async () => {
    lab = await Lab.up({ managers: 1, workers: 0 });
  });
  after(() => lab?.down());

  test('a server that needs 90 s updates with default settings', async () => {
    await create('slow', '-e P=80 -e D=0 -p 8081:80', `sleep $D; ${SERVER}`);
    assert.match(await exits(0, 'service update --env-add D=90 slow'), /timeout 2m30s/);
    await answers(8081);
  });

  test('an update to the wrong port is rolled back, and loses no request', async (t) => {
    await create('two', '--replicas 2 -e P=80 -p 8082:80');
    // Longer than the 10 s after which the engine gives up waiting for a listener.
    const update = 'service update --update-listen-timeout 14s --update-failure-action rollback';
    const output = await whileProbing(8082, exits(1, `${update} --env-add P=81 two`));
    t.diagnostic(output);
    assert.match(output, /waiting for a listener on 80\/tcp.*listening on 81\/tcp/);
    assert.match(output, /rolled back.*not listening on 80\/tcp after 14s.*is serving/s);
    await exits(0, 'why two');
    await exits(0, 'service update two');
    await whileProbing(8082, exits(1, `${update} --publish-rm 80 --publish-add 8082:88 two`));
  });

  test('a single replica with a wrong target port is rolled back', async () => {
    await create('one', '-e P=80 -p 8083:80 --update-failure-action rollback');
    await exits(
      1,
      'service update --update-listen-timeout 2s --publish-rm 80 --publish-add 8083:81 one',
    );
    await answers(8083);
  });

  test('a passing health check does not excuse a server on loopback', async (t) => {
    const check = '--health-cmd true --health-interval 2s';
    await create('local', `-e P=80 -p 8084:80 --update-order start-first ${check}`);
    const update = 'service update --update-listen-timeout 3s --env-add P=127.0.0.1:80 local';
    const output = await whileProbing(8084, exits(1, update));
    t.diagnostic(output);
    assert.match(output, /paused.*loopback only.*is serving/s);
    await runRemedy(output);
  });

  test('a first deploy names the right port, still updates, and is fixed by the remedy', async (t) => {
    const output = await create('first', '-e P=81 -p mode=host,published=8085,target=80');
    assert.match(output, /WARNING: .*not listening on 80\/tcp; listening on 81\/tcp/);
    t.diagnostic(await exits(1, 'why first'));
    assert.match(await exits(0, 'service update --force first'), /WARNING/);
    await runRemedy(output);
    await answers(8085);
    assert.match(await exits(0, 'why first'), /is healthy/);
  });

  test('a task that closes its port gets no connections, and the last one is an outage', async () => {
    await create(
      'closing',
      '--replicas 2 -p 8086:80',
      `echo ok >/index.html; httpd -f -h / & echo $! >/pid; exec sleep 3600`,
    );
    const [first, second] = (await exits(0, 'ps -q --filter name=closing')).trim().split('\n');
    await exits(0, `exec ${first} sh -c`, 'kill $(cat /pid)');
    await converges(async () =>
      assert.equal((await why('closing')).findings[0]?.kind, 'port-closed'),
    );
    await converges(async () => {
      for (let i = 0; i < 20; i++) await answers(8086);
    });
    await exits(0, `exec ${second} sh -c`, 'kill $(cat /pid)');
    await converges(async () => assert.equal((await why('closing')).serving, false));
    await runRemedy(await exits(1, 'service scale closing=2'));
    await answers(8086);
  });

  test('a paused task does not serve', async () => {
    await create('frozen', '-e P=80 -p 8088:80');
    await exits(0, 'pause', (await exits(0, 'ps -q --filter name=frozen')).trim());
    const output = await converges(() => exits(1, 'why frozen'));
    assert.match(output, /not serving.*but paused/s);
    await runRemedy(output);
    await answers(8088);
  });

  test('a stack warns on its first deploy, and fails a deploy that breaks the port', async (t) => {
    const dir = await mkdtemp('/var/tmp/swarm-listening-');
    t.after(() => rm(dir, { recursive: true }));
    const deploy = async (code: number, port: number): Promise<string> => {
      const web = {
        image: image('busybox'),
        init: true,
        command: ['sh', '-c', SERVER.replace('$P', `${port}`)],
        ports: ['8087:80'],
        deploy: { labels: { 'swarm.update.listen-timeout': '5s' } },
      };
      await writeFile(`${dir}/compose.yaml`, JSON.stringify({ services: { web } }));
      return exits(code, `stack deploy -c ${dir}/compose.yaml app`);
    };
    assert.match(await deploy(0, 81), /deployed with warnings.*listening on 81\/tcp/s);
    assert.match(await deploy(0, 80), /is healthy/);
    assert.match(await deploy(1, 82), /not listening on 80\/tcp after 5s; listening on 82\/tcp/);
  });
});
