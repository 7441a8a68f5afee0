import type { FastifyRequest } from 'fastify';
import type { VolumePromotion } from '../../../common/docker/api-volume-promotion.ts';
import { invalid } from '../../../common/errors.ts';
import { authorizePromotion, describePromotion, previewPromotion } from '../../../manager/index.ts';
import type { RouteGroup } from '../components.ts';
import { clientOf, controlFor } from '../control.ts';
import { requireManager } from '../guards.ts';
import { readJson } from '../http/json-body.ts';
import type { ByName } from '../http/params.ts';

/** Promotions of standby copies, by the name of any of their volumes. */
export const volumePromotionRoutes: RouteGroup = (app, { node, clock }) => {
  const read = (
    request: FastifyRequest<ByName>,
    describe = describePromotion,
  ): Promise<VolumePromotion> =>
    requireManager(node).read((tx) => {
      const volume = request.params.name;
      authorizePromotion({ tx, caller: clientOf(request) }, { volume });
      return describe(tx, volume, clock.now());
    });

  app.get<ByName>('/volume-promotions/:name', (request) => read(request));

  app.get<ByName>('/volume-promotions/:name/plan', (request) => read(request, previewPromotion));

  app.post<ByName>('/volume-promotions/:name/start', async (request, reply) => {
    const control = controlFor(requireManager(node), request);
    const time = (await readJson(request)).string('NotBefore');
    const notBefore = time ? new Date(time) : undefined;
    if (Number.isNaN(notBefore?.getTime())) throw invalid('NotBefore must be an RFC 3339 time');
    await control.promoteVolume({ volume: request.params.name, notBefore });
    return reply.code(202).send(await read(request));
  });

  app.post<ByName>('/volume-promotions/:name/cancel', async (request) => {
    await controlFor(requireManager(node), request).cancelPromotion({
      volume: request.params.name,
    });
    return read(request);
  });
};
