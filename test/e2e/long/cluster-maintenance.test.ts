import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { programPath } from '../../support/tools.ts';
import { converges, type Lab, lines, noLab } from '../lab.ts';
import { trustedImage } from '../package/bare-hosts.ts';
import type { Laptop } from '../package/laptop.ts';
import type { Machine } from '../package/machine.ts';
import { cluster, inNetwork, provisioningLab, start } from '../provisioning.ts';

const BUSYBOX = trustedImage('busybox');
const VOLUME = '/var/lib/swarm/volumes/shop_db';
/** `db` logs its starts and clean stops in its volume. */
const COMPOSE = `
services:
  web:
    image: ${BUSYBOX}
    init: true
    command: [sh, -c, 'mkdir /www; echo hello >/www/index.html; exec httpd -f -p 8000 -h /www']
    ports: ['8080:8000']
    x-routes: [shop.test:8000]
    deploy: {replicas: 3, update_config: {monitor: 1s}}
  db:
    image: ${BUSYBOX}
    command: [sh, -c, 'trap "sleep 1; echo stop >>/data/log; exit" TERM; echo start >>/data/log; sleep 9999 & wait']
    volumes: ['db:/data']
  agent:
    image: ${BUSYBOX}
    init: true
    command: [sleep, '9999']
    volumes: ['agent:/state']
    deploy: {mode: global}
volumes:
  agent:
  db:
    x-standby: {every: 1m}
`;

describe('cluster reboot, remove and destroy', { skip: noLab }, () => {
  let lab: Lab;
  let laptop: Laptop;
  let machines: readonly Machine[];
  let vm1: Machine;
  const ctl = (words: string) => laptop.run('swarmctl', ...words.split(' '));
  const background = (words: string) => start(laptop, ['swarmctl', 'cluster', ...words.split(' ')]);
  const nodesOf = async (service: string) =>
    lines(await ctl(`service ps -f desired-state=running --format {{.Node}} ${service}`)).sort();
  const dbHost = async () => {
    const [name] = await nodesOf('shop_db');
    return machines.find((machine) => machine.name === name) as Machine;
  };
  const dbLog = (machine: Machine) => readFileSync(machine.file(`${VOLUME}/_data/log`), 'utf8');
  const nodeStates = () => ctl('node ls --format {{.Hostname}}:{{.Status}}:{{.Availability}}');
  const allActive = 'vm1:Ready:Active\nvm2:Ready:Active\nvm3:Ready:Active';
  const fetchFrom = ({ name }: Machine) => laptop.run('curl', '-fsSm', '5', `http://${name}:8080`);

  before(async () => {
    ({ lab, laptop, machines } = await provisioningLab(3));
    vm1 = machines[0] as Machine;
    laptop.write('shop/compose.yaml', COMPOSE);
    laptop.cwd = join(laptop.home, 'shop');
    await cluster(laptop, 'create --name prod root@vm1 admin@vm2 root@vm3');
    // The first copy of a volume decides where its task runs.
    await ctl('volume create --label com.docker.stack.namespace=shop shop_db');
    await ctl('stack deploy');
    await ctl('swarm update --autolock');
  });
  after(() => lab?.down());

  test('an interrupted reboot resumes, and reboots each machine once', async (t) => {
    assert.equal(await dbHost(), vm1);
    const plan = await cluster(laptop, 'reboot --dry-run');
    t.diagnostic(plan);
    assert.match(plan, /^vm1 +root@vm1 .* move 1 task, reboot +shop_db$/m);
    assert.match(plan, / leader .*\n\n/);
    assert.match(await cluster(laptop, 'reboot', 1), /use --yes to confirm/);

    const webDuringReboots: string[] = [];
    for (const machine of machines) {
      const other = machines.find((one) => one !== machine) as Machine;
      const replicas = 'swarmctl service ls -f name=shop_web --format {{.Replicas}}'.split(' ');
      machine.beforeBoot = async () =>
        webDuringReboots.push(await converges(() => other.run(...replicas)));
    }
    const first = background('reboot --yes');
    await first.printed(/ rebooted\n.* waiting for the node/s);
    first.child.kill('SIGKILL');
    const output = await cluster(laptop, 'reboot --yes');
    t.diagnostic(output);
    assert.match(output, /none; an interrupted run rebooted it\n.*restore; an interrupted/);

    assert.deepEqual(
      machines.map(({ reboots }) => reboots),
      [1, 1, 1],
    );
    assert.deepEqual(webDuringReboots, ['3/3', '3/3', '3/3']);
    assert.equal(await nodeStates(), allActive);
    assert.deepEqual(await nodesOf('shop_web'), ['vm1', 'vm2', 'vm3']);
    assert.equal(dbLog(vm1), 'start\nstop\nstart\n');
    for (const machine of machines) assert.equal(await fetchFrom(machine), 'hello');
    assert.doesNotMatch(await cluster(laptop, 'reboot --dry-run'), /interrupted/);
  });

  test('a machine that does not come back stops the reboot, and other commands work without it', async (t) => {
    const [reboots, log] = [vm1.reboots, dbLog(vm1)];
    const repair = new EventEmitter();
    const repaired = once(repair, 'done');
    vm1.beforeBoot = () => repaired;
    await ctl('node update --availability pause vm1');
    const failure = await cluster(laptop, 'reboot --yes --timeout 30s root@vm1', 1);
    t.diagnostic(failure);
    assert.match(failure, /stopped at vm1: the machine has not come back/);

    assert.match(await cluster(laptop, 'add root@vm3'), /nothing to do/);
    assert.match(await cluster(laptop, 'upgrade --skip vm1'), /nothing to do/);
    assert.match(await cluster(laptop, 'reboot --yes vm2', 1), /would lose the quorum/);
    assert.match(await cluster(laptop, 'remove --yes vm2', 1), /lose the quorum.*remove vm1/s);
    const refusal = await cluster(laptop, 'remove --yes vm1', 1);
    t.diagnostic(refusal);
    assert.match(refusal, /has the data of shop_db.*volume promote shop_db.*--abandon-data/s);

    const resumed = background('reboot --yes vm1');
    await resumed.printed(/vm1 +rebooting/);
    repair.emit('done');
    const { code, output } = await resumed.ended;
    assert.equal(code, 0, output);
    assert.equal(vm1.reboots, reboots + 1);
    assert.match(await nodeStates(), /vm1:Ready:Pause/);
    assert.equal(dbLog(vm1), `${log}stop\nstart\n`);
    await ctl('node update --availability active vm1');
  });

  test("remove moves the data and a job's image off the context's own host", async (t) => {
    await assert.rejects(ctl('node rm vm3'), /must be demoted.*swarmctl cluster remove/s);
    await assert.rejects(ctl('leave'), /participating as a manager.*swarmctl cluster remove/s);
    await ctl(`run -d --name solo -v solo:/solo ${BUSYBOX} sleep 9999`);
    await ctl('commit solo report:1');
    await ctl('service create -d --name report --replicas 0 --init report:1 sleep 9999');

    const first = background('remove --yes root@vm1');
    await first.printed(/vm1 +demoting/);
    first.child.kill('SIGKILL');
    const { output: plan } = await first.ended;
    t.diagnostic(plan);
    assert.match(plan, /2 managers remain/);
    assert.match(plan, /container solo +kept/);
    assert.match(plan, /image report:1 +copied/);
    assert.match(plan, /DNS records \(shop\.test\)/);
    const output = await cluster(laptop, 'remove --yes vm1');
    t.diagnostic(output);
    assert.match(output, new RegExp(`shop_db +stale +${VOLUME}`));

    assert.equal(await nodeStates(), 'vm2:Ready:Active\nvm3:Ready:Active');
    assert.equal(dbLog(await dbHost()), `${dbLog(vm1)}start\n`);
    assert.doesNotMatch(await ctl('context inspect prod'), /\bvm1\b/);
    assert.equal(lines(await laptop.run(programPath('docker'), 'node', 'ls', '-q')).length, 2);
    await ctl('service scale report=1');
    await ctl('service rm report');
    assert.equal(await vm1.run('swarmctl', 'ps', '--format', '{{.Names}}'), 'solo');
    await vm1.run('swarmctl', 'rm', '-f', 'solo');
    assert.match(await cluster(laptop, 'remove --yes root@vm1'), /nothing to do/);
  });

  test('a removed machine joins again, and its old copy stays stale', async (t) => {
    const home = await dbHost();
    const output = await cluster(laptop, 'add root@vm1');
    t.diagnostic(output);
    assert.match(output, /stale copies, which nothing mounts: shop_db/);
    await ctl('service update --force shop_db');
    assert.equal(await dbHost(), home);
  });

  test('a dead machine is removed, and leaves when it comes back', async (t) => {
    await vm1.powerOff();
    await converges(async () => assert.match(await nodeStates(), /vm1:Down/));
    t.diagnostic(await cluster(laptop, 'remove --yes vm1'));
    assert.doesNotMatch(await nodeStates(), /\bvm1\b/);
    await vm1.boot();
    t.diagnostic(await cluster(laptop, 'remove --yes --delete-volumes root@vm1'));
    assert.equal(await vm1.run('swarmctl', 'volume', 'ls', '-q'), '');
    await cluster(laptop, 'add root@vm1');
  });

  test('destroy resumes after an unreachable machine, and leaves no port or rule', async (t) => {
    const home = await dbHost();
    const log = dbLog(home);
    assert.match(await cluster(laptop, 'destroy --yes', 1), /missing required argument/);
    assert.match(await cluster(laptop, 'destroy --yes vm1', 1), /context "vm1" does not exist/);
    await inNetwork(vm1, 'ip link set eth0 down');
    const partial = await cluster(laptop, 'destroy --yes prod', 1);
    t.diagnostic(partial);
    assert.match(partial, /have not left cluster prod:\n +root@vm1: (unreachable|.* timed out)/);
    assert.match(partial, new RegExp(`shop_db +current +${VOLUME}`));
    assert.equal(dbLog(home), `${log}stop\n`);
    await inNetwork(vm1, 'ip link set eth0 up');
    await inNetwork(vm1, 'ip route replace default via 192.168.77.1');
    t.diagnostic(await cluster(laptop, 'destroy --yes prod'));

    assert.equal(await ctl('context ls -q'), 'default');
    for (const machine of machines) {
      const sockets = lines(await machine.run('ss', '-Hlntup'));
      assert.deepEqual(
        sockets.filter((line) => !/"(sshd|containerd)"/.test(line)),
        [],
      );
      assert.doesNotMatch(
        await inNetwork(machine, 'nft list ruleset'),
        /8080|443|4789|ingress|gwbridge/,
      );
      assert.equal(await machine.run('swarmctl', 'ps', '-aq'), '');
    }

    const output = await cluster(laptop, 'create --name prod root@vm1 admin@vm2 root@vm3');
    assert.match(output, new RegExp(`${home.name}: has volumes from before: .*shop_db`));
    await ctl('stack deploy');
    assert.equal(dbLog(await dbHost()), `${log}stop\nstart\n`);
  });

  test('destroy --delete-volumes leaves no data', async (t) => {
    t.diagnostic(await cluster(laptop, 'destroy --yes --delete-volumes prod'));
    for (const machine of machines) {
      assert.ok(!existsSync(machine.file(VOLUME)), machine.name);
      assert.equal(await machine.run('find', '/var/lib/swarm/volumes', '-name', 'log'), '');
    }
  });
});
