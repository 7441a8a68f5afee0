import { SwarmError } from '../../../common/base/errors.ts';
import { familiarNames } from '../../../worker/index.ts';
import { httpErrorOf, notFound } from '../../api/http/errors.ts';
import { contentOf } from '../../node-rpc/call-route.ts';
import type { ClusterCall } from '../../node-rpc/cluster-call.ts';
import type { ClusterNode } from '../../node-rpc/nodes.ts';
import { COPY_PATH } from '../../node-rpc/protocol.ts';
import type { ImageFacts } from '../../node-rpc/server/facts.ts';
import type { Candidate } from '../candidates.ts';

/** Registry statuses that may mean missing credentials. */
const REFUSED = [401, 403, 404];

/** An image, and one of the nodes that have it. */
export interface HeldImage {
  readonly image: ImageFacts;
  readonly holder: ClusterNode;
}

/**
 * Resolves a name or ID across the cluster. If nodes have different images under one tag, the most
 * recently tagged wins, as on a single engine.
 */
export function resolveImage(
  reference: string,
  candidates: readonly Candidate[],
): HeldImage | undefined {
  return candidates
    .flatMap(({ facts, node: holder }) =>
      (facts?.images ?? [])
        .filter((image) => matchesReference(image, reference))
        .map((image) => ({ image, holder, since: taggedTime(image, reference) })),
    )
    .sort((a, b) => b.since - a.since)[0];
}

/** Whether the reference resolves to this image on its node. */
export function matchesReference({ id, names }: ImageFacts, reference: string): boolean {
  const hex = reference.replace(/^sha256:/, '');
  const withId = (name: string) => name.replace(/[:@][^/]*$/, `@${id}`);
  return (
    (reference.endsWith(`@${id}`) && names.map(withId).flatMap(spellings).includes(reference)) ||
    names.flatMap(spellings).includes(reference) ||
    (/^[0-9a-f]{12,64}$/.test(hex) && id.startsWith(`sha256:${hex}`))
  );
}

function taggedTime({ taggedAt }: ImageFacts, reference: string): number {
  const [tag] = Object.keys(taggedAt).filter((name) => spellings(name).includes(reference));
  return tag === undefined ? 0 : (taggedAt[tag] ?? 0);
}

/** The name with and without the default registry and the tag `latest`. */
export function spellings(name: string): string[] {
  const short = name.replace(/^docker\.io\/(library\/)?/, '');
  return [name, short, short.replace(/:latest$/, '')];
}

/**
 * Copies an image to a node if another node has it. Missing credentials throw SWM_NOT_FOUND, so that
 * the client pulls with its own. Other failures do not: the client would hide the reason, and might
 * pull a different image of that name.
 */
export async function ensureImage(
  call: ClusterCall,
  reference: string,
  node: ClusterNode,
  candidates: readonly Candidate[],
): Promise<void> {
  const resolved = resolveImage(reference, candidates);
  if (!resolved) return;
  const { holder, image } = resolved;
  const own = candidates.find((one) => one.node === node)?.facts?.images ?? [];
  if (own.some((one) => one.id === image.id && matchesReference(one, reference))) return;
  try {
    const { name, tag } = nameToFetch(image, reference);
    const query = new URLSearchParams({ reference: name });
    const ask = async (path: string) => {
      contentOf(await call.ask(node, { method: 'POST', path, isSlow: true }));
    };
    await ask(`${COPY_PATH}?${query}`);
    if (tag) await ask(`/images/${name}/tag?${new URLSearchParams(tag)}`);
  } catch (error) {
    const { message, status } = httpErrorOf(error);
    const how = `from ${holder.name}: ${message}`;
    if (REFUSED.includes(status)) {
      throw notFound(`No such image: ${reference} on ${node.name}: failed to copy it ${how}`);
    }
    throw new SwarmError(
      'SWM_UNAVAILABLE',
      `${node.name} failed to copy image ${reference} ${how}`,
    );
  }
}

/** The digest reference by which nodes exchange the image, and the tag to apply afterwards. */
export function nameToFetch(
  { id, manifest, names }: ImageFacts,
  reference: string,
): { readonly name: string; readonly tag?: { readonly repo: string; readonly tag: string } } {
  const isId = id.startsWith(`sha256:${reference.replace(/^sha256:/, '')}`);
  const [full = ''] = isId ? names : familiarNames(reference);
  // Nodes fetch by manifest digest, which the image ID is not.
  if (full === '') return { name: `sha256@${manifest}` };
  if (full.includes('@')) return { name: full.replace(`@${id}`, `@${manifest}`) };
  const colon = full.lastIndexOf(':');
  const repo = full.slice(0, colon);
  const name = `${repo}@${manifest}`;
  return isId ? { name } : { name, tag: { repo, tag: full.slice(colon + 1) } };
}
