import { createHash, createHmac, timingSafeEqual } from 'node:crypto';

/**
 * What members call a blob among each other. Who hears it cannot tell the digest, and so cannot ask for
 * the blob: only the registry and the managers tell digests, to those who may have the image.
 */
export function keyOf(digest: string): string {
  return createHash('sha256').update(`swarm-images ${digest}`).digest('hex');
}

/** Shows the node `server` that the node `client` knows the digest, and is of no use to anybody else. */
export function proofOf(digest: string, ends: { client: string; server: string }): string {
  return createHmac('sha256', digest).update(`${ends.client} ${ends.server}`).digest('hex');
}

export function isProof(
  proof: string,
  digest: string,
  ends: { client: string; server: string },
): boolean {
  const expected = Buffer.from(proofOf(digest, ends));
  const given = Buffer.from(proof);
  return given.length === expected.length && timingSafeEqual(given, expected);
}

/** The members that keep track of a blob, the first that answers for all: each node finds the same order. */
export function trackersOf(key: string, nodeIds: readonly string[]): string[] {
  const rank = (nodeId: string) => createHash('sha256').update(`${key} ${nodeId}`).digest('hex');
  const ranked = nodeIds.map((nodeId) => ({ nodeId, rank: rank(nodeId) }));
  return ranked.sort((a, b) => (a.rank < b.rank ? -1 : 1)).map(({ nodeId }) => nodeId);
}
