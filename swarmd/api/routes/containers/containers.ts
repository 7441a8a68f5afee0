import { invalid, isSwarmError } from '../../../../common/base/errors.ts';
import { ENGINE_LIMITS } from '../../../../common/limits/engine.ts';
import { checkLimit } from '../../../../common/limits/limit.ts';
import { linkNames } from '../../../../worker/index.ts';
import type { RouteGroup } from '../../components.ts';
import {
  containerCreateFromApi,
  hostConfigFromApi,
} from '../../convert/engine/container-create.ts';
import { containerSummary } from '../../convert/engine/container-summary.ts';
import { isOlderThan } from '../../http/api-version.ts';
import { notFound, notImplemented } from '../../http/errors.ts';
import { Filters } from '../../http/filters.ts';
import { readJson } from '../../http/json-body.ts';
import type { ByName } from '../../http/params.ts';
import { Query } from '../../http/query.ts';
import { clientSignal, streamReply, TAR } from '../../http/stream-reply.ts';
import { ignoredFieldWarnings, warnOfIgnoredFields } from '../../ignored-fields.ts';
import { keepsLabels, PRUNE_FILTERS, untilOf } from '../../networks/prune.ts';
import { CONTAINER_FILTERS, CONTAINER_WORDS, selectContainers } from './filters.ts';

/** Containers of this node: lists, and everything that has an ordinary answer. */
export const containerRoutes: RouteGroup = (app, { node, clock }) => {
  const { engine } = node;

  app.get('/containers/json', async (request) => {
    const query = new Query(request);
    const all = engine.list();
    const containers = selectContainers(all, {
      all: query.flag('all'),
      limit: Math.max(query.integer('limit') ?? 0, 0),
      filters: new Filters(request, CONTAINER_FILTERS, CONTAINER_WORDS),
      get: (ref) => engine.get(ref),
    });
    const now = clock.now();
    const withSize = query.flag('size');
    const options = {
      links: linkNames(all),
      speaks: (version: string) => !isOlderThan(version, request),
    };
    return Promise.all(
      containers.map(async (container) => ({
        ...containerSummary(container, now, options),
        ...(withSize ? await engine.sizes(container.id) : {}),
      })),
    );
  });

  app.post('/containers/create', async (request, reply) => {
    const query = new Query(request);
    const json = await readJson(request);
    const given = containerCreateFromApi(json);
    // These clients expect `--ipc container:X` to work with any X.
    const isShareable = isOlderThan('1.40', request) && !given.HostConfig?.IpcMode;
    const body = isShareable
      ? { ...given, HostConfig: { ...given.HostConfig, IpcMode: 'shareable' } }
      : given;
    const name = query.string('name').replace(/^\//, '');
    const platform = query.string('platform');
    const { id, warnings } = await engine.create(body, {
      ...(name ? { name } : {}),
      ...(platform ? { platform } : {}),
      signal: clientSignal(reply),
    });
    const ignored = ignoredFieldWarnings('POST /containers/create', json);
    return reply.code(201).send({ Id: id, Warnings: [...warnings, ...ignored] });
  });

  app.post('/containers/prune', async (request) => {
    const filters = new Filters(request, PRUNE_FILTERS);
    const until = untilOf(filters, clock.now());
    const idle = engine.list().filter(
      ({ state, createdAt, config, restart, taskId }) =>
        // A task's created or restarting container is about to be started by the agent.
        !restart &&
        (['exited', 'dead'].includes(state.status) || (state.status === 'created' && !taskId)) &&
        (until === undefined || createdAt <= until) &&
        keepsLabels(filters, config.Labels ?? {}),
    );
    const deleted: string[] = [];
    let reclaimed = 0;
    for (const { id } of idle) {
      try {
        const { SizeRw } = await engine.sizes(id);
        await engine.remove(id, { force: false, volumes: false });
        deleted.push(id);
        reclaimed += SizeRw;
      } catch (error) {
        // Started or removed meanwhile.
        if (!isSwarmError(error, 'SWM_CONFLICT', 'SWM_NOT_FOUND')) throw error;
      }
    }
    return { ContainersDeleted: deleted, SpaceReclaimed: reclaimed };
  });

  app.get<ByName>('/containers/:name/json', async (request) => {
    const { name } = request.params;
    const withSize = new Query(request).flag('size');
    return {
      ...(await engine.inspect(name)),
      ...(isOlderThan('1.48', request) ? { ImageManifestDescriptor: undefined } : {}),
      ...(withSize ? await engine.sizes(name) : {}),
    };
  });

  app.get<ByName>('/containers/:name/top', async (request) => {
    return engine.top(request.params.name, new Query(request).string('ps_args'));
  });

  app.post<ByName>('/containers/:name/start', async (request, reply) => {
    if (new Query(request).flag('checkpoint'))
      throw notImplemented('checkpoints are not supported');
    warnOfIgnoredFields(reply, 'POST /containers/{id}/start');
    const started = await engine.commands.start(request.params.name);
    return reply.code(started ? 204 : 304).send();
  });

  app.post<ByName>('/containers/:name/stop', async (request, reply) => {
    const stopped = await engine.stopContainer(request.params.name, stopOptions(request));
    return reply.code(stopped ? 204 : 304).send();
  });

  app.post<ByName>('/containers/:name/restart', async (request, reply) => {
    await engine.commands.restart(request.params.name, stopOptions(request));
    return reply.code(204).send();
  });

  app.post<ByName>('/containers/:name/kill', async (request, reply) => {
    await engine.kill(request.params.name, new Query(request).string('signal') || undefined);
    return reply.code(204).send();
  });

  app.post<ByName>('/containers/:name/pause', async ({ params }, reply) => {
    await engine.pause(params.name);
    return reply.code(204).send();
  });

  app.post<ByName>('/containers/:name/unpause', async ({ params }, reply) => {
    await engine.unpause(params.name);
    return reply.code(204).send();
  });

  app.post<ByName>('/containers/:name/rename', async (request, reply) => {
    const name = new Query(request).string('name').replace(/^\//, '');
    await engine.rename(request.params.name, name);
    return reply.code(204).send();
  });

  app.post<ByName>('/containers/:name/resize', async (request, reply) => {
    const { height, width } = sizeOf(request);
    await engine.resize(request.params.name, height, width);
    return reply.send();
  });

  app.delete<ByName>('/containers/:name', async (request, reply) => {
    const query = new Query(request);
    if (query.flag('link')) throw invalid('specify the link to remove as CONTAINER/ALIAS');
    const options = { force: query.flag('force'), volumes: query.flag('v') };
    await engine.remove(request.params.name, options);
    return reply.code(204).send();
  });

  app.delete<{ Params: { name: string; alias: string } }>(
    '/containers/:name/:alias',
    async (request, reply) => {
      const { alias, name } = request.params;
      if (!new Query(request).flag('link')) throw notFound(`No such container: ${name}/${alias}`);
      await engine.unlink(name, alias);
      return reply.code(204).send();
    },
  );

  app.post<ByName>('/containers/:name/update', async (request) => {
    const json = await readJson(request);
    const change = hostConfigFromApi(json);
    // These clients send 0 for a limit that the user did not give.
    if (isOlderThan('1.40', request) && change.PidsLimit === 0) delete change.PidsLimit;
    const { warnings } = await engine.update(request.params.name, change);
    return {
      Warnings: [...warnings, ...ignoredFieldWarnings('POST /containers/{id}/update', json)],
    };
  });

  app.get<ByName>('/containers/:name/changes', async ({ params }) => engine.changes(params.name));

  app.get<ByName>('/containers/:name/export', async ({ params }, reply) => {
    const { id } = engine.get(params.name);
    await streamReply(reply, TAR, engine.export(id));
  });
};

function stopOptions(request: ConstructorParameters<typeof Query>[0]) {
  const query = new Query(request);
  const timeout = query.integer('t');
  checkLimit(ENGINE_LIMITS.duration, 't', timeout ?? 0);
  const signal = query.string('signal');
  return { ...(timeout === undefined ? {} : { timeout }), ...(signal ? { signal } : {}) };
}

export function sizeOf(request: ConstructorParameters<typeof Query>[0]) {
  const query = new Query(request);
  return { height: sideOf('height', query.string('h')), width: sideOf('width', query.string('w')) };
}

/** A missing side is an error: as 0 it would collapse the terminal. */
function sideOf(name: string, text: string): number {
  const isNumber = /^-?\d+$/.test(text);
  if (isNumber && Number(text) >= 0 && Number(text) < 2 ** 32) return Number(text);
  const reason = isNumber ? 'value out of range' : 'invalid syntax';
  throw invalid(`invalid resize ${name} "${text}": ${reason}`);
}
