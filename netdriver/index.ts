export { allowListsShape, canaryShape, endpointShape, sandboxShape } from './base/shapes.ts';
export type * from './base/types.ts';
export { configured } from './bridge/config-networks.ts';
export { loadBalancerNames } from './description/inspect.ts';
export { driverOf, networkConfigOf } from './description/network-config.ts';
export { UNUSED_PORT } from './diagnostics/path-checks.ts';
export type * from './diagnostics/types.ts';
export { clearKernel } from './drift/leftovers.ts';
export { type AcceptLink, createGossip, ManagerTunnels, MemberLinks } from './gossip/index.ts';
export {
  ADDRESS_PROTOCOL,
  type AddressCall,
  type AddressMessage,
  addressClient,
  serveAddressCall,
} from './gossip/transport/address-link.ts';
export type * from './gossip/types.ts';
export { LinuxKernel } from './kernel/linux-kernel.ts';
export { AddressChanges } from './kernel/netlink/address-changes.ts';
export { keepFromChildren, sendDatagram, unixSocketPath } from './kernel/sockets/unix-sockets.ts';
export type { Kernel, Listener } from './kernel/types.ts';
export { NetDriver } from './net-driver.ts';
export { ProxyDirectory } from './proxy/directory.ts';
export type * from './proxy/types.ts';
export { RelayProcess } from './relay/relay-process.ts';
export { FallbackResolver } from './resolver/fallback/fallback-resolver.ts';
export type * from './types.ts';
