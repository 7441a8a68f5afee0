// @covers swarmctl/port-forward swarmctl/commands/port-forward.ts swarmd/cluster-api
// @needs sshd

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { chmodSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { buffer, text } from 'node:stream/consumers';
import { after, before, describe, type TestContext, test } from 'node:test';
import { PORT_FORWARD_LIMITS } from '../../../common/limits/port-forward.ts';
import { checkoutOf, noHistory } from '../../compat/checkout.ts';
import { startSftp } from '../../support/backup-servers.ts';
import { LOOPBACK } from '../../support/loopback.ts';
import { ProjectDirectory } from '../../support/project-directory.ts';
import { programPath } from '../../support/tools.ts';
import { Conversation } from '../conversation.ts';
import { pushDebianImage } from '../debian-image.ts';
import { converges, image, inUrl, Lab, noLab } from '../lab.ts';
import { installOn, joinArgs } from '../upgrade-steps.ts';

const RELEASE_0_2_0 = '691a74de';
const SPARE = 'worker-2';
/** One server for each kind of address, in a container that then loses its shell. */
const WEB = `mkdir /www; hostname >/www/index.html
for address in 127.0.0.1:81 [::1]:82 0.0.0.0:83 [::]:84 $$(hostname -i):85; do httpd -h /www -p $$address; done
rm /bin/sh; exec sleep 1d`;
const project = new ProjectDirectory();
let lab: Lab;

const swarmctl = (line: string, ...rest: string[]) =>
  lab.swarmctl(lab.manager, ...line.split(' '), ...rest);
const says = (command: Conversation, pattern: RegExp) =>
  converges(async () => assert.match(command.output, pattern));
const dial = (port = 0, host = '127.0.0.1') => connect({ port, host, allowHalfOpen: true });

/** Runs the command outside the lab, in the project's directory. */
function start(t: TestContext, line: string, env: NodeJS.ProcessEnv = {}): Conversation {
  const args = [
    '-C',
    project.path,
    lab.file(lab.manager, 'bin/swarmctl'),
    'port-forward',
    ...line.split(' '),
  ];
  const command = new Conversation('env', args, {
    ...process.env,
    SWARM_HOST: lab.socket(lab.manager),
    ...env,
  });
  t.after(() => command.signal('SIGKILL'));
  return command;
}

async function localPorts(command: Conversation): Promise<number[]> {
  await says(command, /Forwarding/);
  return [...command.output.matchAll(/127\.0\.0\.1:(\d+)/g)].map(([, port]) => Number(port));
}

async function hostnameAt(socket: Socket): Promise<string> {
  const response = await text(socket.end('GET / HTTP/1.0\r\n\r\n'));
  return /\r\n\r\n(\w+)\n$/.exec(response)?.[1] ?? assert.fail(response);
}

async function assertEchoes(port: number | undefined, bytes: number): Promise<void> {
  const [socket, data] = [dial(port), randomBytes(bytes)];
  assert.equal(`${(await once(socket, 'data'))[0]}`, 'hello\n');
  assert.ok((await buffer(socket.end(data))).equals(Buffer.concat([data, Buffer.from('bye\n')])));
}

async function fails(command: Conversation, reason: RegExp): Promise<void> {
  await says(command, reason);
  assert.equal(await command.ended(), 1);
}

async function userOf(name: string, flags: string): Promise<(line: string) => Conversation> {
  await swarmctl(`user create ${name} ${flags} --no-certificate`);
  const token = await swarmctl(`user token create ${name}`);
  const remote = `-H tcp://${inUrl(lab.address(lab.manager))}:2378 --tlscacert ${project.path}/ca.pem`;
  return (line) =>
    lab.talk(
      lab.manager,
      ...`env SWARM_USER_TOKEN=${token} swarmctl ${remote} port-forward ${line}`.split(' '),
    );
}

describe('port-forward', { skip: noLab }, () => {
  before(async () => {
    lab = await Lab.up({ workers: 2, swarm: false });
    if (!noHistory(RELEASE_0_2_0)) await installOn(lab, SPARE, checkoutOf(RELEASE_0_2_0));
    process.env['SWARMD_FLAGS'] = '--user-api-addr :2378';
    await lab.verb('restart', lab.manager);
    await swarmctl(`init --dispatcher-heartbeat 20s --advertise-addr ${lab.address(lab.manager)}`);
    await lab.swarmctl('worker-1', ...(await joinArgs(lab, 'worker-1', 'worker', lab.manager)));
    const on = (node: string) => ({
      placement: { constraints: [`node.hostname==${node}`] },
      update_config: { monitor: '1s' },
    });
    const busybox = { image: image('busybox'), init: true, deploy: on('worker-1') };
    const echo = {
      ...busybox,
      command: ['nc', '-ll', '-p', '7000', '-e', 'sh', '-c', 'echo hello; cat; echo bye'],
    };
    const db = {
      image: await pushDebianImage(lab, 'postgres'),
      environment: { POSTGRES_USER: 'shop', POSTGRES_PASSWORD: 'test' },
      healthcheck: { test: 'pg_isready -h 127.0.0.1', interval: '3s', start_period: '180s' },
      deploy: on('worker-1'),
    };
    const web = { ...busybox, command: ['sh', '-c', WEB] };
    const node = { ...echo, network_mode: 'host', deploy: on('manager') };
    project.compose({
      name: 'shop',
      services: { db, echo, web, node },
      networks: { default: { internal: true } },
    });
    project.write('ca.pem', await swarmctl('ca'));
    await swarmctl(`stack deploy -f ${project.file}`);
  });
  after(async () => {
    project.remove();
    await lab?.down();
  });

  test('reaches every kind of address, and listens on loopback only', async (t) => {
    const command = start(t, 'web :81 :82 :83 :84 :85');
    const ports = await localPorts(command);
    const hosts = command.output.includes('[::1]') ? ['127.0.0.1', '::1'] : ['127.0.0.1'];
    const expected = await swarmctl('--cluster exec shop_web.1 hostname');
    assert.equal(ports.length, 5);
    for (const port of ports)
      for (const host of hosts) assert.equal(await hostnameAt(dial(port, host)), expected);
    await assert.rejects(once(dial(ports[0], LOOPBACK), 'connect'), { code: 'ECONNREFUSED' });
    await fails(start(t, `web ${ports[0]}:81`), /another process already listens/);
    command.signal('SIGINT');
    assert.equal(await command.ended(), 0);
  });

  test('errors come at start', async (t) => {
    await fails(
      start(t, 'db :5432 :5433'),
      /shop_db.1 on worker-1: nothing listens on TCP port 5433.*\nIt listens on 5432\./,
    );
    await fails(start(t, 'cache :1'), /stack shop has no service cache; it has /);
    await fails(start(t, '--index 2 db :5432'), /no running replica 2/);
  });

  test("carries bulk data and half-closes, also to the host network of the manager's own node", async (t) => {
    for (const service of ['echo', 'node']) {
      const [port] = await localPorts(start(t, `${service} :7000`));
      await Promise.all([assertEchoes(port, 20e6), assertEchoes(port, 0)]);
    }
  });

  test('over SSH, connections up to the limit share one session', async (t) => {
    const sshd = await startSftp({
      commandPath: `${lab.file(lab.manager, 'bin')}:${process.env['PATH']}`,
    });
    t.after(() => sshd.stop());
    project.write('key', sshd.credentials.sshKey);
    project.write('known_hosts', sshd.credentials.knownHosts);
    const options = `-F /dev/null -i ${project.path}/key -o UserKnownHostsFile=${project.path}/known_hosts`;
    project.write('ssh', `#!/bin/sh\nexec ${programPath('ssh')} ${options} "$@"\n`);
    for (const file of ['key', 'ssh']) chmodSync(`${project.path}/${file}`, 0o700);
    const command = start(t, 'echo :7000', {
      SWARM_HOST: lab
        .socket(lab.manager)
        .replace('unix://', `ssh://backup-test@${LOOPBACK}:${sshd.port}`),
      SWARM_SSH_REUSE: '0',
      PATH: `${project.path}:${process.env['PATH']}`,
    });
    const [port] = await localPorts(command);
    const sockets: Socket[] = [];
    while (sockets.length < PORT_FORWARD_LIMITS.connections.max) {
      const socket = dial(port);
      await once(socket, 'data');
      sockets.push(socket);
    }
    await assert.rejects(text(dial(port)), { code: 'ECONNRESET' });
    await says(command, /the limit is 256 open connections/);
    await Promise.all(
      sockets.map(async (socket, n) => assert.equal(await text(socket.end(`${n}`)), `${n}bye\n`)),
    );
    await assertEchoes(port, 5e6);
    command.signal('SIGTERM');
    assert.equal(await command.ended(), 0);
  });

  test("psql reaches a deployer's database until the token is revoked", async () => {
    const ann = await userOf('ann', '--role deployer --stack shop');
    await fails(ann('shop_node :7000'), /permission denied.*host/);
    await fails(
      (await userOf('bob', '--role deployer --stack blog'))('shop_db :5432'),
      /permission denied/,
    );
    await fails(
      (await userOf('eve', '--role operator'))('shop_db :5432'),
      /needs the role deployer/,
    );
    const command = ann('shop_db :5432');
    const [port] = await localPorts(command);
    const client = `swarmctl run --rm -i --network host --entrypoint psql ${image('postgres')} -At postgres://shop:test@127.0.0.1:${port}`;
    const psql = lab.talk(lab.manager, ...client.split(' '));
    psql.send('SELECT 6 * 7 * 1001;\nSELECT pg_sleep(3600);\n');
    await says(psql, /^42042$/m);
    await swarmctl(`user token revoke ann ${await swarmctl('user token ls -q ann')}`);
    await says(psql, /connection to server was lost/);
    psql.end();
    await fails(command, /revoked/);
    const audit = await swarmctl('audit');
    assert.match(audit, /ann .*container\.port-forward .*shop_db\.1.* port 5432/);
    assert.match(audit, /bob .*container\.port-forward .*refused/);
  });

  test("new connections follow a restarted daemon and the task's replacement", async (t) => {
    const command = start(t, 'web :81');
    const [port] = await localPorts(command);
    const first = await hostnameAt(dial(port));
    await lab.verb('restart', 'worker-1');
    await says(command, /Lost the connection/);
    assert.equal(await hostnameAt(dial(port)), first);
    await swarmctl(
      'service update --constraint-rm node.hostname==worker-1 --constraint-add node.role==manager shop_web',
    );
    assert.notEqual(await hostnameAt(dial(port)), first);
    await says(command, /Connected to shop_web.1 on manager/);

    await swarmctl('service scale shop_web=0');
    const waiting = hostnameAt(dial(port));
    await swarmctl('service scale shop_web=1');
    assert.equal(await waiting, await swarmctl('--cluster exec shop_web.1 hostname'));
    const servers = await swarmctl('--cluster exec shop_web.1 pidof httpd');
    await swarmctl(`--cluster exec shop_web.1 kill -9 ${servers}`);
    await assert.rejects(hostnameAt(dial(port)));
    await says(command, /port 81 failed: nothing listens/);
  });

  test('a follower forwards ports and plans', async (t) => {
    await swarmctl('node promote worker-1');
    await lab.reach(lab.manager, 'worker-1');
    const [port] = await localPorts(start(t, 'node :7000', { SWARM_HOST: lab.socket('worker-1') }));
    await assertEchoes(port, 1e6);
    const dryRun = 'service update --dry-run --limit-cpu 2 shop_db';
    assert.equal(await lab.swarmctl('worker-1', ...dryRun.split(' ')), await swarmctl(dryRun));
  });

  test('a node of 0.2.0 is named', { skip: noHistory(RELEASE_0_2_0) }, async (t) => {
    const dryRun = `-H ${lab.socket(SPARE)} service create --dry-run --no-resolve-image nginx`;
    await fails(
      new Conversation(lab.file(lab.manager, 'bin/swarmctl'), dryRun.split(' '), process.env),
      /does not support --dry-run/,
    );
    await lab.swarmctl(SPARE, ...(await joinArgs(lab, SPARE, 'worker', lab.manager)));
    await swarmctl(
      `service create --name old --constraint node.hostname==${SPARE} ${image('nginx')}`,
    );
    await fails(start(t, 'old :80'), /old.1 on worker-2: upgrade that node/);
  });
});
