import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { after, before, describe, test } from 'node:test';
import { LinuxKernel } from '../../../../../netdriver/kernel/linux-kernel.ts';
import { noRoot } from '../../support/hosts.ts';

/** From a container to the outside. */
const packet = {
  protocol: 'tcp',
  destinationPort: 50_000,
  source: '172.18.0.2',
  input: { name: 'swarm0', index: 7 },
  output: { name: 'eth0', index: 2 },
  isTranslated: false,
} as const;

const base = 'type filter hook forward priority 0; policy';

/** Rules of a chain that drops the rest, none of which lets the packet pass. */
const closed = [
  'ct state established,related accept',
  'ct state vmap { established : accept, related : accept, invalid : drop }',
  'iifname "lan0" accept',
  'iifname { "lan0", "lan1" } oifname "eth0" accept',
  'iifname @trusted accept',
  'iifname "docker*" accept',
  'iif lo accept',
  'ip saddr 10.0.0.0/8 accept',
  'ip saddr { 10.0.0.0/8, 172.30.0.0-172.30.9.9 } accept',
  'tcp dport { 22, 80 } accept',
  'meta l4proto udp accept',
  'ct status dnat accept',
  'jump elsewhere',
  'iifname "swarm0" goto elsewhere',
  'iifname vmap { "lan0" : accept, "swarm0" : jump elsewhere }',
  'limit rate 5/second drop',
  'counter log prefix "x "',
];

/** Rules of which each lets it pass, or may do so. */
const open = [
  'accept',
  'iifname "swarm0" accept',
  'iifname "swarm*" counter accept',
  'iifname != "lan0" accept',
  'iifname { "lan0", "swarm0" } accept',
  'iifname @ours accept',
  'oif != lo accept',
  'ip saddr 172.16.0.0/12 accept',
  'ip saddr { 10.0.0.0/8, 172.18.0.0-172.18.9.9 } accept',
  'ip saddr @addresses accept',
  'ip daddr 192.0.2.1 accept',
  'tcp dport 1024-65535 accept',
  'ct state new accept',
  'ct state vmap { established : accept, new : jump pass }',
  'jump pass',
  'iifname vmap { "swarm0" : accept }',
  'meta mark 7 accept',
  'limit rate 5/second accept',
];

describe('chains of others that drop', { skip: noRoot }, () => {
  const directory = mkdtempSync(`${tmpdir()}/droppingChains-`);
  const kernel = new LinuxKernel({ directory });
  const load = (policy: string, rules: readonly string[], flags = '') => {
    const input = `flush ruleset
      table inet filter { ${flags}
        set trusted { type ifname; elements = { "lan0" }; }
        set ours { type ifname; elements = { "lan0", "swarm0" }; }
        set addresses { type ipv4_addr; }
        chain pass { accept; }
        chain elsewhere { iifname "lan0" accept; return; accept; }
        chain forward { ${base} ${policy}; ${rules.join('; ')}; }
      }`;
    const command = [`--net=${kernel.netnsPath('n')}`, 'nft', '-f', '-'];
    execFileSync('nsenter', command, { input });
  };
  const found = () => kernel.droppingChains('n', [{ hook: 'forward', packet }])[0];

  before(() => kernel.createNetns('n'));
  after(() => {
    kernel.removeNetns('n');
    rmSync(directory, { recursive: true });
  });

  test('a policy of drop stops what no rule accepts', () => {
    for (const rule of closed) {
      load('drop', [rule]);
      assert.deepEqual(found(), ['inet filter forward'], rule);
    }
    load('drop', closed);
    assert.deepEqual(found(), ['inet filter forward'], 'all of them');
  });

  test('a rule that accepts, or may accept, is enough', () => {
    for (const rule of open) {
      load('drop', [...closed.slice(0, 3), rule]);
      assert.deepEqual(found(), [], rule);
    }
  });

  test('so does a last rule that drops or rejects', () => {
    for (const rule of ['drop', 'reject', 'iifname "swarm0" drop', 'ip saddr 172.18.0.2 reject']) {
      load('accept', [rule]);
      assert.deepEqual(found(), ['inet filter forward'], rule);
    }
    for (const rule of ['iifname "lan0" drop', 'meta mark 7 drop', 'tcp dport 25 drop']) {
      load('accept', [rule]);
      assert.deepEqual(found(), [], rule);
    }
  });

  test('a chain for other packets, or of a table that sleeps, stops nothing', () => {
    load('drop', []);
    assert.deepEqual(kernel.droppingChains('n', [{ hook: 'input', packet }]), [[]]);
    load('drop', [], 'flags dormant;');
    assert.deepEqual(found(), []);
  });
});
