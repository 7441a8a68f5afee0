// @covers swarmctl/contexts swarmctl/client swarmctl/commands/context

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { converges, type Lab, noLab } from '../lab.ts';
import { trustedImage } from '../package/bare-hosts.ts';
import type { Laptop } from '../package/laptop.ts';
import type { Machine } from '../package/machine.ts';
import { cluster, firewall, provisioningLab, start } from '../provisioning.ts';

const LAPTOP = '192.168.77.1';
const OTHERS = '{ 192.168.77.102, 192.168.77.103 }';
const ADMIN = ['swarmctl'];
const DANA = ['swarmctl', '--config', 'dana'];
const MOVED = /^WARNING: \S+ is unavailable \(.+\); using the manager \S+$/gm;

const compose = (version: string, source = `image: ${trustedImage('busybox')}`) => `
services:
  web:
    ${source}
    command: [sh, -c, 'echo hello ${version}; sleep 5; touch /tmp/up; exec sleep 9999']
    init: true
    healthcheck: { test: [CMD, test, -f, /tmp/up], interval: 1s, start_period: 60s }
    deploy: { placement: { constraints: [node.hostname != vm1] } }
`;

describe("a laptop's and a colleague's contexts", { skip: noLab }, () => {
  let lab: Lab;
  let laptop: Laptop;
  let machines: readonly Machine[];
  let vm1: Machine;
  const attempt = (user: string[], words: string) => laptop.tryRun(...user, ...words.split(' '));
  const must = (user: string[], words: string) => laptop.run(...user, ...words.split(' '));

  /** The command works through another manager, and says so once. */
  async function failsOver(user: string[], words: string): Promise<string> {
    const { code, stdout, stderr } = await attempt(user, words);
    assert.equal(code, 0, `${words}: ${stdout}${stderr}`);
    assert.equal(stderr.match(MOVED)?.length, 1, `${words}: ${stderr}`);
    return stdout + stderr;
  }

  const recovers = () =>
    converges(async () => {
      for (const user of [ADMIN, DANA]) assert.equal((await attempt(user, 'stack ls')).stderr, '');
      assert.doesNotMatch(await must(ADMIN, 'node ls'), /Unreachable|Down/);
    });

  before(async () => {
    ({ lab, laptop, machines } = await provisioningLab(3));
    vm1 = machines[0] as Machine;
    // In the background, since three installations can exceed a command's timeout.
    const create = 'swarmctl cluster create root@vm1 root@vm2 root@vm3'.split(' ');
    const { code, output } = await start(laptop, create).ended;
    assert.equal(code, 0, output);
    laptop.write('shop/compose.yaml', compose('one'));
    await must(ADMIN, 'stack deploy -c shop/compose.yaml shop');
  });
  after(() => lab?.down());

  test('one command gives a colleague a context, once the firewall allows it', async (t) => {
    const create = 'user create dana --role viewer --grant logs -o dana.tar';
    for (const machine of machines) await firewall(machine, 'tcp dport 2378 drop');
    const blocked = await attempt(ADMIN, create);
    t.diagnostic(blocked.stderr);
    assert.match(blocked.stderr, /Opened port 2378.*firewall is the likely cause: allow 2378/s);
    assert.equal(blocked.code, 1);
    await must(ADMIN, 'user config --disable');
    for (const machine of machines) await firewall(machine);
    const created = await attempt(ADMIN, create);
    t.diagnostic(created.stderr + (await must(ADMIN, 'user config')));
    assert.match(created.stderr, /Opened port 2378.*\.101:2378, .*\.102:2378, .*\.103:2378/s);
    assert.doesNotMatch(created.stderr, /WARNING/);
    await must(DANA, 'context import prod dana.tar');
    await must(DANA, 'context use prod');
    assert.match(await must(DANA, 'whoami'), /Role: +viewer\nGrants: +logs/);
    assert.match(await must(ADMIN, 'user ls'), /dana +viewer .* logs/);
    const docker = ['env', `PATH=${process.env['PATH']}`, 'docker', '--config', 'dana'];
    assert.match(await must(docker, 'service ls'), /shop_web/);
    assert.match(await cluster(laptop, 'check'), /2378\/tcp +all +all +swarmd: user API .* open/);
  });

  test('the colleague reads logs, changes nothing, and loses a stream with the grant', async () => {
    assert.match(await must(DANA, 'stack ls'), /shop/);
    assert.match(await must(DANA, 'stack logs -p shop web'), /hello one/);
    await must(DANA, 'why shop_web');
    assert.match((await attempt(DANA, 'service scale shop_web=0')).stderr, /permission denied/);
    const dashboard = start(laptop, [...DANA, 'dashboard', '--no-open', '--port', '8099']);
    await dashboard.printed(/The link works once/);
    assert.match(await laptop.run('curl', '-fsS', 'http://127.0.0.1:8099/'), /<html/);
    dashboard.child.kill();
    await dashboard.ended;

    const follow = start(laptop, [...DANA, 'service', 'logs', '-f', 'shop_web']);
    await follow.printed(/hello one/);
    await must(ADMIN, 'user update dana --grant-rm logs');
    assert.equal((await follow.ended).code, 1);
    const { stderr } = await attempt(DANA, 'service logs shop_web');
    await must(ADMIN, /"swarmctl (user update .*)"/.exec(stderr)?.[1] ?? stderr);
    assert.match(await must(DANA, 'service logs shop_web'), /hello one/);
  });

  test('a deploy is followed through the stop of its manager, and the next one builds', async (t) => {
    laptop.write('shop/compose.yaml', compose('two'));
    const deploy = start(laptop, [...ADMIN, 'stack', 'deploy', '-c', 'shop/compose.yaml', 'shop']);
    await converges(async () => assert.match(await must(ADMIN, 'stack ls'), /deploying/));
    await vm1.run('sh', '-c', 'systemctl stop swarmd.socket; systemctl stop swarmd');
    const { code, output } = await deploy.ended;
    t.diagnostic(output);
    assert.equal(code, 0, output);
    assert.equal(output.match(MOVED)?.length, 1, output);

    laptop.write('shop/Dockerfile', `FROM ${trustedImage('busybox')}\nCOPY Dockerfile /built\n`);
    laptop.write('shop/compose.yaml', compose('three', 'build: .'));
    await failsOver(ADMIN, 'stack deploy -c shop/compose.yaml shop');
    assert.match(await failsOver(ADMIN, 'stack exec -T -p shop web cat /built'), /FROM/);
    await failsOver(ADMIN, 'secret create stopped shop/Dockerfile');
    assert.match(await failsOver(DANA, 'service logs shop_web'), /hello three/);
    for (const user of [ADMIN, DANA]) {
      const { stderr } = await attempt(user, 'info');
      t.diagnostic(stderr);
      assert.match(stderr, /does not fail over.*-H (ssh:..root@vm2|tcp:..192.168.77.102)/);
    }
    await vm1.run('systemctl', 'start', 'swarmd');
    await recovers();
  });

  test('a host that drops packets costs one timeout', async (t) => {
    await firewall(vm1, `ip saddr ${LAPTOP} drop`);
    for (const user of [ADMIN, DANA]) {
      const began = performance.now();
      t.diagnostic(await failsOver(user, 'stack ls'));
      t.diagnostic(`after ${Math.round(performance.now() - began)} ms`);
      assert.doesNotMatch(await failsOver(user, '--debug stack ls'), /DEBUG.*(vm1|77\.101)/);
    }
    await firewall(vm1);
    await recovers();
    // The write is handed to a shared login that is dead by now.
    await firewall(vm1, `ip saddr ${LAPTOP} drop`);
    const began = performance.now();
    t.diagnostic(await failsOver(ADMIN, 'secret create dropped shop/Dockerfile'));
    t.diagnostic(`after ${Math.round(performance.now() - began)} ms`);
    await firewall(vm1);
    await recovers();
  });

  test('a manager without a quorum, and a demoted one, run no write', async (t) => {
    await firewall(vm1, `ip saddr ${OTHERS} drop`);
    await converges(async () => {
      const { stdout, stderr } = await attempt(ADMIN, '-H ssh://root@vm1 why');
      assert.match(stdout + stderr, /leader|quorum/);
    });
    t.diagnostic(await failsOver(ADMIN, 'secret create cut-off shop/Dockerfile'));
    await failsOver(DANA, 'stack ls');
    await firewall(vm1);
    await converges(async () =>
      assert.doesNotMatch(await must(ADMIN, '-H ssh://root@vm1 node ls'), /Unreachable|Down/),
    );
    await must(ADMIN, '-H ssh://root@vm2 node demote vm1');
    await converges(async () =>
      assert.match((await attempt(ADMIN, '-H ssh://root@vm1 node ls')).stderr, /not a swarm/),
    );
    t.diagnostic(await failsOver(ADMIN, 'secret create demoted shop/Dockerfile'));
    assert.match(await failsOver(DANA, 'secret ls'), /cut-off.*demoted.*dropped.*stopped/s);
    assert.equal(await must(ADMIN, 'info --format {{.Name}}'), 'vm1');
  });
});
