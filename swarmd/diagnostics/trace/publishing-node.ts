import { isIP } from 'node:net';
import type { TracedFamily } from '../../../netdriver/index.ts';
import type { ClusterNode } from '../../node-rpc/nodes.ts';
import type { PublishedPort } from './services.ts';
import type { Tracing } from './tracing.ts';

interface PortQuery {
  readonly port: PublishedPort;
  readonly family: TracedFamily;
  /** The node is also the source. */
  readonly isOwn: boolean;
}

const LOOPBACK = /^127\.|^::1$/;

/**
 * The node with an address that serves a port published on specific addresses or interfaces. Falls
 * back to IPv6 if there is no IPv4 address.
 */
export async function publishingNode(
  tracing: Pick<Tracing, 'ask'>,
  node: ClusterNode,
  request: PortQuery,
): Promise<ClusterNode | undefined> {
  const found = await inFamily(tracing, node, request);
  if (found || request.family === 6) return found;
  return inFamily(tracing, node, { ...request, family: 6 });
}

async function inFamily(
  tracing: Pick<Tracing, 'ask'>,
  node: ClusterNode,
  { family, isOwn, port: { places = [], protocol, published } }: PortQuery,
): Promise<ClusterNode | undefined> {
  const isAsked = (address: string) =>
    isIP(address) === family && (isOwn || !LOOPBACK.test(address));
  const has = async (address: string) => {
    const { nextHop } = await tracing.ask(node, 'destination', '', address, published);
    return nextHop?.dev === 'lo';
  };
  // Only the node knows the addresses of an interface.
  const leads = async (address: string) => {
    const entry = await tracing.ask(node, 'entry', protocol, { address, port: published });
    return entry.candidates.length > 0;
  };
  try {
    for (const ip of places.filter(isAsked)) if (await has(ip)) return { ...node, ip };
    if (places.every((place) => isIP(place))) return undefined;
    const netState = await tracing.ask(node, 'station', '');
    const own = [...(netState?.addresses ?? []), '127.0.0.1', '::1'];
    for (const ip of own.filter(isAsked)) if (await leads(ip)) return { ...node, ip };
    return undefined;
  } catch {
    // Published ports keep working while the daemon is down.
    return places.includes(node.ip) && isAsked(node.ip) ? node : undefined;
  }
}
