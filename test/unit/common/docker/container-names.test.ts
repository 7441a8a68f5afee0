import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import {
  checkAlias,
  checkDns,
  checkExtraHost,
  checkHostname,
  checkSysctls,
} from '../../../../common/docker/containers/names.ts';
import { checkNetworkOptions } from '../../../../common/docker/networks/network-options.ts';

const dns = { nameservers: [], search: [], options: [] };
const device = (name: string) => ({ 'com.docker.network.bridge.name': name });
const mtu = (text: string) => ({ 'com.docker.network.driver.mtu': text });

const CHECKS: Record<string, { check: (text: string) => void; right: string[]; wrong: string[] }> =
  {
    hostname: {
      check: checkHostname,
      right: ['', 'web', 'my_host.example.com', 'büro'],
      wrong: ['two words', 'a\n10.0.0.1 b', 'a\x07', 'a'.repeat(65)],
    },
    'network alias': {
      check: checkAlias,
      right: ['db', 'db.internal', '_sip._tcp'],
      wrong: ['', 'a b', 'a\nb', 'a'.repeat(254)],
    },
    'DNS server': {
      check: (text) => checkDns({ ...dns, nameservers: [text] }),
      right: ['1.1.1.1', 'fd00::1'],
      wrong: ['', 'dns.example.com', '1.1.1.1\noptions x', '1.1.1.01'],
    },
    'search domain': {
      check: (text) => checkDns({ ...dns, search: [text] }),
      right: ['.', 'example.com'],
      wrong: ['', 'a b', 'a\nnameserver 10.0.0.1'],
    },
    'DNS option': {
      check: (text) => checkDns({ ...dns, options: [text] }),
      right: ['ndots:2', 'rotate'],
      wrong: ['', 'ndots:2 rotate', 'a\nb'],
    },
    'name of another host': {
      check: (text) => checkExtraHost(text, '10.0.0.1'),
      right: ['db', 'db.example.com'],
      wrong: ['', 'db\n10.0.0.2', 'db cache'],
    },
    'address of another host': {
      check: (text) => checkExtraHost('db', text),
      right: ['10.0.0.1', '::1', 'host-gateway'],
      wrong: ['', 'db', '10.0.0.1\n10.0.0.2 x'],
    },
    sysctl: {
      check: (text) => checkSysctls({ [text]: '1' }),
      right: ['net.core.somaxconn', 'net/ipv4/conf/eth0.5/rp_filter', 'kernel.shmmax'],
      wrong: [
        ...['', 'net', 'vm.swappiness', 'kernel.core_pattern', 'net./x', 'net/../kernel/x'],
        ...['fs.mqueue/../x', 'net.ipv4\nx', 'kernel.shmmax.x', '/net/core/x'],
      ],
    },
    'bridge name': {
      check: (text) => checkNetworkOptions(device(text), { driver: 'bridge' }),
      right: ['', 'br0', 'docker.5', 'my-bridge_1'],
      wrong: ['br0"', 'br 0', 'br0;', 'br*', '../br', '-br', '.', 'a'.repeat(16), 'br0\n'],
    },
    MTU: {
      check: (text) => checkNetworkOptions(mtu(text)),
      right: ['', '0', '1450', '9000'],
      wrong: ['67', '65536', '1450.5', '-1', 'big'],
    },
  };

describe('names that users give', () => {
  for (const [what, { check, right, wrong }] of Object.entries(CHECKS)) {
    test(`a ${what} is valid, or refused`, () => {
      for (const text of right) check(text);
      for (const text of wrong) {
        assert.throws(() => check(text), { code: 'SWM_INVALID_ARGUMENT' }, JSON.stringify(text));
      }
    });
  }
});
