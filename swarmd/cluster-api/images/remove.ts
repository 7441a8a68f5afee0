import { conflict } from '../../../common/base/errors.ts';
import { contentOf } from '../../node-rpc/call-route.ts';
import type { ClusterCall, NodeResponse } from '../../node-rpc/cluster-call.ts';
import type { ClusterNode } from '../../node-rpc/nodes.ts';
import type { Candidate } from '../candidates.ts';
import { candidatesOf } from '../candidates.ts';
import type { ImageSummary } from './merge.ts';
import { spellings } from './resolve.ts';
import { type ServiceImage, serviceImages } from './service-images.ts';

/** An entry in the response to DELETE /images/{name}. */
interface Removed {
  readonly Deleted?: string;
}

/** An image reference to remove on one node. */
interface Removal {
  readonly node: ClusterNode;
  readonly name: string;
  readonly imageId: string;
}

/** Removes a reference from the nodes that have it, and the image with its last tag. */
export async function removeImage(
  call: ClusterCall,
  name: string,
  query: string,
  having: readonly NodeResponse[],
): Promise<Removed[]> {
  const candidates = await candidatesOf(call);
  const needed = call.manager.readLocal(serviceImages).flatMap(({ names }) => names);
  const removals = [
    ...having.map(({ json, node }) => ({ node, name, imageId: (json as ImageSummary).Id })),
    ...copiesWithoutTag(name, candidates, needed),
  ];
  const isUsed = ({ imageId, node }: Removal) =>
    candidates
      .find((one) => one.node === node)
      ?.facts?.containers.some((container) => container.imageId === imageId) === true;
  const remove = async ({ name: its, node }: Removal) => {
    const nodeRequest = { method: 'DELETE', path: `/images/${its}${query}`, isSlow: true };
    return contentOf<Removed[]>(await call.ask(node, nodeRequest));
  };
  // Nodes with containers of the image go first, so that a refusal leaves the other nodes unchanged.
  const removed = [
    ...(await Promise.all(removals.filter(isUsed).map(remove))),
    ...(await Promise.all(removals.filter((one) => !isUsed(one)).map(remove))),
  ].flat();
  const left = (await candidatesOf(call)).flatMap(({ facts }) => facts?.images ?? []);
  const said = removed.filter(({ Deleted }) => !left.some(({ id }) => id === Deleted));
  return [...new Map(said.map((one) => [JSON.stringify(one), one])).values()];
}

/** A stopped or scheduled service has no container that would protect its image, and no registry has it. */
export function checkUnneeded(
  name: string,
  images: readonly Pick<ImageSummary, 'RepoTags' | 'RepoDigests'>[],
  builds: readonly ServiceImage[],
): void {
  const tags = [...new Set(images.flatMap(({ RepoTags }) => RepoTags ?? []))];
  if (tags.length > 1 && tags.some((tag) => spellings(tag).includes(name))) return;
  const all = [...tags, ...images.flatMap(({ RepoDigests }) => RepoDigests ?? [])];
  const user = builds.find(({ names }) => names.some((one) => all.includes(one)));
  if (user)
    throw conflict(
      `unable to remove ${name} (must be forced): it is the current image of service ${user.service}`,
    );
}

/**
 * A node that pulled an image for a task has it by digest only. Such copies are removed with the last
 * tag, as on a single engine, unless a service references the digest.
 */
export function copiesWithoutTag(
  tag: string,
  candidates: readonly Candidate[],
  needed: readonly string[],
): Removal[] {
  const held = candidates.flatMap(({ facts, node }) =>
    (facts?.images ?? []).map((image) => ({ image, node })),
  );
  const isTag = (name: string) => !name.includes('@');
  const isMeant = (name: string) => isTag(name) && spellings(name).includes(tag);
  const isLeft = (name: string) => (isTag(name) ? !isMeant(name) : needed.includes(name));
  return held.flatMap(({ image: { id, names }, node }) => {
    const all = held.flatMap(({ image }) => (image.id === id ? image.names : []));
    const repository = all.find(isMeant)?.replace(/:[^:/]*$/, '');
    if (repository === undefined || all.some(isLeft) || names.some(isTag)) return [];
    const name = names.find((one) => one.startsWith(`${repository}@`));
    return name === undefined ? [] : [{ node, name, imageId: id }];
  });
}
