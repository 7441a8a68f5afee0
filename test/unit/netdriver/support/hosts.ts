import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname } from 'node:path';
import { systemClock } from '../../../../common/async/clock.ts';
import { systemRandom } from '../../../../common/base/random.ts';
import { createLogger, type Logger } from '../../../../common/log/logger.ts';
import { VXLAN_TABLE } from '../../../../netdriver/base/names.ts';
import type { SwarmIdentity } from '../../../../netdriver/base/types.ts';
import type { NetDriverInit } from '../../../../netdriver/compose.ts';
import { LinuxKernel } from '../../../../netdriver/kernel/linux-kernel.ts';
import { Namespaces } from '../../../../netdriver/kernel/namespaces.ts';
import { RelaySockets } from '../../../../netdriver/kernel/sockets/relay-sockets.ts';
import { HOST } from '../../../../netdriver/kernel/types.ts';
import type { NetDriver } from '../../../../netdriver/net-driver.ts';
import { Relay } from '../../../../netdriver/relay/relay.ts';
import { GossipBus } from './gossip-bus.ts';
import { GrantedDriver, testNodeId } from './granted-driver.ts';

/** Why kernel tests cannot run here, or false: they work in namespaces of their own. */
export const noRoot = process.getuid?.() === 0 ? false : 'network namespaces take root';

const UNDERLAY = '192.168.90';
const IPV6_UNDERLAY = 'fd90:';
let laboratories = 0;

export interface TestHost {
  readonly index: number;
  readonly ip: string;
  readonly ipv6: string;
  readonly kernel: LinuxKernel;
  driver: NetDriver;
  readonly identity: SwarmIdentity;
  /** What its drivers found changed by others, by kind. */
  readonly repairs: string[];
  /** A new driver on the same kernel and state, as after a restart of the daemon. */
  renew(init?: Partial<NetDriverInit>): NetDriver;
  readonly stateDir: string;
}

/**
 * Hosts as network namespaces on one bridge in a namespace of its own. Each host has its own folder
 * for namespaces, so that one process can run all their drivers; a client stands beside them.
 */
export class Laboratory {
  readonly hosts: TestHost[] = [];
  readonly bus = new GossipBus();
  client!: LinuxKernel;
  readonly clientIp = `${UNDERLAY}.200`;
  readonly clientIpv6 = ipv6Of(this.clientIp);
  readonly #prefix = `nd${process.pid}x${laboratories++}`;
  readonly #folder = mkdtempSync(`${tmpdir()}/netdriver-`);
  readonly #outer = new LinuxKernel();
  readonly #names: string[] = [];
  readonly #relays: Relay[] = [];
  /** The daemon's timers do not keep a process alive; a test that waits for them must. */
  readonly #keepAlive = setInterval(() => {}, 60_000);

  readonly #count: number;
  readonly #isByIpv6: boolean;
  readonly #logger: Logger;

  /** With `isByIpv6` the hosts send each other the packets of overlays by that family. */
  constructor(
    count: number,
    {
      isByIpv6 = false,
      logger = createLogger(process.env['TEST_LOG'] ?? 'silent'),
    }: { isByIpv6?: boolean; logger?: Logger } = {},
  ) {
    this.#count = count;
    this.#isByIpv6 = isByIpv6;
    this.#logger = logger;
  }

  async start(): Promise<void> {
    await this.#create('net');
    await this.#outer.apply(this.#name('net'), [{ op: 'add-bridge', name: 'br' }]);
    for (let index = 1; index <= this.#count; index++) this.hosts.push(await this.#addHost(index));
    this.client = await this.#addNamespace('client', this.clientIp);
    for (const host of this.hosts) {
      await host.driver.start([]);
      await host.driver.joinSwarm(host.identity);
    }
  }

  /** Every driver lets go, and every namespace and folder is removed. */
  async remove(): Promise<void> {
    clearInterval(this.#keepAlive);
    for (const host of this.hosts) await host.driver.stop().catch(() => {});
    for (const relay of this.#relays) relay.close();
    for (const host of this.hosts)
      for (const n of host.kernel.netnsNames()) host.kernel.removeNetns(n);
    for (const name of this.#names.reverse()) this.#outer.removeNetns(name);
    rmSync(this.#folder, { recursive: true, force: true });
  }

  async #addHost(index: number): Promise<TestHost> {
    const ip = `${UNDERLAY}.${index}`;
    const kernel = await this.#addNamespace(`h${index}`, ip);
    const stateDir = `${this.#folder}/h${index}-state`;
    const resolvConf = `${this.#folder}/resolv.conf`;
    writeFileSync(resolvConf, `nameserver ${this.clientIp}\nsearch example.test\n`);
    const repairs: string[] = [];
    const relay = new Relay({ clock: systemClock, sockets: relaySocketsOf(kernel) });
    this.#relays.push(relay);
    const renew = (init: Partial<NetDriverInit> = {}) =>
      new GrantedDriver(
        {
          kernel,
          gossip: this.bus.node(),
          clock: systemClock,
          random: systemRandom,
          logger: this.#logger,
          onRepair: (kind) => repairs.push(kind),
          relay,
        },
        { stateDir, hostResolvConf: resolvConf, ...init },
      );
    const identity: SwarmIdentity = {
      nodeId: testNodeId(index),
      gossipKey: Buffer.alloc(32, index),
      gossipListen: '0.0.0.0:7946',
      advertiseAddr: ip,
      dataPathAddr: this.#isByIpv6 ? ipv6Of(ip) : ip,
      dataPathPort: 4789,
    };
    return {
      index,
      ip,
      ipv6: ipv6Of(ip),
      kernel,
      identity,
      repairs,
      driver: renew(),
      renew,
      stateDir,
    };
  }

  async #addNamespace(label: string, ip: string): Promise<LinuxKernel> {
    await this.#create(label);
    const [net, own] = [this.#name('net'), this.#name(label)];
    await this.#outer.apply(net, [
      {
        op: 'add-veth',
        name: label,
        master: 'br',
        mtu: 1500,
        peer: { name: 'up0', netns: own, mac: `02:00:00:00:00:${hex(Number(ip.split('.')[3]))}` },
      },
    ]);
    this.#outer.setSysctls(own, { 'net/ipv6/conf/up0/disable_ipv6': '0' });
    await this.#outer.apply(own, [
      { op: 'set-link', name: 'up0', up: true },
      { op: 'add-address', dev: 'up0', address: `${ip}/24` },
      { op: 'add-address', dev: 'up0', address: `${ipv6Of(ip)}/64` },
    ]);
    const directory = `${this.#folder}/${label}`;
    mkdirSync(directory);
    return new LinuxKernel({ directory, host: this.#outer.netnsPath(own) });
  }

  async #create(label: string): Promise<void> {
    const name = this.#name(label);
    await this.#outer.createNetns(name);
    this.#names.push(name);
    this.#outer.setSysctls(name, { 'net.ipv6.conf.default.disable_ipv6': '1' });
  }

  #name(label: string): string {
    return `${this.#prefix}-${label}`;
  }
}

/** What a host has in its kernel that a driver could have left, besides the VXLAN filter of a member. */
export function remains(host: TestHost): { netns: string[]; links: string[]; nft: string } {
  const nft = (...words: string[]) => inside(host.kernel, '', 'nft', ...words);
  return {
    netns: readdirSync(host.kernel.netnsPath('x').slice(0, -2)),
    links: host.kernel
      .links('')
      .map((link) => link.name)
      .filter((name) => name !== 'lo' && name !== 'up0'),
    nft: nft('list', 'tables')
      .split('\n')
      .filter((table) => !table.endsWith(VXLAN_TABLE))
      .filter((table) => table && !onlyRestrictsForwarding(nft('list', table)))
      .join('\n'),
  };
}

/** Such a table stays for as long as the forwarding that the driver enabled. */
function onlyRestrictsForwarding(table: string): boolean {
  return /^\s*drop$/m.test(table) && !/elements|"/.test(table);
}

/** Runs a command inside a namespace of a host, for looking at things when a test fails. */
export function inside(kernel: LinuxKernel, netns: string, ...command: string[]): string {
  const path = kernel.netnsPath(netns);
  return execFileSync('nsenter', [`--net=${path}`, ...command], { encoding: 'utf8' });
}

function relaySocketsOf(kernel: LinuxKernel): RelaySockets {
  const directory = dirname(kernel.netnsPath('any'));
  return new RelaySockets(new Namespaces({ directory, host: kernel.netnsPath(HOST) }));
}

function ipv6Of(ip: string): string {
  return `${IPV6_UNDERLAY}:${Number(ip.split('.')[3]).toString(16)}`;
}

function hex(value: number): string {
  return value.toString(16).padStart(2, '0');
}
