import { setMaxListeners } from 'node:events';
import type { FastifyInstance } from 'fastify';
import type { NodeOutcome } from '../../../common/api/stacks/commands.ts';
import { failedPrecondition, invalid } from '../../../common/base/errors.ts';
import { splitReference } from '../../../common/docker/images/reference.ts';
import { uploadOwner } from '../../../common/docker/images/uploaded-images.ts';
import type { JsonReader } from '../../../common/formats/json/reader.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import { STACK_COMMAND_LIMITS as LIMITS } from '../../../common/limits/stack-commands.ts';
import { isDrained, runsOnPlatform, satisfies } from '../../../manager/index.ts';
import { readJson } from '../../api/http/json-body.ts';
import { clientSignal } from '../../api/http/stream-reply.ts';
import type { ClusterRouteComponents } from '../../node-rpc/call-route.ts';
import { ClusterCall, requireUp } from '../../node-rpc/cluster-call.ts';
import type { ClusterNode } from '../../node-rpc/nodes.ts';
import { failureReason, responseTo } from '../../node-rpc/response.ts';
import { follow } from '../images/fan-out.ts';

/** Pulls by digest, as a task would, so a deployer gains nothing that a deploy does not give. */
export function stackPullRoutes(app: FastifyInstance, components: ClusterRouteComponents): void {
  app.post('/stacks/:name/pull', async (request, reply): Promise<NodeOutcome[]> => {
    const call = new ClusterCall(components, request);
    const json = await readJson(request);
    const fromImage = json.string('Image');
    if (!splitReference(fromImage).digest || uploadOwner(fromImage) !== undefined)
      throw invalid("Image must be a registry's image with its digest");
    const nodes = eligibleNodes(call, json);
    if (nodes.length === 0)
      throw failedPrecondition("no node meets the service's constraints and platforms");
    const signal = clientSignal(reply);
    setMaxListeners(0, signal);
    const path = `/images/create?${new URLSearchParams({ fromImage })}`;
    const headers = { 'x-registry-auth': request.headers['x-registry-auth'] };
    const pull = async (node: ClusterNode): Promise<NodeOutcome> => {
      try {
        requireUp(node);
        await follow(
          await responseTo(call.request(node, 'POST', path, headers).end(), signal),
          () => {},
        );
        return { Node: node.name };
      } catch (error) {
        return { Node: node.name, Error: failureReason(error) };
      }
    };
    return Promise.all(nodes.map(pull));
  });
}

function eligibleNodes({ nodes, manager }: ClusterCall, json: JsonReader): ClusterNode[] {
  const constraints = json.strings('Constraints');
  const platforms = json
    .objects('Platforms')
    .map((one) => ({ architecture: one.string('Architecture'), os: one.string('OS') }));
  checkLimit(LIMITS.pullConstraints, 'Constraints', constraints.length + platforms.length);
  return nodes.filter(({ id }) => {
    const node = manager.readLocal((tx) => tx.get('node', id));
    const platform = node?.description?.platform;
    if (!node || !platform || isDrained(node) || !satisfies(node, constraints)) return false;
    return platforms.length === 0 || platforms.some((one) => runsOnPlatform(one, platform));
  });
}
