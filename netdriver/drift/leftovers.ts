import { hostVeth, isOurNetns, TABLE } from '../base/names.ts';
import type { Bridges } from '../bridge/bridges.ts';
import { restoreForwarding } from '../bridge/ip-forwarding.ts';
import { deviceOf, type LocalNetworks, networksFile } from '../bridge/local-networks.ts';
import { removeFilter } from '../data-path/member-filter.ts';
import { HOST, type Kernel, type Link, type Netns } from '../kernel/types.ts';
import { clearIpsec, espFile } from '../overlay/esp.ts';
import { clearPathRoutes } from '../underlay/path-routes.ts';

const HOLDING: readonly string[] = ['vxlan', 'wireguard'];

interface Components {
  readonly kernel: Kernel;
  readonly networks: Pick<LocalNetworks, 'dismiss' | 'list'>;
  readonly bridges: Pick<Bridges, 'endpoints'>;
}

/** Removes unused namespaces, bridges and bridge ports left by previous runs. */
export async function removeLeftovers(
  { kernel, networks, bridges }: Components,
  inUse: ReadonlySet<Netns>,
): Promise<void> {
  const stale = kernel.netnsNames().filter((name) => isOurNetns(name) && !inUse.has(name));
  for (const name of stale) {
    // These devices would hold a VNI or a port until the kernel has destroyed the namespace.
    const held = linksOf(kernel, name).filter(({ kind }) => HOLDING.includes(kind));
    await kernel.deleteLinks(
      name,
      held.map((link) => link.name),
    );
    kernel.removeNetns(name);
  }
  const local = networks.list().filter((network) => network.driver === 'bridge');
  const used = local.filter((network) => bridges.endpoints(network.id).length > 0);
  await kernel.deleteLinks(
    HOST,
    staleHostLinks(kernel.links(HOST), {
      devices: new Set(local.map(deviceOf)),
      usedDevices: new Set(used.map(deviceOf)),
      usedPorts: new Set(
        used.flatMap(({ id }) => bridges.endpoints(id).map((e) => hostVeth(e.endpointId))),
      ),
    }),
  );
  for (const network of local) if (!used.includes(network)) await networks.dismiss(network.id);
}

/** Removes all of a node's kernel state. Requires that no container is left and no daemon runs. */
export async function clearKernel(kernel: Kernel, init: { stateDir: string }): Promise<void> {
  const networks = (await networksFile(init.stateDir).load())?.networks ?? [];
  // The next daemon removes the networks that the swarm provided.
  const nobody = { list: () => networks, dismiss: async () => {}, endpoints: () => [] };
  await removeLeftovers({ kernel, networks: nobody, bridges: nobody }, new Set());
  const devices = networks.filter(({ driver }) => driver === 'bridge').map(deviceOf);
  await kernel.acceptForwarding(HOST, devices, false);
  const record = await espFile(init.stateDir)
    .load()
    .catch(() => undefined);
  const port = record?.port ?? 0;
  if (port > 0) await clearIpsec(kernel, port);
  await removeFilter(kernel);
  await clearPathRoutes(kernel, init.stateDir);
  await restoreForwarding(kernel, init.stateDir);
  for (const family of ['ip', 'ip6']) await kernel.removeNftTable(HOST, `${family} ${TABLE}`);
}

/** Our bridges without endpoints, and orphaned ports of our bridges. */
export function staleHostLinks(
  links: readonly Link[],
  ours: {
    devices: ReadonlySet<string>;
    usedDevices: ReadonlySet<string>;
    usedPorts: ReadonlySet<string>;
  },
): string[] {
  const bridges = links.filter((link) => link.kind === 'bridge' && ours.devices.has(link.name));
  const masters = new Set(bridges.map((link) => link.index));
  const ports = links.filter((link) => link.kind === 'veth' && masters.has(link.master));
  return [
    ...ports.filter((link) => !ours.usedPorts.has(link.name)),
    ...bridges.filter((link) => !ours.usedDevices.has(link.name)),
  ].map((link) => link.name);
}

function linksOf(kernel: Kernel, name: Netns): readonly Link[] {
  try {
    return kernel.links(name);
  } catch {
    return []; // A name without a namespace behind it.
  }
}
