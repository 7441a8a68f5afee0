import type { FastifyRequest } from 'fastify';
import type { VolumePromotion } from '../../../../common/api/data/volume-promotion.ts';
import { deadline } from '../../../../common/async/deadline.ts';
import { invalid } from '../../../../common/base/errors.ts';
import {
  authorizePromotion,
  describePromotion,
  inspectHomes,
  previewPromotion,
} from '../../../../manager/index.ts';
import type { RouteGroup } from '../../components.ts';
import { clientOf, controlFor } from '../../control.ts';
import { requireManager } from '../../guards.ts';
import { readJson } from '../../http/json-body.ts';
import type { ByName } from '../../http/params.ts';
import { Query } from '../../http/query.ts';

/** A home that has just failed must not delay the refusal, and an emptied one is walked at once. */
const INSPECT_TIMEOUT_MS = 5_000;

/** Promotions of standby copies, by the name of any of their volumes. */
export const volumePromotionRoutes: RouteGroup = (app, { node, clock, standbyCopier }) => {
  const read = (
    request: FastifyRequest<ByName>,
    describe: typeof previewPromotion = describePromotion,
  ): Promise<VolumePromotion> =>
    requireManager(node).read((tx) => {
      const volume = request.params.name;
      authorizePromotion({ tx, caller: clientOf(request) }, { volume });
      return describe(tx, volume, clock.now(), new Query(request).flag('force'));
    });
  const inspect = async (request: FastifyRequest<ByName>): Promise<void> => {
    const [manager, volume] = [requireManager(node), request.params.name];
    await manager.read((tx) => authorizePromotion({ tx, caller: clientOf(request) }, { volume }));
    const limit = deadline(clock, INSPECT_TIMEOUT_MS);
    if (standbyCopier)
      await inspectHomes((view) => manager.read(view), standbyCopier, volume, limit.signal);
    limit.cancel();
  };

  app.get<ByName>('/volume-promotions/:name', (request) => read(request));

  app.get<ByName>('/volume-promotions/:name/plan', async (request) => {
    await inspect(request);
    return read(request, previewPromotion);
  });

  app.post<ByName>('/volume-promotions/:name/start', async (request, reply) => {
    const control = controlFor(requireManager(node), request);
    const json = await readJson(request);
    const time = json.string('NotBefore');
    const notBefore = time ? new Date(time) : undefined;
    if (Number.isNaN(notBefore?.getTime())) throw invalid('NotBefore must be an RFC 3339 time');
    await inspect(request);
    await control.promoteVolume({
      volume: request.params.name,
      notBefore,
      force: json.boolean('Force'),
    });
    return reply.code(202).send(await read(request));
  });

  app.post<ByName>('/volume-promotions/:name/cancel', async (request) => {
    await controlFor(requireManager(node), request).cancelPromotion({
      volume: request.params.name,
    });
    return read(request);
  });
};
