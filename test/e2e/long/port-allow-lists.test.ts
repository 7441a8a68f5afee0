// @covers netdriver/balancer netdriver/overlay netdriver/bridge netdriver/relay netdriver/kernel

import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { checkoutOf, noHistory } from '../../compat/checkout.ts';
import { converges, IS_IPV6, image, inUrl, Lab, lines, noLab } from '../lab.ts';
import { installOn } from '../upgrade-steps.ts';

const [MANAGER, WORKER] = ['manager', 'worker-1'];
/** The addresses of the machine outside the swarm, IPv4 first. */
const FRIEND = ['192.168.77.1', 'fd77::1'] as const;
const STRANGER = ['192.168.77.2', 'fd77::2'] as const;
const allowing = (clients: readonly string[]): string =>
  clients.map((one) => `allow=${one}`).join();
/** In ingress mode, in host mode, on an interface, through the relay, and in a range. */
const PORTS = {
  8001: 'published=8001,target=80',
  8002: 'published=8002,target=80,mode=host',
  8003: 'published=8003,target=80,iface=eth0,prefer=local',
  8004: 'published=8004,target=80,proxy-protocol=v1',
  8011: 'published=8010-8012,target=79-81',
};
const NUMBERS = Object.keys(PORTS).map(Number);

/** Keeps connecting until the file `stop` exists, and prints each target that accepted. */
const PROBE = `
const { existsSync, writeFileSync } = require('node:fs');
const [directory, targets] = [process.argv[1], JSON.parse(process.argv[2])];
setInterval(() => {
  if (existsSync(directory + '/stop')) process.exit();
  for (const target of targets) {
    const socket = require('node:net').connect({ ...target, timeout: 500 });
    socket.on('connect', () => console.log(JSON.stringify(target)));
    for (const event of ['connect', 'timeout', 'error']) socket.on(event, () => socket.destroy());
  }
  writeFileSync(directory + '/ready', '');
}, 100);`;

/** Streams to every peer, over TCP and UDP, how much it has received from the stranger. */
const STREAMER = `
const peers = new Map();
let fromStranger = 0;
const count = (address) => { if (/[.:]2$/.test(address)) fromStranger++; };
for (const init of [{ type: 'udp4' }, { type: 'udp6', ipv6Only: true }]) {
  const socket = require('node:dgram').createSocket(init).on('error', () => {});
  socket.on('message', (_, { address, port }) => {
    count(address);
    peers.set(address + port, (text) => socket.send(text, port, address, () => {}));
  }).bind(90);
}
require('node:net').createServer((socket) => {
  socket.on('data', () => count(socket.remoteAddress)).on('error', () => {});
  peers.set(socket, (text) => socket.write(text));
}).listen(90);
setInterval(() => peers.forEach((send) => send(fromStranger + '\\n')), 50);`;

/** Holds flows open, and succeeds once each of the friend's has had 40 messages with no sign of the stranger. */
const FLOWS = `
const [directory, flows] = [process.argv[1], JSON.parse(process.argv[2])];
let highest = 0;
for (const flow of flows) {
  const { host, port, localAddress, isUdp, isFriend } = flow;
  const receive = (data) => {
    const count = Number(String(data).trim().split('\\n').pop());
    flow.isOpen = true;
    flow.quiet++;
    if (!isFriend || count > highest) for (const one of flows) one.quiet = 0;
    highest = Math.max(highest, count);
    if (!flows.every((one) => one.isOpen)) return;
    require('node:fs').writeFileSync(directory + '/ready', '');
    if (flows.every((one) => !one.isFriend || one.quiet >= 40)) process.exit();
  };
  flow.quiet = 0;
  if (isUdp) {
    const socket = require('node:dgram').createSocket(host.includes(':') ? 'udp6' : 'udp4');
    socket.on('message', receive).bind(0, localAddress);
    setInterval(() => socket.send('?', port, host), 50);
  } else {
    const socket = require('node:net').connect({ host, port, localAddress }).on('data', receive);
    setInterval(() => socket.write('?'), 50);
  }
}
setTimeout(() => { console.error(JSON.stringify(flows)); process.exit(1); }, 90_000);`;

let lab: Lab;

const swarmctl = (line: string, ...rest: string[]): Promise<string> =>
  lab.swarmctl(MANAGER, ...line.split(' '), ...rest);
const publishing = (flag: string, clients: readonly string[]): string =>
  Object.values(PORTS)
    .map((port) => `${flag} ${port},${allowing(clients)}`)
    .join(' ');
const tasksOf = async (name: string): Promise<string[]> =>
  lines(await swarmctl(`service ps -q --filter desired-state=running ${name}`)).sort();
const containerOf = (name: string): Promise<string> =>
  lab.swarmctl(WORKER, 'ps', '-q', '--filter', `name=${name}`);

/** Each port on each host, from each of `sources`. The host-mode ports are the worker's. */
function targetsOf(sources: readonly string[], ports: readonly number[]) {
  return ports.flatMap((port) =>
    lab.hosts
      .filter((name) => name === WORKER || port % 100 !== 2)
      .flatMap((name) =>
        sources.map((localAddress) => {
          const host = localAddress.includes(':') ? lab.ipv6Address(name) : lab.address(name);
          return { host, port, localAddress };
        }),
      ),
  );
}

async function connects(source: string, host: string, port: number): Promise<boolean> {
  const flags = [
    '-gs',
    '--connect-timeout',
    '2',
    '-m',
    '5',
    '-o',
    '/dev/null',
    '--interface',
    source,
  ];
  const url = `http://${inUrl(host)}:${port}/`;
  return (await lab.client('curl', ...flags, '-w', '%{num_connects}', url)).stdout === '1';
}

async function untilAll(isAdmitted: boolean, targets: ReturnType<typeof targetsOf>): Promise<void> {
  await Promise.all(
    targets.map(({ host, port, localAddress }) =>
      converges(async () => {
        const message = `${localAddress} to ${host} port ${port}`;
        assert.equal(await connects(localAddress, host, port), isAdmitted, message);
      }),
    ),
  );
}

/** Runs `action` once a script of the client is ready, and returns what the script printed. */
async function besideClient(
  script: string,
  input: unknown,
  action: () => Promise<unknown>,
): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), 'allow-lists-'));
  const running = lab.client('node', '-e', script, directory, JSON.stringify(input));
  try {
    await converges(async () => assert.ok(existsSync(join(directory, 'ready'))));
    await action();
  } finally {
    writeFileSync(join(directory, 'stop'), '');
    await running;
    rmSync(directory, { recursive: true });
  }
  const { code, stdout, stderr } = await running;
  assert.equal(code, 0, stderr);
  return stdout;
}

/** No port of `db` accepts the stranger during `change`, and afterwards all accept the friend. */
async function staysClosed(change: () => Promise<unknown>): Promise<void> {
  const accepted = await besideClient(PROBE, targetsOf(STRANGER, NUMBERS), async () => {
    await change();
    await untilAll(true, targetsOf(FRIEND, NUMBERS));
  });
  assert.deepEqual([...new Set(lines(accepted))], []);
}

describe('allow lists of published ports', { skip: noLab }, () => {
  const create = (name: string, flags: string): Promise<string> =>
    swarmctl(
      `service create --name ${name} --constraint node.hostname==${WORKER} --stop-signal KILL --update-monitor 1s --restart-delay 1s ${flags} ${image('busybox')} httpd -f -h /www`,
    );

  before(async () => {
    assert.ok(!IS_IPV6, 'the test needs dual-stack hosts');
    lab = await Lab.up({ workers: 1 });
    const { stdout } = await lab.client('ip', '-o', 'address', 'show', 'to', FRIEND[0]);
    const device = stdout.split(/\s+/)[1] ?? '';
    await lab.client('ip', 'address', 'add', `${STRANGER[0]}/24`, 'dev', device);
    // Deprecated, so that the client uses it only when told to.
    await lab.client(
      'ip',
      'address',
      'add',
      `${STRANGER[1]}/64`,
      'dev',
      device,
      'nodad',
      'preferred_lft',
      '0',
    );
  });
  after(() => lab?.down());

  test('a new port never admits a stranger', async () => {
    const flags = `--label swarm.update.listen-timeout=0 ${publishing('-p', FRIEND)}`;
    await staysClosed(() => create('db', flags));
    assert.match(await swarmctl('service ls'), /\*:8001->80\/tcp \(allow 192.168.77.1\/32 \+1\)/);
  });

  test('a node admits its own processes and containers, but not other nodes', async () => {
    const task = await containerOf('db');
    for (const port of [8001, 8002]) {
      const curl = [
        'curl',
        '-sS',
        '--connect-timeout',
        '2',
        `http://${lab.address(WORKER)}:${port}/`,
      ];
      await lab.exec(WORKER, ...curl);
      await lab.inNamespace(WORKER, task, ...curl);
      await assert.rejects(lab.exec(MANAGER, ...curl), /exit code 28/);
    }
  });

  test('a list changes in place, and one of a single family refuses the other', async () => {
    const tasks = await tasksOf('db');
    await swarmctl(`service update --publish-add ${PORTS[8001]} db`);
    await untilAll(true, targetsOf(STRANGER, [8001]));
    await swarmctl(
      `service update ${publishing('--publish-add', ['192.168.77.0/24', STRANGER[0]])} db`,
    );
    await untilAll(true, targetsOf([STRANGER[0]], NUMBERS));
    await untilAll(false, targetsOf([FRIEND[1]], NUMBERS));
    await swarmctl(`service update ${publishing('--publish-add', FRIEND)} db`);
    await untilAll(false, targetsOf(STRANGER, NUMBERS));
    assert.deepEqual(await tasksOf('db'), tasks);
  });

  test('the narrower list survives a rollback, restarts and a flushed ruleset', async () => {
    await staysClosed(async () => {
      const { stderr } = await lab.trySwarmctl(MANAGER, 'service', 'rollback', 'db');
      assert.match(stderr, /keeps the current allow list of port 8001-8004/);
    });
    // Without a manager, the worker has only what it stored.
    await staysClosed(async () => {
      await lab.verb('kill', MANAGER);
      await lab.verb('kill', WORKER);
      await lab.verb('restart', WORKER);
      await untilAll(true, targetsOf(FRIEND, [8001, 8002]));
      await lab.verb('restart', MANAGER);
    });
    await staysClosed(async () => {
      for (const host of lab.hosts) await lab.exec(host, 'nft', 'flush', 'ruleset');
    });
  });

  test('a Docker client that replaces the tasks keeps the lists, as does a reboot', async () => {
    await staysClosed(async () => {
      const update = ['service', 'update', '--no-resolve-image', '--env-add', 'A=1', 'db'];
      const { code, stderr } = await lab.docker(MANAGER, update);
      assert.equal(code, 0, stderr);
    });
    await staysClosed(async () => {
      await lab.verb('poweroff', WORKER);
      await lab.verb('restart', WORKER);
    });
  });

  test("a label stops a stranger's established flows, and leaves the friend's and the task", async (t) => {
    const ports = ['tcp', 'udp'].flatMap((protocol) => [
      `-p published=8101,target=90,protocol=${protocol}`,
      `-p published=8102,target=90,protocol=${protocol},mode=host`,
    ]);
    await create('stream', `-d ${ports.join(' ')}`);
    t.after(() => swarmctl('service rm stream'));
    const task = await converges(async () => (await containerOf('stream')) || assert.fail());
    const start = `nsenter --net=/run/netns/${task} node -e "$0" </dev/null >/dev/null 2>&1 & echo $!`;
    const pid = await lab.exec(WORKER, 'sh', '-c', start, STREAMER);
    t.after(() => lab.exec(WORKER, 'sh', '-c', `kill ${pid}`));
    const targets = targetsOf([...FRIEND, ...STRANGER], [8101, 8102]);
    await untilAll(true, targets);
    const flows = targets.flatMap((target) =>
      [false, true].map((isUdp) => ({
        ...target,
        isUdp,
        isFriend: target.localAddress.endsWith('1'),
      })),
    );
    await besideClient(FLOWS, flows, async () => {
      const label = `swarm.ports.allow=8101-8102=${FRIEND.join()}`;
      const { code, stderr } = await lab.docker(MANAGER, [
        'service',
        'update',
        '-d',
        '--no-resolve-image',
        '--label-add',
        label,
        'stream',
      ]);
      assert.equal(code, 0, stderr);
    });
    // The container started with open ports, and its daemon publishes them before the agent runs.
    const accepted = await besideClient(PROBE, targetsOf(STRANGER, [8101, 8102]), async () => {
      await lab.verb('kill', WORKER);
      await lab.verb('restart', WORKER);
      await untilAll(true, targetsOf(FRIEND, [8101, 8102]));
    });
    assert.deepEqual([accepted, await containerOf('stream')], ['', task]);
  });

  test('a trace names the list', async () => {
    const { stdout } = await lab.trySwarmctl(
      MANAGER,
      'network',
      'trace',
      MANAGER,
      `${lab.address(WORKER)}:8001`,
    );
    assert.match(stdout, /not in the allow list of the published port/);
  });

  test('a port that opens on a second, public address gets a warning', async () => {
    const plan = async (port: string): Promise<string> => {
      const { stdout, stderr } = await lab.trySwarmctl(
        MANAGER,
        'service',
        'update',
        '--dry-run',
        '--publish-add',
        port,
        'db',
      );
      return stdout + stderr;
    };
    assert.doesNotMatch(await plan('5432:5432'), /everyone/);
    await lab.exec(WORKER, 'ip', 'address', 'add', '203.0.113.5/32', 'dev', 'eth0');
    await converges(async () =>
      assert.match(
        await plan('5432:5432'),
        /5432\/tcp to everyone .* 203.0.113.5 \(node worker-1\)/,
      ),
    );
  });

  test('the filter goes with the last list', async (t) => {
    await swarmctl('service scale db=0');
    t.after(() => swarmctl('service scale db=1'));
    for (const host of lab.hosts) {
      await converges(async () =>
        assert.doesNotMatch(await lab.exec(host, 'nft', 'list', 'chains'), /allow_lists/),
      );
    }
  });

  test('a node of 0.3.0 publishes none of the ports', { skip: noHistory('372e0c89') }, async () => {
    await lab.verb('add', 'worker', '--bare');
    const old = '192.168.77.13';
    await installOn(lab, 'worker-2', checkoutOf('372e0c89'));
    const token = await swarmctl('join-token -q worker');
    await lab.swarmctl(
      'worker-2',
      'join',
      '--token',
      token,
      '--advertise-addr',
      old,
      `${lab.address(MANAGER)}:2377`,
    );
    await create('open', '-p 8200:80');
    await converges(async () => assert.ok(await connects(STRANGER[0], old, 8200)));
    await swarmctl(
      'service update -d --constraint-rm node.hostname==worker-1 --constraint-add node.hostname==worker-2 --update-order start-first db',
    );
    await converges(async () =>
      assert.match(await swarmctl('service ps --no-trunc db'), /allow= require an upgrade/),
    );
    for (const port of NUMBERS) assert.ok(!(await connects(STRANGER[0], old, port)), `${port}`);
    await assert.rejects(
      swarmctl('service update --publish-add published=8200,target=80,allow=10.0.0.1 open'),
      /allow= requires feature level 4 on all nodes: upgrade worker-2/,
    );
  });
});
