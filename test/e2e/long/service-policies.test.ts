// @covers manager/admission/service manager/workloads/services swarmctl/service/spec

// Canaries and autoscaling through Compose files and the Docker CLI.
import assert from 'node:assert/strict';
import { after, before, describe, it, type TestContext } from 'node:test';
import type { ServiceObject } from '../../../common/api/docker/objects.ts';
import { ProjectDirectory } from '../../support/project-directory.ts';
import { converges, image, Lab, noLab } from '../lab.ts';

/** It passes the leader's probe, so that clients' requests decide. */
const SERVER = `mkdir -p /www/cgi-bin && cd /www
  printf '#!/bin/sh\\n[ "$HTTP_USER_AGENT" = swarm-update-check ] && STATUS=200\\necho "Status: $STATUS X"; echo; echo $VERSION' >cgi-bin/index.cgi
  chmod +x cgi-bin/index.cgi && exec httpd -f -p 80`;

describe('service policies', { skip: noLab }, () => {
  let lab: Lab;
  let project: ProjectDirectory;
  before(async () => {
    project = new ProjectDirectory();
    lab = await Lab.up({ managers: 3, workers: 0 });
  });
  after(async () => {
    project.remove();
    await lab?.down();
  });

  async function swarmctl(line: string, expected = 0): Promise<string> {
    const { code, stdout, stderr } = await lab.trySwarmctl(lab.manager, ...line.split(' '));
    assert.equal(code, expected, stdout + stderr);
    return stdout + stderr;
  }

  async function docker(line: string) {
    const { code, stdout, stderr } = await lab.docker(lab.manager, line.split(' '));
    return { code, output: stdout + stderr };
  }

  const inspect = async (name: string): Promise<ServiceObject> =>
    JSON.parse(await swarmctl(`service inspect ${name}`))[0];
  const replicas = async () => (await inspect('shop_web')).Spec.Mode?.Replicated?.Replicas;
  const curl = () => ['curl', '-s', '-H', 'Host: shop.test'];
  const url = () => `http://${lab.address(lab.manager)}/`;
  const answer = async (...args: string[]) =>
    (await lab.client(...curl(), ...args, url())).stdout.trim();

  function load(t: TestContext): void {
    const script = '"$@" >/dev/null & read line; kill $!';
    const client = lab.talkAsClient(
      'sh',
      '-c',
      script,
      'sh',
      ...curl(),
      '--rate',
      '20/s',
      `${url()}?[1-99999]`,
    );
    t.after(async () => {
      client.end();
      await client.ended();
    });
  }

  function deploy(VERSION: number, STATUS: number, more: object = {}): Promise<string> {
    const api = {
      image: image('busybox'),
      init: true,
      command: ['sh', '-c', SERVER.replaceAll('$', () => '$$')],
      environment: { VERSION, STATUS },
      deploy: { replicas: 1, update_config: { monitor: '1s' } },
    };
    const web = {
      ...api,
      depends_on: ['api'],
      'x-routes': ['shop.test:80,tls=off'],
      'x-canary': { steps: [50], interval: '15s' },
      'x-autoscale': 'max=2,rps=2,down-delay=1h',
      ...more,
    };
    project.compose({ services: { api, web } });
    return swarmctl(`stack deploy --timeout 1m -f ${project.file} shop`, STATUS === 200 ? 0 : 1);
  }

  it('keeps the autoscaled count through a redeploy', async (t) => {
    assert.match(await deploy(1, 200), /x-autoscale: min=1,max=2,rps=2/);
    load(t);
    await converges(async () => assert.equal(await replicas(), 2));
    assert.match(await deploy(1, 200), /has no changes/);
    assert.match(await deploy(2, 200), /step 1 of 1 \(50%\) passed/);
    assert.match(await swarmctl('stack services shop'), /2\/2 \(autoscale 1-2\)/);
    assert.match(
      await swarmctl('service scale shop_web=1', 1),
      /remove services\.web\..*autoscale/,
    );
    assert.match((await docker('service scale -d shop_web=1')).output, /swarm.autoscale/);
  });

  it('rolls the whole stack back after a failed canary', async (t) => {
    load(t);
    assert.match(
      await deploy(3, 500),
      /failed.*\n.*VERSION.*\n +old .*\n +new .*\(100%\)[\s\S]*was rolled back/,
    );
    for (const name of ['shop_api', 'shop_web'])
      assert.ok((await inspect(name)).Spec.TaskTemplate.ContainerSpec?.Env?.includes('VERSION=2'));
    assert.equal(await replicas(), 2);
    assert.match(await swarmctl('stack history shop'), /failed.*canary.*requests/);
    const events = await swarmctl(
      'events --since 20m --until 0s -f event=canary -f event=autoscale',
    );
    assert.match(events, /service autoscale .*replicas.new=2.*rps.target=2/);
    assert.match(events, /service canary .*errors.old=0.*verdict=failed/);
  });

  it('holds a manual canary until its promotion', async () => {
    const output = await deploy(4, 200, { 'x-canary': 'steps=0,interval=5s,manual' });
    assert.match(output, /X-Swarm-Canary: always.*\n.*service promote shop_web/);
    assert.deepEqual([await answer(), await answer('-H', 'X-Swarm-Canary: always')], ['2', '4']);
    assert.match(await swarmctl('stack ps shop'), /shop_web.1 \(canary\)/);
    assert.match(await swarmctl('service ls'), /canary 0%, awaiting promotion/);
    assert.match(await swarmctl('service inspect --pretty shop_web'), /awaiting promotion/);
    const promoted = await swarmctl('service promote shop_web');
    // The `autoscale-at-max` warning outlasts the previous test's load by a minute.
    const verdict = /cannot scale up/.test(promoted) ? 'deployed with warnings' : 'healthy';
    assert.match(promoted, new RegExp(`Stack shop is ${verdict} at`));
    assert.doesNotMatch(promoted, /WARNING: (?!.*cannot scale up)/);
    assert.equal(await answer(), '4');
    assert.match(await swarmctl('service promote shop_web', 1), /no canary in progress/);
    assert.match(await swarmctl('audit'), /service.promote/);
  });

  it('lets the Docker CLI set both labels, and wait for the verdict', async (t) => {
    load(t);
    const update = (flags: string) => docker(`service update ${flags} shop_web`);
    assert.match((await update('--label-add swarm.canary=step=5')).output, /Did you mean steps/);
    // With one replica, the canary's task alone looks like a finished update.
    await update(
      '--label-add swarm.canary=steps=50,interval=10s --label-add swarm.autoscale=max=1',
    );
    assert.equal((await update('--env-add VERSION=5')).code, 0);
    assert.equal((await inspect('shop_web')).CanaryStatus?.Phase, 'promoted');
    assert.match(
      (await update('--env-add STATUS=500')).output,
      /rollback.*canary failed.*\(100 percent\)/,
    );
    assert.equal(await answer(), '5');
  });

  it('keeps waiting while its daemon, the leader, restarts', async () => {
    const update = lab.talk(
      lab.manager,
      'swarmctl',
      'service',
      'update',
      '--env-add=A=1',
      'shop_web',
    );
    await update.says(/measuring/);
    await lab.verb('kill', lab.manager);
    await lab.verb('restart', lab.manager);
    await converges(() => update.says(/passed by health only/));
    assert.equal(await update.ended(), 0, update.output);
  });

  it('explains a sleeping service', async () => {
    await swarmctl('service update --canary none --autoscale min=0,max=1,idle=5s shop_web');
    await converges(async () => assert.ok((await inspect('shop_web')).Sleeping));
    for (const line of ['service ls', 'route ls', 'service ps shop_web', 'stack logs shop web'])
      assert.match(await swarmctl(line), /sleeping/);
    for (const line of ['stack exec -p shop web true', 'port-forward shop_web :80'])
      assert.match(await swarmctl(line, 1), /is sleeping/);
    assert.equal(await answer(), '5');
  });
});
