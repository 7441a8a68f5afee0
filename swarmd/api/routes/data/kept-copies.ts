import {
  KEPT_COPIES_PATH,
  type KeptCopies,
  type KeptCopyObject,
} from '../../../../common/api/data/kept-copies.ts';
import { SwarmError } from '../../../../common/base/errors.ts';
import {
  isVisibleVolume,
  type KeptContext,
  listKeptBackups,
  listKeptCopies,
  ownsKeptCopy,
  removeKeptCopy,
} from '../../../../manager/index.ts';
import { annotate } from '../../audit/annotations.ts';
import type { RouteGroup } from '../../components.ts';
import { clientOf } from '../../control.ts';
import { requireManager } from '../../guards.ts';
import type { ById } from '../../http/params.ts';
import { Query } from '../../http/query.ts';

/** The replaced and stale copies of all nodes. */
export const keptCopyRoutes: RouteGroup = (app, { node, clock, keptCopies }) => {
  const context: KeptContext = {
    clock,
    keptCopies,
    read: (view) => requireManager(node).read(view),
  };

  app.get(KEPT_COPIES_PATH, async (request): Promise<KeptCopies> => {
    const names = new Set(new Query(request).strings('name'));
    const isNamed = (copy: KeptCopyObject) =>
      names.size === 0 || namesOf(copy).some((name) => names.has(name));
    const copies = await listKeptCopies(
      context,
      (copy, tx) => isNamed(copy) && ownsKeptCopy(tx, clientOf(request), copy),
    );
    const found = new Set(copies.Copies.flatMap(namesOf));
    const unknown = await context.read((tx) =>
      [...names].find((name) => !found.has(name) && !isVisibleVolume(tx, clientOf(request), name)),
    );
    if (unknown !== undefined)
      throw new SwarmError(
        'SWM_NOT_FOUND',
        `no ${unknown.includes('/') ? '' : 'volume or '}kept copy is named ${unknown}`,
        {
          hint: '"swarmctl volume kept" lists the kept copies.',
        },
      );
    const backups = await context.read((tx) => listKeptBackups(tx, clientOf(request)));
    return {
      ...copies,
      Backups: backups.filter(({ Volume }) => names.size === 0 || names.has(Volume)),
    };
  });

  app.delete<ById>(`${KEPT_COPIES_PATH}/:id`, async (request, reply) => {
    const { Name, Node } = await removeKeptCopy(context, request.params.id, (copy, tx) =>
      ownsKeptCopy(tx, clientOf(request), copy),
    );
    annotate(request, { Detail: `${Node.Name}/${Name}` });
    return reply.code(204).send();
  });
};

function namesOf({ Name, Node, Volume }: KeptCopyObject): string[] {
  return [Volume, Name, `${Node.Name}/${Name}`, `${Node.ID}/${Name}`];
}
