/** The commands work from any client of a manager, so they name the node, or else cover all nodes. */
export function freeSpaceAdvice(node?: string): string {
  const [prune, df] = node
    ? [`"swarmctl system prune --node ${node}"`, `"swarmctl system df --node ${node}"`]
    : ['"swarmctl --cluster system prune"', '"swarmctl --cluster system df"'];
  return `Free disk space with ${prune}. If that is not enough, ${df} shows what uses the disk, and "swarmctl volume kept" lists old copies of volumes.`;
}

/** For an engine, which knows neither its node's name nor whether it is in a swarm. */
export const FREE_OWN_SPACE: string =
  'Free disk space with "swarmctl system prune" on that node, or "swarmctl --cluster system prune" on a manager.';

/** Caches are already evicted when this is shown, so it names what only a person may remove. */
export const FREE_VOLUME_SPACE: string =
  'Remove old copies of volumes with "swarmctl volume kept --remove", or enlarge the disk. "swarmctl --cluster system df" shows what uses it.';

/** No prune removes these images, and the containers of finished tasks block `rmi`. */
export const FREE_REVISION_IMAGES: string =
  'Stack revisions keep their built images for rollbacks, even after a prune. To give up old ones, an admin runs "swarmctl --cluster container prune --filter label=com.docker.swarm.task", finds them with "swarmctl --cluster images", and removes them with "swarmctl --cluster rmi ID".';
