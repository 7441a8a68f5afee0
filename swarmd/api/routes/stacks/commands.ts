import { SERVICE_ACTIONS } from '../../../../common/api/stacks/commands.ts';
import { TimeSlices } from '../../../../common/async/time-slices.ts';
import type { JsonReader } from '../../../../common/formats/json/reader.ts';
import { stackMembers } from '../../../../manager/index.ts';
import type { CreateOneOffRequest } from '../../../../proto/gen/swarm/control.ts';
import type { RouteGroup } from '../../components.ts';
import { controlFor } from '../../control.ts';
import { requireManager } from '../../guards.ts';
import { readJson } from '../../http/json-body.ts';
import type { ById, ByName } from '../../http/params.ts';
import { clientSignal, progressReply } from '../../http/stream-reply.ts';
import { lookUp } from '../../lookup.ts';
import { followOneOff } from './one-off-session.ts';

const UINT16_MAX = 0xffff;

/** Not of Docker's API: stopping and starting the services of a stack, and one-off jobs. */
export const stackCommandRoutes: RouteGroup = (app, components) => {
  const { node, clock } = components;

  app.get<ByName>('/stacks/:name/services', async ({ params: { name } }) => {
    const steps = await requireManager(node).read((tx) => stackMembers(tx, name, clock.now()));
    return new TimeSlices(components, 'api: stacks').run(steps);
  });

  for (const action of SERVICE_ACTIONS) {
    app.post<ById>(`/services/:id/${action}`, async (request, reply) => {
      const manager = requireManager(node);
      const { id } = await manager.read((tx) => lookUp(tx, 'service', request.params.id));
      await controlFor(manager, request)[`${action}Service`]({ serviceId: id });
      return reply.code(204).send();
    });
  }

  app.post<ById>('/services/:id/run', async (request, reply) => {
    const manager = requireManager(node);
    const { id } = await manager.read((tx) => lookUp(tx, 'service', request.params.id));
    const message = runRequestFromApi(id, await readJson(request));
    const { service: job } = await controlFor(manager, request).createOneOff(message);
    return progressReply(reply, (emit) =>
      followOneOff({ manager, clock }, job, emit, clientSignal(reply)),
    );
  });
};

function runRequestFromApi(serviceId: string, json: JsonReader): CreateOneOffRequest {
  const size = json.value('ConsoleSize') ?? [];
  const isSide = (side: number) => Number.isInteger(side) && side >= 0 && side <= UINT16_MAX;
  const isSize = Array.isArray(size) && [0, 2].includes(size.length) && size.every(isSide);
  return {
    serviceId,
    index: json.count('Index'),
    entrypoint: json.strings('Entrypoint'),
    args: json.strings('Cmd'),
    env: json.strings('Env'),
    labels: json.stringMap('Labels'),
    user: json.string('User'),
    dir: json.string('WorkingDir'),
    tty: json.boolean('Tty'),
    openStdin: json.boolean('OpenStdin'),
    consoleSize: isSize
      ? size
      : json.fail('ConsoleSize', `a height and a width of at most ${UINT16_MAX}`),
    sidecar: json.string('Sidecar'),
    joinsTask: json.boolean('JoinTask'),
    isDetached: json.boolean('Detach'),
    removesOnExit: json.boolean('AutoRemove'),
  };
}
