import type { FastifyRequest } from 'fastify';
import type { JsonReader } from '../../../../common/formats/json/reader.ts';
import type { ControlApi, ManagerApi, ObjectTypes } from '../../../../manager/index.ts';
import type { Config, Secret } from '../../../../proto/gen/swarm/objects.ts';
import type { RouteGroup } from '../../components.ts';
import { controlFor } from '../../control.ts';
import {
  configSpecFromApi,
  configToApi,
  secretSpecFromApi,
  secretToApi,
} from '../../convert/secret.ts';
import { requireManager } from '../../guards.ts';
import { fromManager } from '../../http/errors.ts';
import { Filters } from '../../http/filters.ts';
import { readJson } from '../../http/json-body.ts';
import { sendList } from '../../http/json-list.ts';
import type { ById } from '../../http/params.ts';
import { Query } from '../../http/query.ts';
import { warnOfIgnoredFields } from '../../ignored-fields.ts';
import { lookUp } from '../../lookup.ts';

export const secretRoutes: RouteGroup = routesOf('secret', {
  filters: ['id', 'label', 'name', 'names'],
  isShown: ({ internal }) => !internal,
  toApi: secretToApi,
  specFromApi: secretSpecFromApi,
  create: async (control, spec) => (await control.createSecret({ spec })).secret,
  update: (control, secretId, index, spec) =>
    control.updateSecret({ secretId, version: { index }, spec }),
  remove: (control, id) => control.removeSecret({ id }),
});

export const configRoutes: RouteGroup = routesOf('config', {
  filters: ['id', 'label', 'name'],
  isShown: () => true,
  toApi: configToApi,
  specFromApi: configSpecFromApi,
  create: async (control, spec) => (await control.createConfig({ spec })).config,
  update: (control, configId, index, spec) =>
    control.updateConfig({ configId, version: { index }, spec }),
  remove: (control, id) => control.removeConfig({ id }),
});

/** What differs between secrets and configs. */
interface Parts<T, Spec> {
  readonly filters: readonly string[];
  isShown(object: T): boolean;
  toApi(object: T): object;
  specFromApi(json: JsonReader): Spec;
  create(control: ControlApi, spec: Spec): Promise<T>;
  update(control: ControlApi, id: string, version: number, spec: Spec): Promise<unknown>;
  remove(control: ControlApi, id: string): Promise<unknown>;
}

function routesOf<K extends 'secret' | 'config', Spec>(
  kind: K,
  parts: Parts<ObjectTypes[K], Spec>,
): RouteGroup {
  return (app, components) => {
    const { node } = components;
    const idOf = async (manager: ManagerApi, { params }: FastifyRequest<ById>) =>
      (await manager.read((tx) => lookUp(tx, kind, params.id))).id;

    app.get(`/${kind}s`, async (request, reply) => {
      const filters = new Filters(request, parts.filters);
      const manager = requireManager(node);
      const all = await manager.read((tx) => [...tx.all(kind)]);
      const withUsage = (object: ObjectTypes[K]) => {
        const by = kind === 'secret' ? { secretId: object.id } : { configId: object.id };
        const services = manager.readLocal((tx) => tx.find('service', by));
        const spec = object.spec && { ...object.spec, data: new Uint8Array() };
        return { ...parts.toApi({ ...object, spec }), ServiceIDs: services.map(({ id }) => id) };
      };
      const toApi = new Query(request).flag('usage') ? withUsage : parts.toApi;
      return sendList(reply, components, all, (object) => {
        const isWanted = parts.isShown(object) && matches(filters, object);
        return isWanted ? toApi(object) : undefined;
      });
    });

    app.post(`/${kind}s/create`, async (request, reply) => {
      const manager = requireManager(node);
      const json = await readJson(request);
      warnOfIgnoredFields(reply, `POST /${kind}s/create`, json);
      const spec = parts.specFromApi(json);
      const { id } = await fromManager(parts.create(controlFor(manager, request), spec));
      return reply.code(201).send({ ID: id });
    });

    app.get<ById>(`/${kind}s/:id`, async (request) => {
      const manager = requireManager(node);
      return parts.toApi(await manager.read((tx) => lookUp(tx, kind, request.params.id)));
    });

    app.post<ById>(`/${kind}s/:id/update`, async (request, reply) => {
      const manager = requireManager(node);
      const version = new Query(request).version(kind);
      const json = await readJson(request);
      warnOfIgnoredFields(reply, `POST /${kind}s/{id}/update`, json);
      const spec = parts.specFromApi(json);
      const id = await idOf(manager, request);
      await fromManager(parts.update(controlFor(manager, request), id, version, spec));
      return reply.send();
    });

    app.delete<ById>(`/${kind}s/:id`, async (request, reply) => {
      const manager = requireManager(node);
      const id = await idOf(manager, request);
      await fromManager(parts.remove(controlFor(manager, request), id));
      return reply.code(204).send();
    });
  };
}

function matches(filters: Filters, { id, spec }: Secret | Config): boolean {
  const { name = '', labels = {} } = spec?.annotations ?? {};
  return (
    filters.prefix('id', id) &&
    filters.prefix('name', name) &&
    filters.is('names', name) &&
    filters.swarmLabels('label', labels)
  );
}
