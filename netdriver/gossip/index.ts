import type { Pacing } from '../../common/async/time-slices.ts';
import type { Random } from '../../common/base/random.ts';
import type { Logger } from '../../common/log/logger.ts';
import { Gossip } from './gossip.ts';
import { ManagerTunnels } from './transport/manager-tunnels.ts';
import { MemberLinks } from './transport/member-links.ts';
import { TlsTransport } from './transport/tls-transport.ts';

export { Gossip } from './gossip.ts';
export { ManagerTunnels } from './transport/manager-tunnels.ts';
export { type AcceptLink, MemberLinks } from './transport/member-links.ts';
export type * from './types.ts';

/** Gossip as the daemon runs it: over TLS, with `links` through the same port. */
export function createGossip(
  components: Pacing & { random: Random; logger: Logger },
  { links = new MemberLinks(), tunnels = new ManagerTunnels() } = {},
): Gossip {
  return new Gossip({
    ...components,
    transport: (identity) => new TlsTransport({ ...components, links, tunnels }, { identity }),
  });
}
