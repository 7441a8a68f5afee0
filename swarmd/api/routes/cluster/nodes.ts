import type { RemovalPreview } from '../../../../common/api/cluster/maintenance.ts';
import type { MemberStatus } from '../../../../manager/index.ts';
import { lastCopyWarnings, nodeChanges } from '../../../../manager/index.ts';
import type { Node } from '../../../../proto/gen/swarm/objects.ts';
import { NodeSpec_Membership as Membership } from '../../../../proto/gen/swarm/specs.ts';
import { NodeRole } from '../../../../proto/gen/swarm/types.ts';
import { annotate } from '../../audit/annotations.ts';
import type { RouteGroup } from '../../components.ts';
import { controlFor } from '../../control.ts';
import { nodeSpecFromApi, nodeToApi, roles } from '../../convert/cluster/node.ts';
import { requireManager } from '../../guards.ts';
import { fromManager } from '../../http/errors.ts';
import { Filters } from '../../http/filters.ts';
import { readJson } from '../../http/json-body.ts';
import { sendList } from '../../http/json-list.ts';
import type { ById } from '../../http/params.ts';
import { Query } from '../../http/query.ts';
import { lookUp } from '../../lookup.ts';

const FILTERS = ['id', 'label', 'membership', 'name', 'node.label', 'role'];
const WORDS = { membership: ['accepted', 'pending'], role: roles.all };

export const nodeRoutes: RouteGroup = (app, components) => {
  const { node } = components;

  app.get('/nodes', async (request, reply) => {
    const manager = requireManager(node);
    const filters = new Filters(request, FILTERS, WORDS);
    const nodes = await manager.read((tx) => [...tx.all('node')]);
    const members = byNode(manager.members());
    return sendList(reply, components, nodes, (found) =>
      matches(filters, found) ? nodeToApi(found, members.get(found.id)) : undefined,
    );
  });

  app.get<ById>('/nodes/:id', async (request) => {
    const manager = requireManager(node);
    const found = await manager.read((tx) => lookUp(tx, 'node', request.params.id));
    return nodeToApi(found, byNode(manager.members()).get(found.id));
  });

  app.post<ById>('/nodes/:id/update', async (request, reply) => {
    const manager = requireManager(node);
    const version = new Query(request).version('node');
    const spec = nodeSpecFromApi(await readJson(request));
    const { id } = await manager.read((tx) => lookUp(tx, 'node', request.params.id));
    const before = manager.readLocal((tx) => tx.get('node', id)?.spec);
    annotate(request, { Detail: nodeChanges(before, spec) });
    await fromManager(
      controlFor(manager, request).updateNode({ nodeId: id, version: { index: version }, spec }),
    );
    return reply.send();
  });

  app.get<ById>(
    '/nodes/:id/removal',
    (request): Promise<RemovalPreview> =>
      requireManager(node).read((tx) => ({
        Warnings: lastCopyWarnings(tx, lookUp(tx, 'node', request.params.id).id),
      })),
  );

  app.delete<ById>('/nodes/:id', async (request, reply) => {
    const manager = requireManager(node);
    const { id } = await manager.read((tx) => lookUp(tx, 'node', request.params.id));
    const force = new Query(request).flag('force');
    await fromManager(controlFor(manager, request).removeNode({ nodeId: id, force }));
    return reply.send();
  });
};

function byNode(members: readonly MemberStatus[]): Map<string, MemberStatus> {
  return new Map(members.map((member) => [member.nodeId, member]));
}

function matches(filters: Filters, node: Node): boolean {
  const role = node.role === NodeRole.MANAGER ? 'manager' : 'worker';
  const pending = node.spec?.membership === Membership.PENDING;
  return (
    filters.prefix('id', node.id) &&
    filters.prefix('name', node.description?.hostname ?? '') &&
    filters.is('role', role) &&
    filters.is('membership', pending ? 'pending' : 'accepted') &&
    filters.swarmLabels('label', node.description?.engine?.labels ?? {}) &&
    filters.swarmLabels('node.label', node.spec?.annotations?.labels ?? {})
  );
}
