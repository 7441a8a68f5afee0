import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { containerNetns } from '../../../netdriver/base/names.ts';
import { endpointConfig, sandboxConfig } from './support/builders.ts';
import { inside, Laboratory, noRoot, type TestHost } from './support/hosts.ts';
import { ask, greet } from './support/sockets.ts';

describe('static and link-local addresses on bridges', { skip: noRoot }, () => {
  const binding = { protocol: 'tcp', containerPort: 80, hostIp: '' } as const;
  const spec = { internal: false, attachable: false, options: {}, labels: {} };
  let lab: Laboratory;
  let host: TestHost;

  before(async () => {
    lab = new Laboratory(1);
    await lab.start();
    host = lab.hosts[0]!;
  });
  after(() => lab.remove());

  for (const [n, ipv4Disabled] of [
    [6, false],
    [7, true],
  ] as const) {
    test(`an IPv6 range and address may be anywhere in the subnet (IPv4 ${ipv4Disabled ? 'off' : 'on'})`, async () => {
      const prefix = `fd77:${n}::`;
      const range = { range: `${prefix}5:0:0/112`, reserved: { h: `${prefix}5:0:1` } };
      const network = await host.driver.createLocalNetwork({
        ...{ ...spec, driver: 'bridge', name: `far${n}`, ipv6: true, ipv4Disabled },
        subnets: [{ subnet: `${prefix}/64`, ...range }],
      });
      const start = async (name: string, addresses: string[], hostPort = 0) => {
        const one = sandboxConfig(`${name}${n}`, { ports: [{ ...binding, hostPort }] });
        await host.driver.createSandbox(one);
        const endpoint = { ...endpointConfig(`${name}${n}`, network), addresses };
        const info = await host.driver.connect(one.containerId, endpoint);
        return { id: one.containerId, ipv6: info.addresses.at(-1) };
      };
      const fixed = `${prefix}dead:beef`;
      const all = [await start('a', []), await start('b', []), await start('c', [fixed], 8090 + n)];
      const [a, , c] = all.map(({ id }) => id) as [string, string, string];
      const expected = [`${prefix}5:0:0/64`, `${prefix}5:0:2/64`, `${fixed}/64`];
      assert.deepEqual(
        all.map(({ ipv6 }) => ipv6),
        expected,
      );
      await greet(host.kernel, containerNetns(c), 80, 'c', '::');
      const states = all.map(({ id }) => JSON.parse(JSON.stringify(host.driver.sandbox(id))));
      await host.driver.stop();
      host.driver = host.renew();
      await host.driver.start(states);
      const { driver, kernel } = host;
      assert.equal(await ask(kernel, containerNetns(a), fixed, 80), `c ${prefix}5:0:0`);
      assert.match(await ask(lab.client, '', host.ipv6, 8090 + n), /^c /);
      const question = { name: `c${n}`, family: 6, isForeign: false } as const;
      assert.deepEqual((await driver.tracer.lookUp(a, question)).addresses, [fixed]);
      assert.equal(driver.inspect(network.id)?.containers[c]?.ipv6Address, `${fixed}/64`);
      assert.deepEqual(driver.tracer.station(c)?.damage, []);
      await assert.rejects(start('d', [fixed]), /already in use/);
    });
  }

  test('link-local addresses connect containers, also on an IPv4-only bridge', async () => {
    const bridge = host.driver.localNetworks().find(({ name }) => name === 'bridge')!;
    const start = async (n: number) => {
      const one = sandboxConfig(`ll${n}`);
      const linkLocal = [`169.254.8.${n}/16`, `fe80::${n}/64`];
      await host.driver.createSandbox(one);
      await host.driver.connect(one.containerId, {
        ...endpointConfig(`ll${n}`, bridge),
        linkLocal,
      });
      assert.deepEqual(host.driver.tracer.station(one.containerId)?.damage, []);
      return containerNetns(one.containerId);
    };
    const [client, server] = [await start(7), await start(8)];
    await greet(host.kernel, server, 80, 'll');
    assert.equal(await ask(host.kernel, client, '169.254.8.8', 80), 'll 169.254.8.7');
    assert.match(inside(host.kernel, server, 'ip', 'address', 'show', 'eth0'), /inet6 fe80::8\/64/);
  });
});
