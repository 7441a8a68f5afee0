import { randomInt } from '../../../common/base/random.ts';
import { balancerNetns, INGRESS_NETNS, overlayNetns } from '../../../netdriver/base/names.ts';
import type { Kernel, Netns } from '../../../netdriver/kernel/types.ts';
import { seededRandom } from '../../support/seeded-random.ts';
import type { Hosts } from './hosts.ts';
import type { FaultKind, Strike } from './plan.ts';
import { shimsOf } from './shims.ts';
import { read } from './store.ts';

interface Fault {
  /** For `--help`. */
  readonly what: string;
  /** Resolves when the fault is there. */
  readonly strike: (hosts: Hosts, strike: Strike) => Promise<unknown>;
  /** Resolves when it is gone. A fault without it is left to the node. */
  readonly mend?: (hosts: Hosts, strike: Strike) => Promise<unknown>;
}

/** A verb of cluster.sh. */
const verb =
  (name: string): Fault['strike'] =>
  ({ lab }, { host }) =>
    lab.verb(name, host);

const inHost =
  (...command: string[]): Fault['strike'] =>
  ({ lab }, { host }) =>
    lab.exec(host, ...command);

/** Those of the kernel's own table come and go with the addresses. */
const TABLE_MAIN = 254;
/** Where the state of a host is, on a file system of its own. */
const BALLAST = '/var/lib/swarm/ballast';
/** Seconds. More than an hour behind, the certificates of a new swarm are not valid yet. */
const CLOCK_OFFSETS = ['-3000', '-60', '+60', '+3600', '+172800'];

export const FAULT_TABLE: Readonly<Record<FaultKind, Fault>> = {
  reboot: {
    what: 'the daemon is told to end, then the host goes off and on',
    strike: async (hosts, strike) => {
      await inHost('sh', '-c', 'kill -TERM "$(cat /run/swarm/swarmd.pid)"')(hosts, strike);
      await verb('poweroff')(hosts, strike);
    },
    mend: verb('restart'),
  },
  'power-cut': {
    what: 'everything on the host dies at once; later it is started again',
    strike: verb('poweroff'),
    mend: verb('restart'),
  },
  freeze: {
    what: 'all processes of the host stand still, later they go on',
    strike: verb('freeze'),
    mend: verb('thaw'),
  },
  partition: {
    what: 'the network cable is pulled, later it is plugged in again',
    strike: verb('partition'),
    mend: verb('heal'),
  },
  mute: {
    what: 'what the host sends is lost, what is sent to it arrives',
    strike: (hosts, { host }) => losePackets(hosts, host, 'ingress'),
    mend: findPackets,
  },
  deaf: {
    what: 'what is sent to the host is lost, what it sends arrives',
    strike: (hosts, { host }) => losePackets(hosts, host, 'egress'),
    mend: findPackets,
  },
  daemon: {
    what: 'swarmd is killed, later it is started again',
    strike: verb('kill'),
    mend: verb('restart'),
  },
  containerd: {
    what: 'containerd is killed',
    strike: inHost('sh', '-c', 'kill -9 $(pgrep -x containerd)'),
  },
  shim: { what: 'the shim of a container is killed', strike: killShim },
  container: { what: 'the first process of a container is killed', strike: killContainer },
  ruleset: {
    what: 'all nftables rules of the host are removed, as when a firewall is loaded anew',
    strike: inHost('nft', 'flush', 'ruleset'),
  },
  policy: {
    what: 'iptables forwards nothing from now on, as after a firewall that comes later',
    strike: inHost('iptables', '-P', 'FORWARD', 'DROP'),
  },
  'forwarding-entry': {
    what: 'a forwarding entry of an overlay is deleted',
    strike: inOverlay(async (kernel, netns, choose) => {
      const entry = choose(kernel.peerEntries(netns, 'vxlan0').fdb);
      await kernel.apply(netns, [{ op: 'del-fdb', dev: 'vxlan0', ...entry }]);
    }),
  },
  neighbour: {
    what: 'a neighbour of an overlay is deleted',
    strike: inOverlay(async (kernel, netns, choose) => {
      const { ip } = choose(kernel.peerEntries(netns, 'vxlan0').neighbours);
      await kernel.apply(netns, [{ op: 'del-neighbour', dev: 'vxlan0', ip }]);
    }),
  },
  route: {
    what: 'the route of an overlay is deleted',
    strike: inOverlay(
      async (kernel, netns, choose) => {
        const route = choose(
          kernel.state(netns).routes.filter(({ table }) => table === TABLE_MAIN),
        );
        const { to, via, dev, table } = route;
        await kernel.apply(netns, [{ op: 'del-route', to, dev, table, ...(via && { via }) }]);
      },
      { balancers: true },
    ),
  },
  link: {
    what: 'a device of an overlay is taken down',
    strike: inOverlay(
      async (kernel, netns, choose) => {
        const { name } = choose(kernel.links(netns).filter((link) => link.name !== 'lo'));
        await kernel.apply(netns, [{ op: 'set-link', name, up: false }]);
      },
      { balancers: true },
    ),
  },
  'disk-full': {
    what: 'the disk with the state of the host is filled, later there is room again',
    strike: ({ lab }, { host }) =>
      lab.tryExec(host, 'dd', 'if=/dev/zero', `of=${BALLAST}`, 'bs=64k'),
    mend: inHost('rm', BALLAST),
  },
  clock: {
    what: 'the clock of swarmd is set forward or back, and stays so for the faults to come',
    strike: ({ lab }, strike) => lab.verb('clock', strike.host, chooser(strike)(CLOCK_OFFSETS)),
  },
};

/** One of `items`; throws when there is none. */
type Choose = <T>(items: readonly T[]) => T;

function chooser({ seed }: Strike): Choose {
  const random = seededRandom(seed);
  return (items) => {
    if (items.length === 0) throw new Error('there is nothing that could be hit');
    return items[randomInt(random, 0, items.length - 1)]!;
  };
}

/** Hits something in an overlay's namespace, or with `balancers` in that of a balancer. */
function inOverlay(
  hit: (kernel: Kernel, netns: Netns, choose: Choose) => Promise<void>,
  { balancers = false } = {},
): Fault['strike'] {
  return (hosts, strike) => {
    const kernel = hosts.kernel(strike.host);
    const choose = chooser(strike);
    const places = kernel.netnsNames().filter((name) => {
      const isBalancer = name === INGRESS_NETNS || name.startsWith(balancerNetns(''));
      return name.startsWith(overlayNetns('')) || (balancers && isBalancer);
    });
    return hit(kernel, choose(places.sort()), choose);
  };
}

/** At the port of the switch: `ingress` is what comes from the host, `egress` what goes there. */
function losePackets({ lab }: Hosts, host: string, hook: 'ingress' | 'egress'): Promise<unknown> {
  const chain = `type filter hook ${hook} device "h-${host}" priority 0; policy drop;`;
  const table = `table netdev lost-${host} { chain lost { ${chain} }; }`;
  return lab.verb('client', 'nft', table);
}

function findPackets({ lab }: Hosts, { host }: Strike): Promise<unknown> {
  return lab.verb('client', 'nft', `delete table netdev lost-${host}`);
}

async function killShim(hosts: Hosts, strike: Strike): Promise<void> {
  const shims = [...shimsOf(hosts.init(strike.host))].sort(([a], [b]) => (a < b ? -1 : 1));
  const [, pid] = chooser(strike)(shims);
  process.kill(pid, 'SIGKILL');
}

async function killContainer(hosts: Hosts, strike: Strike): Promise<void> {
  const { host } = strike;
  const running = await read<{ Id: string; Names: string[] }[]>(
    hosts.api(host),
    '/containers/json',
  );
  const { Id } = chooser(strike)(running);
  const path = `/containers/${Id}/json`;
  const { State } = await read<{ State: { Pid: number } }>(hosts.api(host), path);
  await hosts.lab.exec(host, 'kill', '-9', `${State.Pid}`);
}
