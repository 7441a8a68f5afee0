import { SwarmError } from '../../../common/errors.ts';
import { familiarNames } from '../../../worker/index.ts';
import { httpErrorOf, notFound } from '../../api/http/errors.ts';
import { contentOf } from '../../node-rpc/call-route.ts';
import type { ClusterCall } from '../../node-rpc/cluster-call.ts';
import type { ImageFacts } from '../../node-rpc/facts.ts';
import type { ClusterNode } from '../../node-rpc/nodes.ts';
import { COPY_PATH } from '../../node-rpc/protocol.ts';
import type { Candidate } from '../placement/candidates.ts';

/** What registries answer to who has no login. */
const REFUSED = [401, 403, 404];

/** An image, and one of the nodes that have it. */
export interface HeldImage {
  readonly image: ImageFacts;
  readonly holder: ClusterNode;
}

/**
 * What a name or an id means in the whole cluster. Nodes may have different images under one tag: it
 * stands for the one that was given it last, as with one engine.
 */
export function resolveImage(
  reference: string,
  candidates: readonly Candidate[],
): HeldImage | undefined {
  return candidates
    .flatMap(({ facts, node: holder }) =>
      (facts?.images ?? [])
        .filter((image) => matchesReference(image, reference))
        .map((image) => ({ image, holder, since: calledSince(image, reference) })),
    )
    .sort((a, b) => b.since - a.since)[0];
}

/** Whether a node finds the image under this reference. */
export function matchesReference({ id, names }: ImageFacts, reference: string): boolean {
  const hex = reference.replace(/^sha256:/, '');
  return (
    names.flatMap(spellings).includes(reference) ||
    (/^[0-9a-f]{12,64}$/.test(hex) && id.startsWith(`sha256:${hex}`))
  );
}

function calledSince({ taggedAt }: ImageFacts, reference: string): number {
  const [tag] = Object.keys(taggedAt).filter((name) => spellings(name).includes(reference));
  return tag === undefined ? 0 : (taggedAt[tag] ?? 0);
}

/** Users leave out the tag `latest`, and where Docker's own images come from. */
export function spellings(name: string): string[] {
  const short = name.replace(/^docker\.io\/(library\/)?/, '');
  return [name, short, short.replace(/:latest$/, '')];
}

/**
 * Sees to it that a node has what the reference means, when another one has it. Where a login is
 * lacking, it throws SWM_NOT_FOUND as for an image that is nowhere: clients ask the registry then, with
 * theirs. Not for other failures: clients would hide the reason, and might get another image of the name.
 */
export async function ensureImage(
  call: ClusterCall,
  wish: {
    readonly reference: string;
    readonly node: ClusterNode;
    readonly candidates: readonly Candidate[];
  },
): Promise<void> {
  const { candidates, node, reference } = wish;
  const called = resolveImage(reference, candidates);
  if (!called) return;
  const { holder, image } = called;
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
      throw notFound(`No such image: ${reference} on ${node.name}, which did not get it ${how}`);
    }
    throw new SwarmError(
      'SWM_UNAVAILABLE',
      `${node.name} did not get the image ${reference} ${how}`,
    );
  }
}

/** The image by its digest, as nodes give it to each other, and the tag that it lacks then. */
export function nameToFetch(
  { id, manifest, names }: ImageFacts,
  reference: string,
): { readonly name: string; readonly tag?: { readonly repo: string; readonly tag: string } } {
  const isId = id.startsWith(`sha256:${reference.replace(/^sha256:/, '')}`);
  const [full = ''] = isId ? names : familiarNames(reference);
  // Its id has no digest of a manifest, by which nodes get images.
  if (full === '') return { name: `sha256@${manifest}` };
  if (full.includes('@')) return { name: full };
  const colon = full.lastIndexOf(':');
  const repo = full.slice(0, colon);
  const name = `${repo}@${manifest}`;
  return isId ? { name } : { name, tag: { repo, tag: full.slice(colon + 1) } };
}
