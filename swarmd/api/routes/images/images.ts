import type { FastifyReply, FastifyRequest } from 'fastify';
import { invalid } from '../../../../common/base/errors.ts';
import { splitReference } from '../../../../common/docker/images/reference.ts';
import { JsonReader } from '../../../../common/formats/json/reader.ts';
import {
  type ImageDetail,
  type ImageSummary,
  isBuiltFor,
  type Platform,
  platformText,
} from '../../../../worker/index.ts';
import type { ApiComponents, RouteGroup } from '../../components.ts';
import { containerFields } from '../../convert/engine/container-fields.ts';
import {
  imageDetail,
  imageHistory,
  imageManifests,
  imageSummary,
  legacyImageSize,
} from '../../convert/engine/image.ts';
import { readFields } from '../../convert/json-fields.ts';
import { isOlderThan } from '../../http/api-version.ts';
import { notFound, notFoundHandler, notImplemented } from '../../http/errors.ts';
import { Filters } from '../../http/filters.ts';
import { readOptionalJson } from '../../http/json-body.ts';
import { type ByWildcard, splitPath } from '../../http/params.ts';
import { Query } from '../../http/query.ts';
import { registryAuth } from '../../http/registry-auth.ts';
import {
  clientSignal,
  openStream,
  progressReply,
  streamReply,
  TAR,
} from '../../http/stream-reply.ts';
import { warnOfIgnoredFields } from '../../ignored-fields.ts';
import { keepsLabels, PRUNE_FILTERS, untilOf } from '../../networks/prune.ts';
import { FILTERS, selectImages } from './filters.ts';

/** Image names contain slashes, so what is asked of one stands at the end of a wildcard. */
export const imageRoutes: RouteGroup = (app, components) => {
  const { images } = components.node.engine;

  app.get('/images/json', async (request, reply) => {
    warnOfIgnoredFields(reply, 'GET /images/json');
    const filters = new Filters(request, FILTERS);
    const chosen = selectImages(await images.list(), filters, components.clock.now());
    const query = new Query(request);
    const isShared = query.flag('shared-size');
    const shared = isShared ? (await images.diskUsage()).shared : undefined;
    const containers = components.node.engine.list();
    const counted = isOlderThan('1.51', request) ? {} : { containers };
    const hasManifests = query.flag('manifests') || query.flag('identity');
    return chosen.map((image) => ({
      ...imageSummary(image, { ...counted, sharedSize: shared?.get(image.id) }),
      ...(isOlderThan('1.48', request) ? {} : { Descriptor: image.manifest }),
      ...(hasManifests ? imageManifests(image, containers) : {}),
      ...(isOlderThan('1.44', request) ? legacyImageSize(image) : {}),
    }));
  });

  app.post('/images/create', (request, reply) => {
    const query = new Query(request);
    if (query.string('fromSrc') !== '') return importImage(components, request, reply);
    return pull(components, request, reply);
  });

  app.post('/images/load', (request, reply) => {
    const platforms = platformsOf(request, 'platform');
    warnOfIgnoredFields(reply, 'POST /images/load');
    // Docker has all failures of it in the stream, where its clients look for them.
    openStream(reply, 'application/json');
    return progressReply(reply, async (emit) => {
      const loaded = await images.load(request.raw, { platforms });
      for (const reference of loaded) {
        const label = reference.startsWith('sha256:') ? 'Loaded image ID' : 'Loaded image';
        emit({ stream: `${label}: ${reference}\n` });
      }
    });
  });

  app.post('/commit', async (request, reply) => {
    const query = new Query(request);
    const body = await readOptionalJson(request);
    const container = query.string('container');
    if (container === '') throw invalid('container must name a container, found ""');
    warnOfIgnoredFields(reply, 'POST /commit', body);
    const id = await images.commit(container, {
      ...givenStrings(query, ['repo', 'tag', 'comment', 'author']),
      pause: query.string('pause') === '' || query.flag('pause'),
      changes: query.strings('changes'),
      ...(body ? { config: readFields(body, containerFields) } : {}),
    });
    return reply.code(201).send({ Id: id });
  });

  app.get('/images/get', async (request, reply) => {
    const names = new Query(request).strings('names').flatMap((name) => name.split(','));
    await streamReply(reply, TAR, await save(components, names.filter(Boolean), request));
  });

  app.get('/images/search', async () => {
    throw notImplemented('searching a registry is not supported');
  });

  app.post('/images/prune', async (request) => {
    const filters = new Filters(request, ['dangling', ...PRUNE_FILTERS]);
    const until = untilOf(filters, components.clock.now());
    const kept = new Set((await readOptionalJson(request))?.strings('Keep'));
    const { deleted, reclaimed } = await images.prune({
      dangling: filters.boolean('dangling') ?? true,
      selects: ({ createdAt, labels, repoDigests, repoTags }) =>
        (until === undefined || createdAt <= until) &&
        keepsLabels(filters, labels) &&
        ![...repoDigests, ...repoTags].some((name) => kept.has(name)),
    });
    return { ImagesDeleted: deleted, SpaceReclaimed: reclaimed };
  });

  app.get<ByWildcard>('/images/*', async (request, reply) => {
    const { ref: name, action } = splitPath(request.params['*']);
    if (action === 'json')
      return inspect(components, request, await find(components, name, request));
    if (action === 'attestations')
      throw notImplemented('a node does not store attestations: read them from the registry');
    if (action === 'history') return imageHistory(await find(components, name, request));
    if (action === 'get') return streamReply(reply, TAR, await save(components, [name], request));
    return notFoundHandler(request, reply);
  });

  app.post<ByWildcard>('/images/*', async (request, reply) => {
    const { ref: name, action } = splitPath(request.params['*']);
    if (action === 'push') return push(components, name, request, reply);
    if (action !== 'tag') return notFoundHandler(request, reply);
    const query = new Query(request);
    const repo = query.string('repo');
    if (repo === '') throw invalid('repository name must have at least one component');
    await images.tag(name, repo, query.string('tag') || 'latest');
    return reply.code(201).send();
  });

  app.delete<ByWildcard>('/images/*', async (request, reply) => {
    warnOfIgnoredFields(reply, 'DELETE /images/{name}');
    const query = new Query(request);
    const options = { force: query.flag('force'), noprune: query.flag('noprune') };
    const name = request.params['*'];
    const platforms = platformsOf(request, 'platforms');
    if (platforms.length > 0) checkPlatform(name, await images.inspect(name), platforms);
    return images.remove(name, options);
  });
};

function inspect({ node }: ApiComponents, request: FastifyRequest, image: ImageDetail) {
  const isWhole = new Query(request).flag('manifests');
  return {
    ...imageDetail(image),
    ...(isOlderThan('1.48', request) ? {} : { Descriptor: image.manifest }),
    ...(isWhole ? imageManifests(image, node.engine.list()) : {}),
    ...(isOlderThan('1.44', request) ? legacyImageSize(image) : {}),
  };
}

function pull({ node }: ApiComponents, request: FastifyRequest, reply: FastifyReply) {
  const query = new Query(request);
  const image = query.string('fromImage');
  if (image === '') throw invalid('fromImage or fromSrc must be given');
  const platform = query.string('platform');
  const auth = registryAuth(request);
  const signal = clientSignal(reply);
  return progressReply(reply, async (emit) => {
    await node.engine.images.pull(withTag(image, query.string('tag')), {
      progress: emit,
      signal,
      asksRegistryFirst: true,
      ...(auth ? { auth } : {}),
      ...(platform ? { platform } : {}),
    });
  });
}

async function find({ node }: ApiComponents, name: string, request: FastifyRequest) {
  const platforms = platformsOf(request, 'platform');
  const image = await node.engine.images.inspect(name);
  checkPlatform(name, image, platforms);
  return image;
}

/** A node stores one platform of an image. Throws SWM_NOT_FOUND if any other is wanted. */
function checkPlatform(name: string, image: ImageSummary, wanted: readonly Platform[]): void {
  const { platform } = image.manifest;
  const missing = wanted.find((one) => !isBuiltFor(platform, one));
  if (!missing) return;
  throw notFound(
    `image with reference ${name} was found but does not provide the specified platform (${platformText(missing)}): its platform is ${platformText(platform)}`,
  );
}

/** For push and save, where a name without a tag means all tags of the repository. */
async function checkTags(components: ApiComponents, name: string, request: FastifyRequest) {
  const platforms = platformsOf(request, 'platform');
  if (platforms.length === 0) return;
  const { images } = components.node.engine;
  const repository = name.replace(/^docker\.io\/(library\/)?/, '');
  const tagged = (await images.list()).filter(({ repoTags }) =>
    repoTags.some((tag) => splitReference(tag).name === repository),
  );
  for (const image of tagged.length > 0 ? tagged : [await images.inspect(name)]) {
    checkPlatform(name, image, platforms);
  }
}

async function push(
  components: ApiComponents,
  name: string,
  request: FastifyRequest,
  reply: FastifyReply,
) {
  const query = new Query(request);
  const reference = withTag(name, query.string('tag'));
  // Before 1.46, clients sent a platform in another format, which had no effect.
  if (!isOlderThan('1.46', request)) await checkTags(components, reference, request);
  const auth = registryAuth(request);
  const signal = clientSignal(reply);
  return progressReply(reply, (emit) =>
    components.node.engine.images.push(reference, {
      progress: emit,
      signal,
      ...(auth ? { auth } : {}),
    }),
  );
}

function withTag(image: string, tag: string): string {
  if (tag === '') return image;
  return tag.includes(':') ? `${image}@${tag}` : `${image}:${tag}`;
}

async function importImage(
  { node }: ApiComponents,
  request: FastifyRequest,
  reply: FastifyReply,
): Promise<void> {
  const query = new Query(request);
  const source = query.string('fromSrc');
  if (source !== '-') {
    throw notImplemented(
      `importing from a URL is not supported (${source}): pipe it in, as in curl … | docker import -`,
    );
  }
  await progressReply(reply, async (emit) => {
    const id = await node.engine.images.import(request.raw, {
      ...givenStrings(query, ['repo', 'tag', 'message', 'platform']),
      changes: query.strings('changes'),
    });
    emit({ status: id });
  });
}

function givenStrings<Key extends string>(query: Query, keys: readonly Key[]) {
  const given = keys.filter((key) => query.string(key) !== '');
  return Object.fromEntries(given.map((key) => [key, query.string(key)])) as {
    [K in Key]?: string;
  };
}

async function save(
  components: ApiComponents,
  names: readonly string[],
  request: FastifyRequest,
): Promise<AsyncIterable<Buffer>> {
  if (names.length === 0) throw invalid('no image specified');
  for (const name of names) await checkTags(components, name, request);
  return components.node.engine.images.save(names);
}

/** The OCI platforms in a query parameter, which has one JSON object each time it is given. */
function platformsOf(request: FastifyRequest, key: 'platform' | 'platforms'): Platform[] {
  return new Query(request).jsons(key).flatMap((value) => {
    const json = new JsonReader({ [key]: value }).object(key);
    if (!json) return [];
    const [os, architecture] = [json.string('os'), json.string('architecture')];
    if (!os || !architecture) throw invalid(`${key}: both os and architecture must be given`);
    const variant = json.string('variant');
    return [{ os, architecture, ...(variant ? { variant } : {}) }];
  });
}
