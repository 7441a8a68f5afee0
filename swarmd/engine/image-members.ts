import type { GossipApi, MemberLinks } from '../../netdriver/index.ts';
import type { Members } from '../../worker/index.ts';

/** Those that gossip hears, over connections of their own: for the content of images. */
export function imageMembers(gossip: Pick<GossipApi, 'members'>, links: MemberLinks): Members {
  return {
    get nodeId() {
      return gossip.members()[0]?.nodeId;
    },
    others: () =>
      gossip
        .members()
        .slice(1)
        .flatMap(({ nodeId, alive }) => (alive ? [nodeId] : [])),
    dial: (nodeId, signal) => links.dial(nodeId, 'swarm-images/1', signal),
    serve: (accept) =>
      links.serve('swarm-images/1', ({ nodeId }, connection) => accept(nodeId, connection)),
  };
}
