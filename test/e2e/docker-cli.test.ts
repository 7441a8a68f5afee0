import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { converges, image, Lab, lines, noLab, QUICK } from './lab.ts';
import { Traffic } from './traffic.ts';

/** The real docker CLI, pointed at our sockets with -H, does what it does with Docker. */
const skip = noLab;
let lab: Lab;

before(async () => {
  if (!skip) lab = await Lab.up({ workers: 1, swarm: false });
});
after(async () => {
  await lab?.down();
});

const docker = (host: string, ...args: string[]) => lab.exec(host, 'docker', ...args);

test('version and info', { skip }, async () => {
  const version = await docker('manager', 'version');
  assert.match(version, /Server/);
  assert.match(version, /API version:\s+1\.50/);
  assert.match(await docker('manager', 'info'), /Swarm: inactive/);
});

test('swarm init, join and node ls', { skip }, async () => {
  const output = await docker('manager', 'swarm', 'init', '--advertise-addr', '192.168.77.11');
  assert.match(output, /Swarm initialized: current node \(\w{25}\) is now a manager\./);
  const join = /docker (swarm join --token \S+ \S+)/.exec(output)?.[1] ?? '';
  assert.match(
    await docker('worker-1', ...join.split(' ')),
    /This node joined a swarm as a worker\./,
  );
  const nodes = lines(
    await docker('manager', 'node', 'ls', '--format', '{{.Hostname}} {{.Status}}'),
  );
  assert.deepEqual(nodes, ['manager Ready', 'worker-1 Ready']);
  const info = await docker('manager', 'info');
  assert.match(info, /Swarm: active/);
  assert.match(info, /Is Manager: true/);
  assert.match(info, /Default Address Pool: 10\.0\.0\.0\/8/);
  assert.match(await docker('manager', 'node', 'inspect', '--pretty', 'self'), /Leader:\s+Yes/);
});

test('network create, ls, inspect', { skip }, async () => {
  const id = await docker('manager', 'network', 'create', '-d', 'overlay', '--attachable', 'net');
  assert.match(id, /^\w{25}$/);
  assert.match(await docker('manager', 'network', 'ls'), /net\s+overlay\s+swarm/);
  const [network] = JSON.parse(await docker('manager', 'network', 'inspect', 'net'));
  assert.deepEqual(network.IPAM.Config, [{ Subnet: '10.0.1.0/24', Gateway: '10.0.1.1' }]);
});

test('service create converges with the CLI’s own progress', { skip }, async () => {
  const create = ['service', 'create', '--name', 'web', '--replicas', '2', '--publish', '8080:80'];
  const output = await docker('manager', ...create, ...QUICK, '--network', 'net', image('whoami'));
  assert.match(output, /overall progress: 2 out of 2 tasks/);
  assert.match(output, /verify: Service (\w{25} )?converged/);
  assert.match(await docker('manager', 'service', 'ls'), /web\s+replicated\s+2\/2/);
  assert.match(await docker('manager', 'service', 'ps', 'web'), /web\.1 .* Running/);
  assert.match(await docker('manager', 'service', 'inspect', '--pretty', 'web'), /Replicas:\s+2/);
  await converges(async () =>
    assert.match(await lab.http('worker-1', 8080), /client=192\.168\.77\.1/),
  );
});

test('service scale, update and logs', { skip }, async () => {
  assert.match(await docker('manager', 'service', 'scale', 'web=3'), /web scaled to 3/);
  const update = ['service', 'update', '--env-add', 'A=b', '--update-parallelism', '3'];
  assert.match(await docker('manager', ...update, '--update-monitor', '2s', 'web'), /converged/);
  await docker(
    'manager',
    'service',
    'create',
    '--name',
    'talker',
    ...QUICK,
    '--replicas',
    '2',
    image('busybox'),
    'sh',
    '-c',
    'while true; do echo talking; sleep 1; done',
  );
  await converges(async () => {
    const logs = await docker('manager', 'service', 'logs', 'talker');
    assert.match(logs, /talker\.1\.\w+@\S+\s+\| talking/);
    assert.match(logs, /talker\.2\.\w+@\S+\s+\| talking/);
  });
});

test('an update loses no request, though its servers listen late and have no health check', {
  skip,
}, async () => {
  const create = ['service', 'create', '--name', 'late', '--replicas', '2', '-p', '8081:80'];
  const serve = 'echo hi > /tmp/index.html; sleep 2; exec httpd -f -p 80 -h /tmp';
  const options = ['--stop-grace-period', '1s', '--update-monitor', '0s'];
  await docker('manager', ...create, ...options, image('busybox'), 'sh', '-c', serve);
  assert.match(await lab.http('manager', 8081), /hi/);
  const traffic = new Traffic(lab, { hosts: lab.hosts, port: 8081 });
  await docker('manager', 'service', 'update', '--force', 'late');
  const { sent, failed } = await traffic.stop();
  assert.ok(sent > 10, `${sent} requests were sent`);
  assert.deepEqual(failed, []);
  await docker('manager', 'service', 'rm', 'late');
});

test('a service on the network host sees the interfaces of its node', { skip }, async () => {
  const create = ['service', 'create', '-d', '--name', 'onhost', '--network', 'host'];
  const there = ['--constraint', 'node.hostname==worker-1', image('busybox')];
  await docker('manager', ...create, ...QUICK, ...there, 'sh', '-c', 'ip address; sleep 3600');
  await converges(async () => {
    const logs = await docker('manager', 'service', 'logs', '--raw', 'onhost');
    assert.match(logs, /inet 192\.168\.77\.12\//);
  });
  await docker('manager', 'service', 'rm', 'onhost');
});

test('service rm and network rm', { skip }, async () => {
  await docker('manager', 'service', 'rm', 'web', 'talker');
  await converges(() => docker('manager', 'network', 'rm', 'net'));
  assert.equal(await docker('manager', 'service', 'ls', '-q'), '');
});

test('run, ps, exec, logs, stop, rm, pull, images', { skip }, async () => {
  assert.match(await docker('worker-1', 'pull', image('alpine')), /Status: /);
  assert.match(await docker('worker-1', 'images'), /192\.168\.77\.1:5000\/alpine\s+latest/);
  const script = 'echo out; echo err >&2; sleep 3600';
  const id = await docker(
    'worker-1',
    'run',
    '-d',
    '--name',
    'c1',
    image('alpine'),
    'sh',
    '-c',
    script,
  );
  assert.match(id, /^[0-9a-f]{64}$/m);
  assert.match(await docker('worker-1', 'ps'), /c1$/m);
  await converges(async () => assert.match(await docker('worker-1', 'logs', 'c1'), /^out$/m));
  assert.equal(await docker('worker-1', 'exec', 'c1', 'echo', 'inside'), 'inside');
  const failed = await lab.tryExec('worker-1', 'docker', 'exec', 'c1', 'sh', '-c', 'exit 7');
  assert.equal(failed.code, 7);
  assert.equal(await docker('worker-1', 'run', '--rm', image('alpine'), 'echo', 'once'), 'once');
  const exit = await lab.tryExec(
    'worker-1',
    'docker',
    'run',
    '--rm',
    image('alpine'),
    'sh',
    '-c',
    'exit 3',
  );
  assert.equal(exit.code, 3);
  assert.equal(await docker('worker-1', 'stop', '-t', '1', 'c1'), 'c1');
  assert.match(await docker('worker-1', 'ps', '-a'), /Exited \(137\)/);
  assert.equal(await docker('worker-1', 'rm', 'c1'), 'c1');
});

test('an image of one’s own: build, a service of it on every node, push', {
  skip,
}, async () => {
  const folder = await mkdtemp(join(tmpdir(), 'app-'));
  try {
    const dockerfile = `FROM ${image('alpine')}\nCOPY word /\nRUN echo built >> /word\nCMD cat /word; sleep 3600`;
    await writeFile(join(folder, 'Dockerfile'), dockerfile);
    await writeFile(join(folder, 'word'), 'copied ');
    for (const client of ['docker', 'swarmctl']) {
      const run = (...args: string[]) => lab.exec('manager', client, ...args);
      const name = `${client}-app`;
      assert.match(await run('build', '-t', name, folder), /Successfully tagged \S+-app:latest/);
      // No registry has it.
      await run('service', 'create', ...QUICK, '--name', client, '--mode', 'global', name);
      await converges(async () => {
        const logs = lines(await run('service', 'logs', '--raw', client));
        assert.deepEqual(logs, ['copied built', 'copied built']);
      });
      await run('service', 'rm', client);
      await run('tag', name, image(name));
      assert.match(await run('push', image(name)), /latest: digest: sha256:/);
    }
  } finally {
    await rm(folder, { recursive: true });
  }
});

test('cp, export, commit and build keep capabilities and names that are not UTF-8', {
  skip,
}, async () => {
  const dir = await mkdtemp(join(tmpdir(), 'files-'));
  const sh = (script: string) => lab.exec('manager', 'sh', '-ec', `cd ${dir}; ${script}`);
  try {
    await sh(`mkdir -p context/files; cd context/files
      echo 1 >"$(printf 'a\\344')"; echo 2 >"$(printf 'a\\366')"; ln -s "$(printf 'a\\366')" link
      echo >ping; setcap cap_net_raw+ep ping`);
    await writeFile(join(dir, 'context/Dockerfile'), `FROM ${image('alpine')}\nCOPY files /files`);
    for (const client of ['docker', 'swarmctl']) {
      await sh(`mkdir ${client}; cd ${client}; mkdir copied exported committed built
        ${client} create --name copied ${image('alpine')}
        ${client} cp ../context/files copied:/
        docker export copied | tar -x --xattrs --xattrs-include='*' -C exported files
        docker commit copied committed
        ${client} build --no-cache -t built ../context
        for name in committed built; do ${client} create --name $name $name; done
        for name in copied committed built; do ${client} cp $name:/files $name; ${client} rm $name; done`);
      for (const copy of ['copied', 'exported', 'committed', 'built']) {
        const found = await sh(`cd ${client}/${copy}/files; cat a* link; getcap ping`);
        assert.deepEqual(
          [client, copy, ...lines(found)],
          [client, copy, '1', '2', '2', 'ping cap_net_raw=ep'],
        );
      }
    }
  } finally {
    await rm(dir, { recursive: true });
  }
});

test('a bridge of the swarm is one on each node', { skip }, async () => {
  await docker('manager', 'network', 'create', '--scope', 'swarm', '-d', 'bridge', 'here');
  const create = ['service', 'create', '--name', 'pair', '--replicas', '4', '--network', 'here'];
  const loop = 'while :; do ping -c 1 -W 1 pair && echo found; sleep 1; done';
  await docker('manager', ...create, ...QUICK, image('busybox'), 'sh', '-c', loop);
  for (const host of lab.hosts) {
    const [network] = JSON.parse(await docker(host, 'network', 'inspect', 'here'));
    assert.equal(network.Scope, 'swarm');
    assert.match(network.IPAM.Config[0].Subnet, /^172\./);
    assert.equal(Object.keys(network.Containers).length, 2);
  }
  await converges(async () => {
    assert.match(await docker('manager', 'service', 'logs', 'pair'), /found/);
  });
  await docker('manager', 'service', 'rm', 'pair');
  await converges(() => docker('manager', 'network', 'rm', 'here'));
  await converges(async () => {
    assert.doesNotMatch(await docker('worker-1', 'network', 'ls'), /\bhere\b/);
  });
});
