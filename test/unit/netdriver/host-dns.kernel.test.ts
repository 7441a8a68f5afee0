import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { after, before, describe, test } from 'node:test';
import { systemClock } from '../../../common/async/clock.ts';
import { containerNetns } from '../../../netdriver/base/names.ts';
import type { SandboxConfig, SandboxState } from '../../../netdriver/base/types.ts';
import type { NetDriverInit } from '../../../netdriver/compose.ts';
import { HostResolvConf } from '../../../netdriver/resolver/host-resolv-conf.ts';
import { parseResolvConf } from '../../../netdriver/resolver/resolv-conf.ts';
import { endpointConfig, sandboxConfig } from './support/builders.ts';
import { Laboratory, noRoot, type TestHost } from './support/hosts.ts';
import { lookUp, serveName } from './support/sockets.ts';

describe('the DNS defaults of a node', { skip: noRoot }, () => {
  const lab = new Laboratory(1);
  let host: TestHost;

  const file = (name: string, text: string) => {
    writeFileSync(`${host.stateDir}/${name}`, text);
    return `${host.stateDir}/${name}`;
  };
  const restart = async (init: Partial<NetDriverInit>, running: SandboxState[] = []) => {
    await host.driver.stop();
    host.driver = host.renew(init);
    await host.driver.start(running);
  };
  const onDefaultBridge = async (name: string, init: Partial<SandboxConfig> = {}) => {
    const config = sandboxConfig(name, init);
    await host.driver.createSandbox(config);
    const endpoint = endpointConfig(name, host.driver.localNetworks()[0]!);
    await host.driver.connect(config.containerId, endpoint);
    return host.driver.sandbox(config.containerId)!;
  };
  const confOf = ({ info }: SandboxState) => parseResolvConf(info.resolvConf);

  before(async () => {
    await lab.start();
    host = lab.hosts[0]!;
  });
  after(() => lab.remove());

  test('the default bridge resolves through a server on the loopback of the host, also after a restart', async () => {
    const server = await serveName(host.kernel, '', 'intranet.test', '192.0.2.7');
    const hostResolvConf = file('dnsmasq', 'nameserver 127.0.0.1\n');
    await restart({ hostResolvConf });
    const state = await onDefaultBridge('client');
    const resolved = async () =>
      (await lookUp(host.kernel, containerNetns(state.config.containerId), 'intranet.test')).data;
    assert.deepEqual(confOf(state).nameservers, ['127.0.0.11']);
    assert.deepEqual(await resolved(), ['192.0.2.7']);
    await restart({ hostResolvConf }, [state]);
    assert.deepEqual(await resolved(), ['192.0.2.7']);
    server.close();
  });

  test('the upstreams of systemd-resolved replace its stub, and no other loopback server', () => {
    const systemdPath = file('upstreams', 'nameserver 192.0.2.53\n');
    const behind = (server: string) => {
      const path = file('stub', `nameserver ${server}\n`);
      const conf = new HostResolvConf({ clock: systemClock }, { path, systemdPath });
      return conf.readForContainers().nameservers;
    };
    assert.deepEqual(behind('127.0.0.53'), ['192.0.2.53']);
    assert.deepEqual(behind('127.0.0.1'), ['127.0.0.1']);
  });

  test("the daemon's options replace the host's settings, and a container's replace both", async () => {
    const dns = { nameservers: ['192.0.2.53'], search: ['corp.test'], options: ['timeout:2'] };
    await restart({ dns });
    assert.deepEqual(confOf(await onDefaultBridge('plain')), dns);
    const own = { nameservers: ['192.0.2.54'], search: ['.'], options: [] };
    assert.deepEqual(confOf(await onDefaultBridge('own', { dns: own })), {
      nameservers: ['192.0.2.54'],
      search: [],
      options: ['timeout:2'],
    });
  });

  test('in host mode, host-gateway is the loopback address', async () => {
    const config = sandboxConfig('agent', { mode: 'host', extraHosts: ['me:host-gateway'] });
    assert.equal((await host.driver.createSandbox(config)).hosts, '127.0.0.1\tme\n');
  });
});
