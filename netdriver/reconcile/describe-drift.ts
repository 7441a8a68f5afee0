import type { LinkOp } from '../kernel/types.ts';

/** What is missing or wrong where an operation is to be done again: `no address 10.0.1.2/24 on eth0`. */
export function describeDrift(op: LinkOp): string {
  switch (op.op) {
    case 'add-bridge':
    case 'add-vxlan':
    case 'add-wireguard':
      return `no device ${op.name}`;
    case 'add-veth':
      return `no device ${op.peer.name}`;
    case 'set-link':
      return `device ${op.name} ${wrongOf(op).join(' and ')}`;
    case 'add-address':
      return `no address ${op.address} on ${op.dev}`;
    case 'set-route':
      return `no route to ${op.to}${op.via ? ` via ${op.via}` : ''}`;
    case 'set-neighbour':
      return `no neighbour ${op.ip} (${op.mac}) on ${op.dev}`;
    case 'set-fdb':
      return `no forwarding entry for ${op.mac} to node ${op.vtep} on ${op.dev}`;
    case 'add-rule':
      return `no routing rule for mark ${op.mark}`;
    case 'del-address':
      return `the address ${op.address} on ${op.dev}, which is not ours`;
    case 'del-route':
      return `the route to ${op.to}, which is not ours`;
    case 'del-neighbour':
      return `the neighbour ${op.ip} on ${op.dev}, which is not there`;
    case 'del-fdb':
      return `a forwarding entry for ${op.mac} to node ${op.vtep} on ${op.dev}, which is not there`;
    case 'del-rule':
      return `a routing rule for mark ${op.mark}, which is not ours`;
  }
}

function wrongOf(op: LinkOp & { op: 'set-link' }): string[] {
  const { hindrances = [], isolated, mac, master, mtu, up } = op;
  return [
    ...(up === undefined ? [] : [up ? 'down' : 'up']),
    ...(master ? [`not on bridge ${master}`] : []),
    ...(mtu ? [`without MTU ${mtu}`] : []),
    ...(mac ? [`without hardware address ${mac}`] : []),
    ...(isolated === undefined ? [] : [isolated ? 'not isolated' : 'isolated']),
    ...hindrances.map((one) => `with ${one}`),
  ];
}
