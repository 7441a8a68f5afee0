// @covers swarmd/diagnostics netdriver/diagnostics netdriver/description swarmctl/commands/network

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { type CommandResult, converges, image, Lab, noLab } from '../lab.ts';

/** Breaks the network in many different ways, and checks that `network trace` names each cause. */
const skip = noLab;
let lab: Lab;

const OVERLAYS = ['app', 'back'];

before(async () => {
  if (skip) return;
  lab = await Lab.up();
  const { manager } = lab;
  for (const name of OVERLAYS) {
    await lab.swarmctl(manager, 'network', 'create', '-d', 'overlay', '--attachable', name);
  }
  const on = (host: string) => ['--constraint', `node.hostname==${host}`];
  const create = (name: string, ...args: string[]) =>
    lab.swarmctl(manager, 'service', 'create', '-q', '--name', name, ...args);
  const whoami = image('whoami');
  await create('web', '--network', 'app', '-p', '8080:80', ...on('worker-1'), whoami);
  await create('lone', '--network', 'back', ...on('worker-2'), whoami);
  const sleeper = [image('busybox'), 'sleep', '1000000'];
  const run = (name: string, ...args: string[]) =>
    lab.swarmctl(manager, 'run', '-d', '--name', name, ...args, ...sleeper);
  await run('client', '--network', 'app');
  await run('free', '--network', 'app', '--cap-add', 'NET_ADMIN');
  await run('hermit', '--network', 'none');
  await run('lost', '--network', 'app');
  await run('misled', '--network', 'app');
  await run('neighbour', '--network', 'back');
  await converges(() => traced(['client', 'web:80'], /The destination is reachable\.$/));
});
after(async () => {
  await lab?.down();
});

function trace(...args: string[]): Promise<CommandResult> {
  return lab.trySwarmctl(lab.manager, 'network', 'trace', ...args);
}

function doctor(...args: string[]): Promise<CommandResult> {
  return lab.trySwarmctl(lab.manager, 'network', 'doctor', ...args);
}

async function traced(args: readonly string[], wanted: RegExp, exit = 0): Promise<void> {
  told(await trace(...args), wanted, exit);
}

/** Joins wrapped sentences; each hop keeps its own line and mark. */
function told({ code, stderr, stdout }: CommandResult, wanted: RegExp, exit: number): void {
  assert.match(stdout.replace(/\n +(?!ok|FAILS|\?| )/g, ' '), wanted, stderr);
  assert.equal(code, exit, stdout);
}

const mustFail = (args: readonly string[], wanted: RegExp) => traced(args, wanted, 1);

test('containers, nodes and external clients reach a service', { skip }, async () => {
  await traced(['client', 'web:80'], /web resolves to 10\.0\.1\.2.*\n.*\n.*balancer on manager/s);
  await traced(['client', 'web'], /web\.1 on worker-1: .* responds/);
  await traced(['outside', 'web'], /responding nodes: manager, worker-1, worker-2\n/);
  await traced(['worker-2', ':8080'], /target port 80, cross-node: connected/);
  await traced(['-6', 'client', 'worker-1'], /fd77::12: responds/);
  await traced(['-6', 'outside', 'web'], /target port 80, cross-node: connected/);
  const { stdout } = await trace('client', 'web:80', '--format', 'json');
  assert.equal(JSON.parse(stdout).reached, 'yes');
});

test('wrong names, networks and ports are diagnosed', { skip }, async () => {
  await mustFail(['client', 'nobody:80'], /- client on manager cannot resolve nobody/);
  await mustFail(
    ['client', 'lone:80'],
    /attached to network app, and .* to network back: they share no network/,
  );
  await mustFail(
    ['client', 'web:81'],
    /- web\.1 is not listening on 81\/tcp; it listens on 80\/tcp/,
  );
  await mustFail(['hermit', 'web:80'], /- hermit on manager has no network: .*--network none/);
  await mustFail(['outside', 'lone:80'], /- Service lone does not publish port 80\/tcp/);
  await mustFail(['-6', 'client', 'web:80'], /- web has no IPv6 address/);
  await mustFail(
    ['manager', '10.0.1.2:80'],
    /- 10\.0\.1\.2 belongs to overlay network app, to which/,
  );
  await mustFail(['outside', 'worker-1:9'], /- Port 9\/tcp is not published on worker-1/);
});

test('a port that answers nowhere, and one that a host process holds, are reported', {
  skip,
}, async () => {
  const publish = (...args: string[]) =>
    lab.trySwarmctl(lab.manager, 'service', 'update', '-d', ...args, 'web');
  await publish('--publish-add', '8083:81');
  const closed =
    /8083\/tcp of web does not respond through any node\. web\.1 is not listening on 81\/tcp; it listens on 80\/tcp/;
  await converges(async () => told(await doctor(), closed, 1));
  const script = `require('net').createServer().listen(8084); setTimeout(process.exit, 120000)`;
  const pid = await lab.exec(
    'worker-1',
    'sh',
    '-c',
    `"$0" -e "$1" >/dev/null 2>&1 & echo $!`,
    process.execPath,
    script,
  );
  try {
    await converges(async () => assert.match(await lab.exec('worker-1', 'ss', '-ltn'), /:8084/));
    const warning = /Published port 8084\/tcp is already in use on node worker-1:/;
    assert.match((await publish('--publish-add', '8084:80')).stderr, warning);
    for (const command of [['service', 'ls'], ['service', 'ps', 'web'], ['info']]) {
      await converges(async () =>
        assert.match((await lab.trySwarmctl(lab.manager, ...command)).stderr, warning),
      );
    }
    told(await doctor(), /worker-1: Published port 8084\/tcp is already in use/, 1);
    await publish('--publish-rm', '81', '--publish-rm', 'published=8084,target=80');
    await converges(async () =>
      assert.doesNotMatch((await lab.trySwarmctl(lab.manager, 'info')).stderr, warning),
    );
  } finally {
    await lab.exec('worker-1', 'sh', '-c', `kill ${pid.trim()}`);
  }
});

test('an internal network and an overlapping host route are named', { skip }, async () => {
  await lab.swarmctl(lab.manager, 'network', 'create', '--internal', 'closed');
  const sleeper = [image('busybox'), 'sleep', '1000'];
  await lab.swarmctl(lab.manager, 'run', '-d', '--name', 'shut', '--network', 'closed', ...sleeper);
  await lab.exec(lab.manager, 'ip', 'route', 'add', '10.0.1.192/26', 'via', '192.168.77.1');
  await Promise.all([
    mustFail(['shut', '192.168.77.1:5000'], /only to --internal networks \(closed\)/),
    mustFail(['client', '10.0.1.200:80'], /network app overlaps the route to 10\.0\.1\.192\/26/),
  ]);
  await lab.exec(lab.manager, 'ip', 'route', 'del', '10.0.1.192/26');
});

test('the host firewall rule that drops packets is named', { skip }, async () => {
  const rule = ['INPUT', '-p', 'udp', '--dport', '4789', '-j', 'DROP'];
  await lab.exec('worker-1', 'iptables', '-I', ...rule);
  const named = /- The rule "udp dport 4789 drop" in chain INPUT of table ip filter on worker-1/;
  await mustFail(['client', 'web:80'], named);
  await lab.exec('worker-1', 'iptables', '-D', ...rule);
  const iptables = (...args: string[]) => lab.exec('worker-2', 'iptables', ...args);
  await iptables('-N', 'DOCKER-USER');
  await iptables('-I', 'FORWARD', '-j', 'DOCKER-USER');
  await iptables('-I', 'DOCKER-USER', '-p', 'tcp', '--dport', '8080', '-j', 'DROP');
  await mustFail(
    ['outside', 'web'],
    /no response from worker-2\n.*chain DOCKER-USER of .* on worker-2/s,
  );
  const port = /Port 8080\/tcp of web does not respond through worker-2\..* chain DOCKER-USER/;
  await converges(async () => told(await doctor(), port, 1));
  await iptables('-F');
});

test('the doctor traces causes, and checks control ports in each direction', {
  skip,
}, async () => {
  const chain = 'add chain netdev guard out { type filter hook egress device eth0 priority 0; }';
  const dropping = 'add rule netdev guard out udp dport 4789 drop';
  await lab.exec('worker-1', 'nft', `add table netdev guard; ${chain}; ${dropping}`);
  const named = /"udp dport 4789 drop" in chain out of table netdev guard on worker-1 drops/;
  told(await doctor(), named, 1);
  await mustFail(['client', 'web:80'], named);
  await lab.exec('worker-1', 'nft', 'delete', 'table', 'netdev', 'guard');
  const neighbour = ['192.168.77.13', 'dev', 'eth0'];
  const wrong = ['lladdr', '02:00:00:00:00:01', 'nud', 'permanent'];
  await lab.exec('worker-1', 'ip', 'neigh', 'replace', ...neighbour, ...wrong);
  told(
    await doctor(),
    /between worker-1 and worker-2\. worker-1 has a permanent neighbour .*77\.13/,
    1,
  );
  await lab.exec('worker-1', 'ip', 'neigh', 'del', ...neighbour);
  const rule = ['OUTPUT', '-p', 'tcp', '--dport', '7946', '-j', 'DROP'];
  await lab.exec('worker-1', 'iptables', '-I', ...rule);
  const closed = /- worker-1 cannot connect to port 7946\/tcp on manager, .* in chain OUTPUT/;
  told(await doctor(), closed, 1);
  await lab.exec('worker-1', 'iptables', '-D', ...rule);
  await converges(async () => told(await doctor(), /No problems found/, 0));
});

test('the doctor checks DNS names and VIPs from a task', { skip }, async () => {
  const balancer = `lb_${(await lab.networkId('manager', 'app')).slice(0, 9)}`;
  const task = (await lab.swarmctl('worker-2', 'ps', '-q', '-f', 'name=lone.')).slice(0, 12);
  const breakages = [
    {
      ...{ network: 'app', host: 'worker-1', netns: balancer, hook: 'forward' },
      cause:
        /web\.1 on worker-1 gets no response from web\.app .* table inet wall on the load balancer/,
    },
    {
      ...{ network: 'back', host: 'worker-2', netns: task, hook: 'input' },
      cause: /The embedded DNS server of lone\.1 on worker-2 does not respond/,
    },
  ];
  await Promise.all(
    breakages.map(async ({ cause, hook, host, netns, network }) => {
      const nft = (script: string) => lab.inNamespace(host, netns, 'nft', script);
      await nft(`table inet wall { chain c { type filter hook ${hook} priority 0; drop; }; }`);
      await converges(async () => told(await doctor(network), cause, 1));
      await nft('delete table inet wall');
      await converges(async () => told(await doctor(network), /No problems found/, 0));
    }),
  );
});

test('blocked packets and a low MTU on the underlay are diagnosed', { skip }, async () => {
  await lab.client(
    'nft',
    'add table bridge fw; ' +
      'add chain bridge fw f { type filter hook forward priority 0; }; ' +
      'add rule bridge fw f udp dport 4789 drop',
  );
  const lost = /- Overlay packets leave manager but do not arrive at worker-1\..*4789/;
  await mustFail(['client', 'web:80'], lost);
  await lab.client('nft', 'delete', 'table', 'bridge', 'fw');
  const mtu = (bytes: string) => lab.client('ip', 'link', 'set', 'h-worker-1', 'mtu', bytes);
  await mtu('1400');
  await mustFail(
    ['client', 'web:80'],
    /- Packets larger than 13\d\d bytes are lost between .* MTU is 1450/,
  );
  await mtu('1500');
});

interface Breakage {
  readonly host: string;
  /** Absent for the host namespace. */
  readonly namespace?: string;
  readonly breaks: string;
  readonly mends: string;
  readonly args: readonly string[];
  readonly cause: RegExp;
}

/** Applies the faults of a round together, since none is on the path of another. */
async function brokenAtOnce(round: readonly Breakage[]): Promise<void> {
  const each = (what: 'breaks' | 'mends') =>
    Promise.all(
      round.map(({ host, namespace, [what]: command }) =>
        namespace
          ? lab.inNamespace(host, namespace, 'sh', '-c', command)
          : lab.exec(host, 'sh', '-c', command),
      ),
    );
  await each('breaks');
  try {
    await Promise.all(round.map(({ args, cause }) => mustFail(args, cause)));
  } finally {
    await each('mends');
  }
}

const netnsOf = async (container: string): Promise<string> =>
  (await lab.swarmctl('manager', 'ps', '-q', '-f', `name=${container}`)).slice(0, 12);

/** A rule on a bridge that drops connections to a port. */
function wall(port: number): Pick<Breakage, 'breaks' | 'mends'> {
  const chain = 'add chain bridge wall c { type filter hook forward priority 0; }';
  const rule = `add rule bridge wall c tcp dport ${port} drop`;
  return {
    breaks: `nft 'add table bridge wall; ${chain}; ${rule}'`,
    mends: 'nft delete table bridge wall',
  };
}

test('foreign routes, rules, sysctls and files are diagnosed on each part of the path', {
  skip,
}, async () => {
  const back = await lab.networkId('manager', 'back');
  const ingress = await lab.networkId('manager', 'ingress');
  const [manager, other] = ['manager', 'worker-2'];
  const file = (name: string, line: string) => ({
    breaks: `swarmctl exec misled sh -c 'cp /etc/${name} /tmp; echo ${line} > /etc/${name}'`,
    mends: `swarmctl exec misled sh -c 'cat /tmp/${name} > /etc/${name}'`,
  });
  await brokenAtOnce([
    {
      ...{ host: manager, namespace: await netnsOf('lost'), args: ['lost', 'web:80'] },
      breaks: 'ip route add blackhole 10.0.1.2',
      mends: 'ip route del blackhole 10.0.1.2',
      cause: /- lost on manager cannot send to 10\.0\.1\.2: a blackhole route matches/,
    },
    {
      ...{ host: manager, namespace: `lb_${back.slice(0, 9)}`, args: ['neighbour', 'lone:80'] },
      breaks: 'ip route add 10.0.2.0/25 via 10.0.2.1',
      mends: 'ip route del 10.0.2.0/25',
      cause:
        /- A route on the load balancer on manager sends packets for \S+ to the router 10\.0\.2\.1/,
    },
    {
      ...{ host: manager, args: ['misled', 'web:80'] },
      ...file('resolv.conf', 'nameserver 192.0.2.9'),
      cause: /- misled .* its \/etc\/resolv\.conf has nameserver 192\.0\.2\.9/,
    },
    {
      ...{ host: other, namespace: `1-${ingress.slice(0, 10)}`, args: ['outside', 'web'] },
      ...wall(8080),
      cause: /chain c of table bridge wall on network ingress on worker-2 drops/,
    },
  ]);
  await brokenAtOnce([
    {
      ...{ host: other, namespace: `1-${back.slice(0, 10)}`, args: ['neighbour', 'lone:80'] },
      ...wall(80),
      cause: /chain c of table bridge wall on network back on worker-2 drops/,
    },
    {
      ...{ host: manager, args: ['misled', 'web:80'] },
      ...file('hosts', '192.0.2.9 web'),
      cause: /- \/etc\/hosts of misled on manager maps web to 192\.0\.2\.9/,
    },
    {
      ...{ host: other, args: ['outside', 'web'] },
      breaks: 'sysctl -w net.ipv4.conf.eth0.forwarding=0',
      mends: 'sysctl -w net.ipv4.conf.eth0.forwarding=1',
      cause: /- worker-2 drops packets .* net\.ipv4\.conf\.eth0\.forwarding=0/,
    },
  ]);
});

test('repaired drift is noted, and drift in a NET_ADMIN container is a cause', {
  skip,
}, async () => {
  const overlay = `1-${(await lab.networkId('manager', 'app')).slice(0, 10)}`;
  const entries = await lab.inNamespace(
    'manager',
    overlay,
    'bridge',
    'fdb',
    'show',
    'dev',
    'vxlan0',
  );
  const [, mac = ''] = /^(\S+) dst 192\.168\.77\.12 /m.exec(entries) ?? [];
  const entry = [mac, 'dev', 'vxlan0', 'dst', '192.168.77.12'];
  await lab.inNamespace('manager', overlay, 'bridge', 'fdb', 'del', ...entry);
  const repaired = new RegExp(`repaired network app on manager: no FDB entry for ${mac}`);
  await converges(() => traced(['client', 'web:80'], repaired));
  const inside = (...args: string[]) => lab.swarmctl('manager', 'exec', 'free', 'ip', ...args);
  await inside('route', 'del', 'default');
  await mustFail(['free', '192.168.77.1:5000'], /there is no route\..* no route to 0\.0\.0\.0\/0/s);
  await inside('link', 'set', 'eth0', 'down');
  await mustFail(['free', 'web:80'], /- On free on manager: .*device eth0 down.*NET_ADMIN/s);
});

test('recurring drift and a missing return route are causes', {
  skip,
}, async () => {
  const overlay = `1-${(await lab.networkId('manager', 'app')).slice(0, 10)}`;
  const down = `ip netns exec ${overlay} ip link set br0 down`;
  const undo = `touch /run/undoing; while [ -e /run/undoing ]; do ${down}; sleep 0.05; done`;
  const undoing = lab.tryExec('manager', 'sh', '-c', undo);
  const again = /- On network app on manager: device br0 down\. swarmd (has just )?repaired it/;
  try {
    await converges(() => mustFail(['client', 'web:80'], again));
  } finally {
    await lab.exec('manager', 'rm', '/run/undoing');
    await undoing;
  }
  const task = (await lab.swarmctl('worker-1', 'ps', '-q', '-f', 'name=web.')).trim().slice(0, 12);
  await lab.inNamespace('worker-1', task, 'ip', 'rule', 'del', 'priority', '32766');
  await mustFail(['client', 'web:80'], /- web\.1 on worker-1 cannot send to 10\.0\.1\./);
  await lab.inNamespace(
    'worker-1',
    task,
    'ip',
    'rule',
    'add',
    'priority',
    '32766',
    'lookup',
    'main',
  );
});

test('a VIP without backends is diagnosed', { skip }, async () => {
  await lab.swarmctl('manager', 'service', 'scale', '-d', 'web=0');
  await converges(() => mustFail(['client', 'web:80'], /- Service web has no tasks\./));
});
