import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { askingDatagrams, serveDatagrams } from './datagrams.ts';
import { onEach } from './families.ts';
import { CLIENT_ADDRESS, converges, IS_IPV6, image, Lab, lines, noLab, QUICK } from './lab.ts';

/** Default and own overlay networks, and what they look like inside. The steps build on each other. */
const skip = noLab;
/** Of the largest packet that fits into one between nodes. */
const MTU = IS_IPV6 ? 1430 : 1450;
let lab: Lab;

before(async () => {
  if (!skip) lab = await Lab.up();
});
after(async () => {
  await lab?.down();
});

async function networkNames(host: string): Promise<string[]> {
  return lines(await lab.swarmctl(host, 'network', 'ls', '--format', '{{.Name}}'));
}

async function running(service: string): Promise<string[]> {
  const args = ['service', 'ps', service, '--filter', 'desired-state=running'];
  const rows = lines(
    await lab.swarmctl(lab.manager, ...args, '--format', '{{.Node}} {{.CurrentState}}'),
  );
  return rows.filter((row) => / Running /.test(row)).map((row) => row.split(' ')[0] as string);
}

test('three nodes are ready, and can be listed by role', { skip }, async () => {
  const list = (...args: string[]) =>
    lab.swarmctl(lab.manager, 'node', 'ls', '--format', '{{.Hostname}}', ...args);
  assert.deepEqual(lines(await list()), ['manager', 'worker-1', 'worker-2']);
  assert.deepEqual(lines(await list('--filter', 'role=manager')), ['manager']);
  assert.deepEqual(lines(await list('--filter', 'role=worker')), ['worker-1', 'worker-2']);
  const table = lines(await lab.swarmctl(lab.manager, 'node', 'ls'));
  assert.match(
    table[0] ?? '',
    /^ID\s+HOSTNAME\s+STATUS\s+AVAILABILITY\s+MANAGER STATUS\s+ENGINE VERSION$/,
  );
  assert.match(table[1] ?? '', /^\w{25} \*\s+manager\s+Ready\s+Active\s+Leader/);
});

test('the ingress network is on each node from the start', { skip }, async () => {
  for (const host of lab.hosts) {
    await converges(async () => {
      assert.ok((await networkNames(host)).includes('ingress'), host);
      assert.ok((await lab.namespaces(host)).includes('ingress_sbox'), host);
    });
  }
});

test('an own overlay is on the manager list and not on a worker until a task lands there', {
  skip,
}, async () => {
  await onEach(async ({ flags, name }) => {
    const network = `nginx-${name}`;
    await lab.swarmctl(lab.manager, 'network', 'create', '-d', 'overlay', ...flags, network);
    assert.ok((await networkNames('manager')).includes(network));
    assert.ok(!(await networkNames('worker-1')).includes(network));
    const missing = await lab.trySwarmctl('worker-1', 'network', 'inspect', network);
    assert.notEqual(missing.code, 0);
    assert.match(missing.stderr, new RegExp(`network ${network} not found`));
  });
});

test('the tasks of a service spread over the nodes', { skip }, async () => {
  await onEach(async ({ name, port, replicas }) => {
    const output = await lab.swarmctl(
      lab.manager,
      'service',
      'create',
      '--name',
      `my-${name}`,
      ...QUICK,
      '--publish',
      `target=80,published=${port}`,
      `--replicas=${replicas}`,
      '--network',
      `nginx-${name}`,
      image('nginx'),
    );
    assert.match(output, /^\w{25}$/m);
    assert.match(output, /converged/);
    const hosts = await running(`my-${name}`);
    assert.equal(hosts.length, replicas);
    assert.deepEqual([...new Set(hosts)].sort(), ['manager', 'worker-1', 'worker-2']);
    assert.ok((await networkNames('worker-1')).includes(`nginx-${name}`));
  });
});

test('every host answers on the published port, also from inside the host', { skip }, async () => {
  await onEach(async ({ port }) => {
    for (const host of lab.hosts) {
      for (const address of [lab.address(host), `[${lab.ipv6Address(host)}]`]) {
        await converges(async () => assert.match(await lab.http(host, port, address), /Welcome/));
      }
      const inside = ['curl', '-sS', '--max-time', '3', `http://127.0.0.1:${port}/`];
      await converges(async () => assert.match(await lab.exec(host, ...inside), /Welcome/));
    }
  });
});

test('a host without a task answers too, and the task sees the address of the client', {
  skip,
}, async () => {
  await lab.swarmctl(
    lab.manager,
    'service',
    'create',
    '--name',
    'who',
    ...QUICK,
    '--publish',
    '8080:80',
    '--publish',
    '5300:53/udp',
    '--publish',
    '5300:53',
    '--constraint',
    'node.hostname==worker-1',
    image('whoami'),
  );
  for (const host of lab.hosts) {
    await converges(async () => {
      const [, client] = /client=(.*)$/m.exec(await lab.http(host, 8080)) ?? [];
      assert.equal(client, CLIENT_ADDRESS);
    });
  }
  const [id = ''] = lines(await lab.swarmctl('worker-1', 'ps', '-q', '--filter', 'name=who'));
  const stop = await serveDatagrams(lab, 'worker-1', id.slice(0, 12), 53);
  const ipv6 = { of: (host: string) => lab.ipv6Address(host), client: 'fd77::1', loopback: '::1' };
  const ipv4 = { of: (host: string) => lab.address(host), client: '192.168.77.1' };
  const families = IS_IPV6 ? [ipv6] : [ipv6, { ...ipv4, loopback: '127.0.0.1' }];
  for (const { of, client, loopback } of families) {
    const addresses = lab.hosts.map(of);
    const { stdout } = await lab.client(...askingDatagrams(5300, ...addresses));
    assert.deepEqual(
      lines(stdout).sort(),
      addresses.map((address) => `${address} client=${client}`),
    );
    const own = await lab.exec(lab.manager, ...askingDatagrams(5300, loopback, ...addresses));
    assert.equal(lines(own).length, addresses.length + 1, own);
  }
  for (const host of lab.hosts) {
    const answer = await lab.http(host, 5300, lab.ipv6Address(host));
    assert.equal(answer, 'client=fd77::1');
    const inside = ['curl', '-sS', '--max-time', '3', 'http://[::1]:5300/'];
    assert.match(await lab.exec(host, ...inside), /^client=/);
  }
  await stop();
  await lab.swarmctl(lab.manager, 'service', 'rm', 'who');
});

test('network inspect shows the containers of the node and the peers', { skip }, async () => {
  await onEach(async ({ hasIpv4, hasIpv6, name }) => {
    const inspect = async () => {
      return JSON.parse(await lab.swarmctl('worker-1', 'network', 'inspect', `nginx-${name}`))[0];
    };
    const network = await inspect();
    const names = Object.values(network.Containers as Record<string, { Name: string }>)
      .map((container) => container.Name)
      .sort();
    assert.ok(names.includes(`nginx-${name}-endpoint`), names.join());
    assert.match(names.join(' '), new RegExp(`\\bmy-${name}\\.\\d\\.\\w{25}\\b`));
    assert.equal(network.Scope, 'swarm');
    assert.deepEqual([network.EnableIPv4, network.EnableIPv6], [hasIpv4, hasIpv6]);
    // Heard of by gossip.
    await converges(async () => {
      const peers = ((await inspect()).Peers as { IP: string }[]).map((peer) => peer.IP).sort();
      assert.deepEqual(peers, lab.hosts.map((host) => lab.address(host)).sort());
    });
  });
});

test('inside: namespaces, bridge, VXLAN, veth pairs, neighbours', { skip }, async () => {
  const overlay = async (name: string) =>
    `1-${(await lab.networkId('manager', name)).slice(0, 10)}`;
  const namespaces = await lab.namespaces('worker-1');
  const ingress = await overlay('ingress');
  assert.ok(namespaces.includes(ingress));
  assert.ok(namespaces.includes('ingress_sbox'));
  const device = ['ip', '-d', 'link', 'show', 'vxlan0'];
  assert.match(await lab.inNamespace('worker-1', ingress, ...device), /vxlan id 4096 /);
  await onEach(async ({ hasIpv4, hasIpv6, name }) => {
    const inside = await overlay(`nginx-${name}`);
    assert.ok(namespaces.includes(inside));
    const show = (command: string) => lab.inNamespace('worker-1', inside, ...command.split(' '));
    assert.match(await show('ip -d link show vxlan0'), /vxlan id 409[789] /);
    const gateways = await show('ip addr show dev br0 scope global');
    assert.equal(/inet 10\.0\.[123]\.1\/24/.test(gateways), hasIpv4, gateways);
    assert.equal(/inet6 fd.*::1\/64/.test(gateways), hasIpv6, gateways);
    const veths = await show('ip -o link show type veth');
    assert.match(veths, /veth0@.* master br0 /);
    assert.match(veths, new RegExp(`mtu ${MTU}`));
    // Of the tasks on the other nodes, which are heard of by gossip.
    await converges(async () => {
      const neighbours = await show('ip neigh show dev vxlan0');
      assert.equal(/^10\.0\.\d\.\d+ lladdr 02:42:\S+ PERMANENT/m.test(neighbours), hasIpv4);
      assert.equal(/^fd\S+ lladdr 02:42:\S+ PERMANENT/m.test(neighbours), hasIpv6);
      const fdb = await show('bridge fdb show dev vxlan0');
      assert.match(fdb, /02:42:\S+ dst \S+[.:]1[13] .*permanent/);
    });
  });
  assert.match(
    await lab.exec('worker-1', 'ip', 'link', 'show', 'swarm_gwbridge'),
    /swarm_gwbridge/,
  );
});

test('a task has interfaces on ingress, on its network and on the gateway bridge', {
  skip,
}, async () => {
  await onEach(async ({ hasIpv4, hasIpv6, name }) => {
    const ids = await lab.swarmctl('worker-1', 'ps', '-q', '--filter', `name=my-${name}`);
    const [id = ''] = lines(ids);
    const script = `ip addr; ip route; wget -qO- http://my-${name}/`;
    const inside = await lab.swarmctl('worker-1', 'exec', id, 'sh', '-c', script);
    assert.match(inside, /inet 10\.255\.0\.\d+\/16/);
    assert.match(inside, /inet 172\.\d+\.\d+\.\d+\/16/);
    assert.match(inside, /^default via 172\./m);
    assert.match(inside, /Welcome/);
    const place = `{{json (index .NetworkSettings.Networks "nginx-${name}")}}`;
    const inspected = await lab.swarmctl('worker-1', 'inspect', '-f', place, id);
    const { GlobalIPv6Address: ipv6, IPAddress: ipv4 } = JSON.parse(inspected);
    assert.deepEqual([ipv4 !== '', ipv6 !== ''], [hasIpv4, hasIpv6]);
    for (const address of [ipv4, ipv6]) assert.ok(inside.includes(` ${address}`), inside);
    assert.equal(/inet 10\.0\.[123]\./.test(inside), hasIpv4);
  });
});

test('what somebody does to the devices of a node is repaired, and counted', { skip }, async () => {
  const overlay = `1-${(await lab.networkId('manager', 'ingress')).slice(0, 10)}`;
  const change = (...command: string[]) => lab.inNamespace('worker-1', overlay, ...command);
  await change('ip', 'link', 'set', 'br0', 'down');
  await change('ip', 'link', 'del', 'vxlan0');
  await converges(async () => {
    assert.match(await change('ip', 'link', 'show', 'br0'), /[<,]UP[,>]/);
    assert.match(await change('bridge', 'fdb', 'show', 'dev', 'vxlan0'), /dst \S+[.:]1[13] /);
    assert.match(await lab.http('worker-1', 80), /Welcome/);
    const metrics = ['curl', '-sS', '--unix-socket', '/run/swarm/swarmd.sock', 'http://d/metrics'];
    const text = await lab.exec('worker-1', ...metrics);
    assert.match(text, /^swarm_network_repairs_total\{kind="device"\} [1-9]/m);
  });
});

test('the doctor finds what is lost between nodes, and which of them it is', { skip }, async () => {
  const doctor = (...args: string[]) => lab.trySwarmctl('manager', 'network', 'doctor', ...args);
  await onEach(async ({ name }) => {
    const healthy = await doctor(`nginx-${name}`);
    assert.match(healthy.stdout, /^Network nginx-\w+: 3 nodes, .* bytes\nNo problems found\.$/);
    assert.match(healthy.stdout, new RegExp(` ${MTU} bytes$`, 'm'));
  });
  const table = (...rules: string[]) => lab.exec('worker-1', 'nft', ...rules);
  await table(
    'add table inet fw; ' +
      'add chain inet fw in { type filter hook input priority 0; policy accept; }; ' +
      'add rule inet fw in udp dport 4789 drop',
  );
  try {
    const { code, stdout } = await doctor();
    assert.equal(code, 1);
    assert.match(
      stdout.replaceAll(/\s+/g, ' '),
      /blocked between worker-1 and all other nodes\. The rule "udp dport 4789 drop" in chain in of table inet fw on worker-1 drops/,
    );
  } finally {
    await table('delete', 'table', 'inet', 'fw');
  }
});

test('service update moves all tasks to another network', { skip }, async () => {
  await onEach(async ({ flags, name, port, replicas }) => {
    const [old, next] = [`nginx-${name}`, `nginx-${name}-2`];
    await lab.swarmctl(lab.manager, 'network', 'create', '-d', 'overlay', ...flags, next);
    const args = ['--network-add', next, '--network-rm', old];
    const options = ['--update-parallelism', '0', '--update-monitor', '1s'];
    await lab.swarmctl(lab.manager, 'service', 'update', ...args, ...options, `my-${name}`);
    await converges(async () => assert.equal((await running(`my-${name}`)).length, replicas));
    for (const host of lab.hosts) {
      await converges(async () => {
        const names = await networkNames(host);
        assert.ok(names.includes(next), host);
        if (host !== lab.manager) assert.ok(!names.includes(old), host);
      });
    }
    await converges(async () => {
      const [left] = JSON.parse(await lab.swarmctl(lab.manager, 'network', 'inspect', old));
      assert.deepEqual(Object.keys(left.Containers ?? {}), []);
    });
    await converges(async () => assert.match(await lab.http('worker-2', port), /Welcome/));
  });
});

test('service rm and network rm clean up, on the workers too', { skip }, async () => {
  await onEach(async ({ name }) => {
    await lab.swarmctl(lab.manager, 'service', 'rm', `my-${name}`);
    const networks = [`nginx-${name}`, `nginx-${name}-2`];
    await converges(() => lab.swarmctl(lab.manager, 'network', 'rm', '--force', ...networks));
  });
  for (const host of lab.hosts) {
    await converges(async () => {
      assert.equal(await lab.swarmctl(host, 'ps', '-aq', '--filter', 'name=my-'), '', host);
      assert.ok(!(await networkNames(host)).some((name) => name.startsWith('nginx-')), host);
      const own = (await lab.namespaces(host)).filter((name) => /^(1-|lb_)/.test(name));
      assert.equal(own.length, 1, `${host} has ${own.join()}`);
    });
  }
});
