import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { before, test } from 'node:test';
import { Capture } from '../../unit/netdriver/overlay/capture.ts';
import { converges, LAB_NAME, Lab, lines } from '../lab.ts';

/** Modules that the kernel is not given while they are named there: see `machine-start`. */
const LACKS = '/run/lacks';
const ENCRYPTION = 'xfrm-type wireguard';
const PORT = 8080;
const NETWORKS = { plain: [], esp: ['encrypted'], wireguard: ['encrypted=wireguard'] };
/** Part of what tasks answer. */
const TEXT = 'everybody-knows';

let lab: Lab;
const hosts = ['manager', 'worker-1'];

async function docker(host: string, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await lab.docker(host, args);
  assert.equal(code, 0, `docker ${args.join(' ')} on ${host}: ${stderr}`);
  return stdout;
}

/** An image of one static program: nothing but the kernels keeps tasks from starting. */
async function importImage(host: string): Promise<void> {
  const start = `CMD ["busybox", "httpd", "-f", "-p", "80", "-h", "/etc"]`;
  await docker(host, 'import', '--change', start, '/tmp/image.tar', 'web');
}

/** What the one container of a host says of itself. */
async function container(host: string, format: string): Promise<string> {
  return docker(host, 'inspect', '--format', format, (await docker(host, 'ps', '-q')).trim());
}

/** A command in the container of a host. To enter it takes a fraction of what `docker exec` does here. */
async function inside(host: string): Promise<string[]> {
  return ['nsenter', '-t', await container(host, '{{.State.Pid}}'), '-n', '-m', '-r', 'busybox'];
}

const captureSwitch = () => new Capture(`/run/netns/${LAB_NAME}-lab-net`);
const isReadable = (frames: readonly Buffer[]) => frames.some((frame) => frame.includes(TEXT));

before(async () => {
  writeFileSync(LACKS, ENCRYPTION);
  const image = `mkdir -p /tmp/image/bin && cd /tmp/image && cp /bin/busybox bin && tar -cf /tmp/image.tar .`;
  execFileSync('sh', ['-c', image]);
  lab = await Lab.up({ workers: 1, registry: false, swarm: false });
  await lab.makeSwarm(['--dispatcher-heartbeat', '1m']).catch((error: Error) => {
    // That is what the engine says after 20 seconds.
    if (!error.message.includes('will continue in the background')) throw error;
  });
  await converges(async () => {
    const nodes = lines(await docker('manager', 'node', 'ls', '--format', '{{.Status}}'));
    assert.deepEqual(nodes, ['Ready', 'Ready']);
  });
  await Promise.all(hosts.map(importImage));
});

test('nodes whose kernels cannot encrypt get no task, and it says why', async () => {
  const attached: string[] = [];
  for (const [name, options] of Object.entries(NETWORKS)) {
    const opts = options.flatMap((option) => ['--opt', option]);
    await docker('manager', 'network', 'create', '-d', 'overlay', ...opts, name);
    attached.push('--network', `name=${name},alias=web-${name}`);
  }
  const where = ['--replicas', '2', '--replicas-max-per-node', '1', '--publish', `${PORT}:80`];
  const create = ['service', 'create', '--detach', '--no-resolve-image', '--name', 'web'];
  const hostname = ['--hostname', `${TEXT}-{{.Node.Hostname}}`];
  await docker('manager', ...create, ...hostname, ...where, ...attached, 'web');
  await converges(async () => {
    const tasks = await docker('manager', 'service', 'ps', '--no-trunc', 'web');
    assert.match(tasks, /no kernel that can encrypt overlay traffic on 2 nodes/);
  });
});

test('when the kernels can, the tasks start and reach each other, and nobody on the way reads it', async () => {
  rmSync(LACKS);
  await Promise.all(hosts.map((host) => lab.verb('restart', host)));
  await converges(async () => {
    const tasks = await docker('manager', 'service', 'ps', '--format', '{{.CurrentState}}', 'web');
    assert.equal(tasks.match(/^Running/gm)?.length, 2, tasks);
  });
  const names = hosts.map((host) => `${TEXT}-${host}`);
  const answers = async (host: string, network: string) => {
    const ask = `for i in 1 2 3 4; do busybox wget -qO- http://web-${network}/hostname; done`;
    const shell = [...(await inside(host)), 'sh', '-c', ask];
    const heard = new Set<string>();
    await converges(async () => {
      for (const line of lines(await lab.exec(host, ...shell))) heard.add(line);
      assert.deepEqual([...heard].sort(), names);
    });
  };
  for (const [network, options] of Object.entries(NETWORKS)) {
    const capture = captureSwitch();
    await Promise.all(hosts.map((host) => answers(host, network)));
    assert.equal(isReadable(capture.end()), options.length === 0, network);
  }
  for (const host of hosts) {
    const url = `http://${lab.address(host)}:${PORT}/hostname`;
    await converges(async () => {
      assert.match((await lab.client('curl', '-sS', url)).stdout, new RegExp(TEXT));
    });
  }
});

test('the doctor tells since when nodes exchange encrypted packets', async () => {
  for (const network of ['esp', 'wireguard']) {
    await converges(async () => {
      const said = await lab.swarmctl('manager', 'network', 'doctor', network);
      for (const host of hosts) {
        assert.match(said, new RegExp(`^${host}: encrypted with 1 other node since 20`, 'm'));
      }
    });
  }
});

test('the managers change the keys, and no packet is lost', async (t) => {
  const keyOf = async (host: string) =>
    /reqid (\d+)/.exec(await lab.exec(host, 'ip', 'xfrm', 'policy', 'list', 'dir', 'out'))?.[1];
  const old = await keyOf('manager');
  const address = await container('manager', '{{.NetworkSettings.Networks.esp.IPAddress}}');
  const ping = lab.talk('worker-1', ...(await inside('worker-1')), 'ping', '-i', '0.1', address);
  const answered = () => Array.from(ping.output.matchAll(/seq=(\d+) /g), ([, seq]) => Number(seq));
  await converges(async () => assert.ok(answered().length > 0, ping.output));
  // The clock is the guest's own. A manager that starts finds its keys too old then.
  execFileSync('date', ['--set', '+13 hours']);
  await lab.verb('restart', 'manager');
  await converges(async () => {
    for (const host of hosts) assert.notEqual((await keyOf(host)) ?? old, old, host);
  });
  const enough = answered().length + 300;
  await converges(async () => assert.ok(answered().length > enough));
  const heard = new Set(answered());
  const lost = [...Array(Math.max(...heard)).keys()].filter((seq) => !heard.has(seq));
  t.diagnostic(`${heard.size} pings were answered`);
  assert.deepEqual(lost, []);
});
