/**
 * The process that makes the traffic of a storm. It does nothing else, and goes before others: who is
 * busy when an answer comes would take it for late.
 */
import { constants, setPriority } from 'node:os';
import { CLIENT_ADDRESS } from '../../e2e/lab.ts';
import { greet } from '../../unit/netdriver/support/sockets.ts';
import { GREETER_PORT } from './greeter.ts';
import { Kernels } from './hosts.ts';
import { Load, type Probe } from './load.ts';
import { addressesOf, greetTcp, greetUdp, outsideOf, type Place } from './probes.ts';
import { PUBLISHED_PORT, SERVICE } from './stage.ts';
import { type Order, type Outage, PROBES, type ProbeKind, type Watcher } from './traffic.ts';

setPriority(constants.priority.PRIORITY_HIGHEST);
const kernels = new Kernels();
/** The name of the lab, which here would follow from this program's. */
const outside = outsideOf(process.argv[2]!);
/** The registry of the lab is out there too, but a host that starts may keep it busy for seconds. */
await greet(outside.kernel, outside.netns, GREETER_PORT, 'outside');
let watchers: readonly Watcher[] = [];
let load: Load | undefined;

process.on('disconnect', () => process.exit());
process.on('message', (order: Order) => {
  if ('watchers' in order) {
    watchers = order.watchers;
    load ??= new Load(watchers.flatMap(probesOf));
  } else process.send?.(worstOf(order));
});

/** The longest outage at any of the hosts, and why. */
function worstOf({ hosts, kinds, from, quietMs }: Exclude<Order, { watchers: unknown }>): Outage {
  const since = from - performance.timeOrigin;
  const outages = hosts
    .flatMap((host) => kinds.map((kind) => nameOf(host, kind)))
    .map((name) => ({ name, ms: load?.outage(name, since, { quietMs }) ?? 0 }));
  const { name, ms } = outages.reduce((a, b) => (b.ms > a.ms ? b : a));
  return { ms, what: ms > 0 ? `${name}: ${load?.errors(name, since).join(', ')}` : '' };
}

function probesOf({ host, address }: Watcher): Probe[] {
  const asks: Record<ProbeKind, Probe['ask']> = {
    tcp: () => greetTcp(outside, address, PUBLISHED_PORT),
    udp: () => greetUdp(outside, address, PUBLISHED_PORT),
    service: async () => {
      const [virtualIp] = await addressesOf(inside(host), SERVICE);
      return greetTcp(inside(host), virtualIp!, GREETER_PORT);
    },
    'way out': () => greetTcp(inside(host), CLIENT_ADDRESS, GREETER_PORT),
  };
  return PROBES.map((kind) => ({ name: nameOf(host, kind), ask: asks[kind] }));
}

/** In the container that watches from a host. */
function inside(host: string): Place {
  const { init, netns } = watchers.find((each) => each.host === host)!;
  return { kernel: kernels.of(init), netns };
}

function nameOf(host: string, kind: ProbeKind): string {
  return `${host} ${kind}`;
}
