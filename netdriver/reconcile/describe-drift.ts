import type { LinkOp } from '../kernel/types.ts';

/** Describes the drift that an operation repairs: `no address 10.0.1.2/24 on eth0`. */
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
    case 'add-ndp-proxy':
      return `no NDP proxy entry for ${op.ip} on ${op.dev}`;
    case 'set-fdb':
      return `no FDB entry for ${op.mac} to node ${op.vtep} on ${op.dev}`;
    case 'add-rule':
      return `no routing rule for mark ${op.mark}`;
    case 'del-address':
      return `unexpected address ${op.address} on ${op.dev}`;
    case 'del-route':
      return `unexpected route to ${op.to}`;
    case 'del-neighbour':
      return `stale neighbour ${op.ip} on ${op.dev}`;
    case 'del-ndp-proxy':
      return `stale NDP proxy entry for ${op.ip} on ${op.dev}`;
    case 'del-fdb':
      return `stale FDB entry for ${op.mac} to node ${op.vtep} on ${op.dev}`;
    case 'del-rule':
      return `unexpected routing rule for mark ${op.mark}`;
  }
}

function wrongOf(op: LinkOp & { op: 'set-link' }): string[] {
  const { badSettings = [], isolated, mac, master, mtu, up } = op;
  return [
    ...(up === undefined ? [] : [up ? 'down' : 'up']),
    ...(master ? [`not on bridge ${master}`] : []),
    ...(mtu ? [`without MTU ${mtu}`] : []),
    ...(mac ? [`without MAC address ${mac}`] : []),
    ...(isolated === undefined ? [] : [isolated ? 'not isolated' : 'isolated']),
    ...(op.receivesOnly ? ['not receive-only'] : []),
    ...badSettings.map((one) => `with ${one}`),
  ];
}
