import { isIP } from 'node:net';
import type { TracedFamily } from '../../../netdriver/index.ts';
import type { ClusterNode } from '../../node-rpc/nodes.ts';
import type { PublishedPort } from './services.ts';
import type { Tracing } from './tracing.ts';

interface Question {
  readonly port: PublishedPort;
  readonly family: TracedFamily;
  /** The node asks itself. */
  readonly isOwn: boolean;
}

const LOOPBACK = /^127\.|^::1$/;

/**
 * The node with an address at which it has a port that is published on some places alone. Who did not ask
 * for IPv6 gets it where there is nothing else.
 */
export async function publishingNode(
  tracing: Pick<Tracing, 'ask'>,
  node: ClusterNode,
  question: Question,
): Promise<ClusterNode | undefined> {
  const found = await inFamily(tracing, node, question);
  if (found || question.family === 6) return found;
  return inFamily(tracing, node, { ...question, family: 6 });
}

async function inFamily(
  tracing: Pick<Tracing, 'ask'>,
  node: ClusterNode,
  { family, isOwn, port: { places = [], protocol, published } }: Question,
): Promise<ClusterNode | undefined> {
  const isAsked = (address: string) =>
    isIP(address) === family && (isOwn || !LOOPBACK.test(address));
  const has = async (address: string) => {
    const { nextHop } = await tracing.ask(node, 'destination', '', address, published);
    return nextHop?.dev === 'lo';
  };
  // Which addresses an interface has, only the node knows.
  const leads = async (address: string) => {
    const entry = await tracing.ask(node, 'entry', protocol, { address, port: published });
    return entry.candidates.length > 0;
  };
  try {
    for (const ip of places.filter(isAsked)) if (await has(ip)) return { ...node, ip };
    if (places.every((place) => isIP(place))) return undefined;
    const station = await tracing.ask(node, 'station', '');
    const own = [...(station?.addresses ?? []), '127.0.0.1', '::1'];
    for (const ip of own.filter(isAsked)) if (await leads(ip)) return { ...node, ip };
    return undefined;
  } catch {
    // What is published goes on while the daemon is away.
    return places.includes(node.ip) && isAsked(node.ip) ? node : undefined;
  }
}
