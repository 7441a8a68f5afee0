import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorMessage } from '../../../common/base/errors.ts';
import { JsonReader } from '../../../common/formats/json/reader.ts';
import { silentLogger } from '../../../common/log/logger.ts';
import { emptyApp, ROUTE_GROUPS } from '../../../swarmd/api/app.ts';
import type { ApiComponents } from '../../../swarmd/api/components.ts';
import { Query } from '../../../swarmd/api/http/query.ts';
import { apiBench, FakeNode } from '../../unit/swarmd/api/bench.ts';
import { merged } from './mutations.ts';
import { OTHER_ROUTES, routesOf } from './routes.ts';
import { encode, SUBJECT } from './sample.ts';

const ROUTES = routesOf({
  image: 'busybox',
  address: '192.168.77.1',
  manager: '192.168.77.11',
  joinToken: 'token',
  secretId: 'secret',
  configId: 'config',
});

/** Read only to see whether they are present, or, in a seccomp profile, part of a string field. */
const MARKERS =
  /(PluginSpec|(ContainerSpec|PreStart)\.Mounts\.ImageOptions|NetworkAttachmentSpec|ClusterVolumeSpec|Global|GlobalJob|Configs\.Runtime|Sidecars\.(Networks|Placement|RestartPolicy|Sidecars)|EncryptionConfig| profile\..*)$/;

test('every POST and PUT route has extreme values, or a reason not to', () => {
  const paths = new Set<string>();
  const app = emptyApp(silentLogger);
  app.addHook('onRoute', ({ method, url }) => {
    if (/POST|PUT/.test(String(method))) paths.add(url);
  });
  const components = { node: new FakeNode() } as unknown as ApiComponents;
  for (const group of ROUTE_GROUPS) group(app, components);
  const listed = [...ROUTES.map(({ path }) => path), ...Object.values(OTHER_ROUTES).flat()];
  assert.deepEqual([...paths].sort(), [...new Set(listed)].sort());
});

test('every field that a route reads, flags aside, is in one of its samples', async (t) => {
  const { app } = await apiBench();
  const read = new Map<string, boolean>();
  let route = '';
  const note = (field: string, isCovered: boolean) => {
    // A sidecar shares these fields, their reader and their checks with the main container.
    const key = `${route} ${field.replace(/Sidecars\.(?=ContainerSpec|Resources|LogDriver)/, '')}`;
    read.set(key, isCovered || (read.get(key) ?? false));
  };
  const { value, optionalBoolean, fail } = JsonReader.prototype;
  const { strings, flag } = Query.prototype;
  let isNaming = false;
  /** A reader tells the path of a field only in its errors. */
  const pathOf = (json: JsonReader, key: string): string => {
    isNaming = true;
    try {
      return fail.call(json, key, '');
    } catch (error) {
      const [, path = ''] = /^invalid JSON: (.*) must be/.exec(errorMessage(error)) ?? [];
      return path.replace(/\[\d+\]/g, '').replace(/(EndpointsConfig)\.\w+/, '$1');
    } finally {
      isNaming = false;
    }
  };
  t.mock.method(JsonReader.prototype, 'value', function (this: JsonReader, key: string) {
    const found = value.call(this, key);
    // An absent object is read as an empty one, without its path.
    if (!isNaming && this.names.length > 0) note(pathOf(this, key), found !== undefined);
    return found;
  });
  t.mock.method(JsonReader.prototype, 'optionalBoolean', function (this: JsonReader, key: string) {
    note(pathOf(this, key), true);
    return optionalBoolean.call(this, key);
  });
  t.mock.method(Query.prototype, 'strings', function (this: Query, key: string) {
    note(`?${key}`, this.has(key));
    return strings.call(this, key);
  });
  t.mock.method(Query.prototype, 'flag', function (this: Query, key: string) {
    note(`?${key}`, true);
    return flag.call(this, key);
  });
  for (const { path, base, samples } of ROUTES) {
    route = path;
    const target = path.replace(/:\w+/, 'fixture').replace('*', 'fixture/tag');
    for (const { context = {}, ...sample } of samples) {
      const version = path.includes('update') ? { query: { version: 1 } } : {};
      const parts = [base, context, sample].reduce(merged, version);
      const payload = parts.body ? { payload: JSON.stringify(parts.body) } : {};
      await app.inject({ method: 'POST', ...encode(target, parts), ...payload });
      if (path === '/networks/create')
        await app.inject({ method: 'DELETE', url: `/networks/${SUBJECT}` });
    }
  }
  assert.ok(read.size > 500, `only ${read.size} fields were read`);
  const missing = [...read].filter(([field, isCovered]) => !isCovered && !MARKERS.test(field));
  assert.deepEqual(
    missing.map(([field]) => field),
    [],
  );
});
