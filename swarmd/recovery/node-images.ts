import { onAbort } from '../../common/async/abort.ts';
import type { Clock } from '../../common/async/clock.ts';
import { within } from '../../common/async/deadline.ts';
import { RESPONSE_LIMITS } from '../../common/limits/http.ts';
import { RECOVERY_LIMITS } from '../../common/limits/recovery.ts';
import type { SwarmNodeApi } from '../api/index.ts';
import type { NodeAccess } from '../node-rpc/data/node-session.ts';
import { FACTS_PATH } from '../node-rpc/protocol.ts';
import { responseText, responseTo } from '../node-rpc/response.ts';
import { type ImageFacts, type NodeFacts, nodeFacts } from '../node-rpc/server/facts.ts';
import type { ImageSaver } from './image-layout.ts';

export interface ImageAccess extends ImageSaver {
  list(nodeId: string): Promise<readonly ImageFacts[]>;
}

interface Components extends NodeAccess {
  readonly node: SwarmNodeApi;
  readonly clock: Clock;
}

/** Reads the images of all nodes; this node's also without the cluster API. `signal` ends all requests. */
export function imageAccess(components: Components, signal: AbortSignal): ImageAccess {
  const { clock, engines, node, nodeName } = components;
  const { max } = RECOVERY_LIMITS.nodeSilence;
  const late = () => new Error(`no response for ${max} s`);
  const timed = <T>(work: () => Promise<T>) =>
    within(clock, { ms: max * 1000, late, signal }, work);
  const isOwn = (nodeId: string) => nodeId === node.state().nodeId;
  const get = async (nodeId: string, path: string): Promise<AsyncIterable<Buffer>> => {
    const response = await responseTo(engines().request(nodeId, { path }).end(), signal);
    if (response.statusCode === 200) return response;
    throw new Error(await responseText(response, RESPONSE_LIMITS.nodeAcknowledgement.max));
  };
  const facts = async (nodeId: string): Promise<NodeFacts> =>
    isOwn(nodeId) ? nodeFacts(node) : JSON.parse(await responseText(await get(nodeId, FACTS_PATH)));
  return {
    nodeName,
    list: async (nodeId) => (await timed(() => facts(nodeId))).images,
    async *save(nodeId, ids) {
      const path = `/images/get?${new URLSearchParams({ names: ids.join() })}`;
      const tar = await timed(() =>
        isOwn(nodeId) ? node.engine.images.save(ids) : get(nodeId, path),
      );
      const chunks = tar[Symbol.asyncIterator]();
      // A tar reader does not close its input.
      const forget = onAbort(signal, () => void chunks.return?.().catch(() => {}));
      for (;;) {
        const { done, value } = await timed(() => chunks.next());
        if (done) return forget();
        yield value;
      }
    },
  };
}
