import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import type { ServerResponse } from 'node:http';
import { after, before, describe, it, type TestContext } from 'node:test';
import { gzipSync } from 'node:zlib';
import type { ImagesApi } from '../../../../../worker/engine/types.ts';
import { MediaType } from '../../../../../worker/runtime/image/store/types.ts';
import { LOOPBACK } from '../../../../support/loopback.ts';
import {
  basic,
  HOST,
  type ImageInit,
  MockRegistry,
  type Quirk,
  refuse,
} from '../../runtime/mock-registry.ts';
import { Lab, skipReason } from '../harness.ts';

type PullOptions = Parameters<ImagesApi['pull']>[1];
type MakeQuirk = (registry: MockRegistry, t: TestContext) => Quirk | Promise<Quirk>;

const LOGIN = { auth: { username: 'me', password: 'secret' } };
const OTHER = { os: 'linux', architecture: 's390x' };
const through = (program: string) => (input: Buffer) => execFileSync(program, ['-c'], { input });

/** Applies to the first request that matches. */
function first(pattern: RegExp, answer: (response: ServerResponse) => unknown): Quirk {
  let isDone = false;
  return ({ method, url }, response) => {
    if (isDone || !pattern.test(`${method} ${url}`)) return false;
    isDone = true;
    answer(response);
    return true;
  };
}

/** Demands the token `t`, which `/token` gives out. */
function bearer(
  { host }: MockRegistry,
  init: { challenge?: (realm: string) => string | string[]; token?: Quirk; refuse?: Quirk } = {},
): Quirk {
  const { challenge = (realm) => `Bearer realm="${realm}",service="mock"` } = init;
  const { token = (_, response) => response.end('{"token":"t"}') } = init;
  return (request, response) => {
    if (request.url?.startsWith('/token')) return token(request, response);
    if (request.headers.authorization === 'Bearer t') return false;
    if (request.url !== '/v2/' && init.refuse) return init.refuse(request, response);
    return response.writeHead(401, { 'www-authenticate': challenge(`http://${host}/token`) }).end();
  };
}

const redirect =
  (pattern: RegExp, status: number, to: (url: string) => string): Quirk =>
  ({ url = '' }, response) =>
    pattern.test(url) && response.writeHead(status, { location: to(url) }).end();

const withHeaders =
  (pattern: RegExp, headers: Record<string, string>): MakeQuirk =>
  (registry) =>
  (request, response) =>
    pattern.test(request.url ?? '') &&
    response.writeHead(200, headers).end(registry.content(request));

const SERVERS: Record<string, MakeQuirk> = {
  'one 429 for the manifest': () => first(/manifests/, (r) => r.writeHead(429).end()),
  'one 503 for the manifest’s GET': () => first(/GET.*manifests/, (r) => r.writeHead(503).end()),
  'a connection reset before the manifest': () => first(/manifests/, (r) => r.destroy()),
  'one 502 from the token server': (registry) => {
    const fail = first(/token/, (r) => r.writeHead(502).end());
    return bearer(registry, { token: (q, r) => fail(q, r) || r.end('{"token":"t"}') });
  },
  'no HEAD':
    () =>
    ({ method }, r) =>
      method === 'HEAD' && r.writeHead(405).end(),
  'a 404 for HEAD':
    () =>
    ({ method }, r) =>
      method === 'HEAD' && r.writeHead(404).end(),
  'no content type, length or digest': withHeaders(/manifests/, {}),
  'a wrong digest header': withHeaders(/manifests/, {
    'docker-content-digest': `sha256:${'0'.repeat(64)}`,
  }),
  'a manifest as text': withHeaders(/manifests/, { 'content-type': 'text/plain; charset=utf-8' }),
  'a manifest labelled as an index': withHeaders(/manifests/, {
    'content-type': MediaType.ociIndex,
  }),
  'gzip encoding that nobody asked for': (registry) => (request, response) => {
    const data = registry.content(request);
    return data && response.writeHead(200, { 'content-encoding': 'gzip' }).end(gzipSync(data));
  },
  'a gzip layer labelled as gzip-encoded': (registry) => (request, response) => {
    if (registry.content(request)?.[0] === 0x1f) response.setHeader('content-encoding', 'gzip');
  },
  'relative redirects': () => redirect(/^\/v2\/app/, 308, (url) => `/moved${url}`),
  'a redirect to a blob store that refuses logins': async (registry, t) => {
    const store = await MockRegistry.open(t);
    store.quirk = (q, r) =>
      q.headers.authorization ? r.writeHead(400).end() : registry.serve(q, r);
    const away = redirect(/blobs/, 307, (url) => `http://${store.host}${url}?signature=a%2Fb`);
    return (q, r) => bearer(registry)(q, r) || away(q, r);
  },
  'a redirect to a registry with its own token': async (registry, t) => {
    const other = await MockRegistry.open(t);
    const token: Quirk = (q, r) =>
      r.end(q.headers.authorization ? 'got the login' : '{"token":"t"}');
    other.quirk = (q, r) => bearer(other, { token })(q, r) || registry.serve(q, r);
    const away = redirect(/^\/v2\/app/, 307, (url) => `http://${other.host}${url}`);
    return (q, r) => bearer(registry)(q, r) || away(q, r);
  },
  'an empty token beside access_token': (registry) =>
    bearer(registry, { token: (_, r) => r.end('{"token":"","access_token":"t"}') }),
  'a token server that knows only OAuth': (registry) =>
    bearer(registry, {
      token: (q, r) =>
        q.method === 'POST' ? r.end('{"access_token":"t"}') : r.writeHead(405).end(),
    }),
  'a token that expires during the pull': (registry) => {
    const challenge = { 'www-authenticate': `Bearer realm="http://${registry.host}/token"` };
    const expire = first(/blobs/, (r) => r.writeHead(401, challenge).end());
    return (q, r) => expire(q, r) || bearer(registry)(q, r);
  },
  'several challenges': (registry) =>
    bearer(registry, {
      challenge: (realm) => ['Negotiate', `Bearer realm="${realm}"`, 'Basic realm="x"'],
    }),
  'a challenge with spaces and escapes': (registry) =>
    bearer(registry, {
      challenge: (realm) => `bearer service = "a \\"b\\", c" , Realm = "${realm}"`,
    }),
  'a relative realm': (registry) => bearer(registry, { challenge: () => 'Bearer realm="/token"' }),
  'a placeholder for a scope': (registry) =>
    bearer(registry, {
      challenge: (realm) => `Bearer realm="${realm}",scope="repository:user/image:pull"`,
      token: ({ url }, r) =>
        r.end(url?.includes('%3Aapp%3Apull') ? '{"token":"t"}' : '{"token":"no"}'),
    }),
  'a challenge only at /v2/': (registry) =>
    bearer(registry, { refuse: (_, r) => r.writeHead(401).end() }),
  'a 404 for anonymous requests': (registry) =>
    bearer(registry, { refuse: (_, r) => r.writeHead(404).end() }),
  'Basic authentication': () => (q, r) =>
    q.headers.authorization !== basic('me:secret') &&
    r.writeHead(401, { 'www-authenticate': 'Basic' }).end(),
};

const IMAGES: Record<string, ImageInit> = {
  'a gzip layer labelled as tar': { compress: gzipSync },
  'a tar layer labelled as gzip': { layer: { mediaType: MediaType.ociLayerGzip } },
  'a zstd layer labelled as gzip': {
    compress: through('zstd'),
    layer: { mediaType: MediaType.ociLayerGzip },
  },
  'a bzip2 layer': { compress: through('bzip2') },
  'an xz layer': { compress: through('xz') },
  'a layer without a media type': { compress: gzipSync, layer: { mediaType: undefined } },
  'a manifest without a media type': { manifest: { mediaType: undefined } },
};

/** Each builds an index around the entry of the wanted image. */
const INDEXES: Record<string, (registry: MockRegistry, entry: object) => Promise<unknown>> = {
  'an index inside an index': async (registry, entry) =>
    registry.index([{ ...registry.index([{ ...entry, platform: HOST }]), platform: HOST }]),
  'a nested index without the platform, before one with it': async (registry, entry) => {
    const other = { ...(await registry.image({ platform: OTHER })).entry, platform: OTHER };
    registry.index([registry.index([other]), registry.index([{ ...entry, platform: HOST }])]);
  },
  'entries without a platform': async (registry, entry) =>
    registry.index([(await registry.image({ platform: OTHER })).entry, entry]),
  'attestations and signatures first': async (registry, entry) => {
    const config = registry.add('application/vnd.dev.cosign.artifact.sig.v1+json', {});
    const signature = (await registry.image({ manifest: { config } })).entry;
    const attestation = (await registry.image()).entry;
    const annotations = { 'vnd.docker.reference.type': 'attestation-manifest' };
    const unknown = { os: 'unknown', architecture: 'unknown' };
    registry.index([
      { ...attestation, platform: unknown },
      { ...attestation, annotations },
      signature,
      entry,
    ]);
  },
};

describe('pulls', { skip: skipReason }, () => {
  let lab: Lab;
  before(async () => {
    lab = await Lab.open();
  });
  after(() => lab?.close());

  const pull = ({ host }: MockRegistry, options: PullOptions = {}, name = 'app') =>
    lab.engine.images.pull(`${host}/${name}`, options);

  for (const [title, makeQuirk] of Object.entries(SERVERS)) {
    it(`from a registry with ${title}`, async (t) => {
      const registry = await MockRegistry.open(t);
      const { id } = await registry.image({
        compress: gzipSync,
        layer: { mediaType: MediaType.ociLayerGzip },
      });
      registry.quirk = await makeQuirk(registry, t);
      assert.equal((await pull(registry, LOGIN)).id, id);
    });
  }

  for (const [title, init] of Object.entries(IMAGES)) {
    it(`an image with ${title}`, async (t) => {
      const registry = await MockRegistry.open(t);
      const { id } = await registry.image(init);
      assert.equal((await pull(registry)).id, id);
    });
  }

  for (const [title, wrap] of Object.entries(INDEXES)) {
    it(`through ${title}`, async (t) => {
      const registry = await MockRegistry.open(t);
      const { id, entry } = await registry.image();
      await wrap(registry, entry);
      assert.equal((await pull(registry)).id, id);
    });
  }

  it('from a port that browsers ban', async (t) => {
    const registry = await MockRegistry.open(t, { address: LOOPBACK, port: 6000 });
    const { id } = await registry.image();
    assert.equal((await pull(registry)).id, id);
  });

  it('a foreign layer from its URL, without the login', async (t) => {
    const [registry, site] = [await MockRegistry.open(t), await MockRegistry.open(t)];
    const mediaType = 'application/vnd.docker.image.rootfs.foreign.diff.tar.gzip';
    const urls = ['file:///layer', `http://${site.host}/gone`, `http://${site.host}/layer`];
    const { id, layer } = await registry.image({ compress: gzipSync, layer: { mediaType, urls } });
    site.blobs.set('layer', registry.blobs.get(layer.digest)!);
    registry.blobs.delete(layer.digest);
    registry.quirk = bearer(registry);
    assert.equal((await pull(registry, LOGIN)).id, id);
    assert.deepEqual([...site.authorizations], [undefined]);
  });

  it('compare a tag by HEAD', async (t) => {
    const registry = await MockRegistry.open(t);
    registry.index([{ ...(await registry.image()).entry, platform: HOST }]);
    await pull(registry);
    registry.requests.length = 0;
    await pull(registry);
    const { digest } = await lab.engine.images.distribution(`${registry.host}/app`);
    assert.equal(digest, registry.latest);
    assert.equal(registry.count(/^GET/), 0);
    const moved = await registry.image();
    assert.equal((await pull(registry)).id, moved.id);
  });

  it('by digest stand in for a tag only if the registry agrees', async (t) => {
    const registry = await MockRegistry.open(t);
    const { images } = lab.engine;
    const other = await registry.image();
    const entry = { ...(await registry.image()).entry, platform: HOST };
    const sameManifest = registry.index([entry, { ...other.entry, platform: OTHER }]);
    const current = registry.index([entry]);
    for (const { digest } of [current, sameManifest, other.entry])
      await pull(registry, {}, `app:latest@${digest}`);
    const known = async () => (await images.localDistribution(`${registry.host}/app`))?.digest;
    assert.equal(await known(), current.digest);
    // A removal runs containerd's garbage collector, which must keep both indexes.
    await images.remove(other.id, { force: true, noprune: false });
    assert.equal(await known(), current.digest);
  });

  it('of all images stop after a long Retry-After', async (t) => {
    const registry = await MockRegistry.open(t);
    registry.quirk = (_, r) =>
      refuse(r.setHeader('retry-after', 3600), 429, 'TOOMANYREQUESTS', 'quota');
    for (const name of ['one', 'two', 'one']) {
      await assert.rejects(
        pull(registry, {}, name),
        /429 Too Many Requests.* no further requests until 20/,
      );
    }
    assert.equal(registry.requests.length, 1);
  });

  it('report the registry’s reason', async (t) => {
    const registry = await MockRegistry.open(t);
    const expired =
      'Bearer realm="/token",error="invalid_token",error_description="token is too old"';
    const cases: [Quirk, RegExp][] = [
      [
        (_, r) => refuse(r, 403, 'DENIED', 'Your token has expired.'),
        /app: denied: Your token has expired\.$/,
      ],
      [
        (_, r) => refuse(r, 401, 'UNAUTHORIZED', 'token has expired'),
        /app: unauthorized: token has expired$/,
      ],
      [
        (q, r) => bearer(registry)(Object.assign(q, { headers: {} }), r),
        /repository does not exist or may/,
      ],
      [
        (q, r) =>
          bearer(registry, { challenge: () => expired })(Object.assign(q, { headers: {} }), r),
        /app: token is too old$/,
      ],
      [
        bearer(registry, { token: (_, r) => r.writeHead(401).end('{"details":"PAT is expired"}') }),
        /unauthorized: PAT is expired$/,
      ],
      [
        (_, r) => r.end('<html>Sign in to the network</html>'),
        /the manifest of .*app:latest is not valid JSON/,
      ],
      [(_, r) => r.end('{"schemaVersion":1}'), /schema version 1/],
      [redirect(/app/, 302, (url) => url), /redirects from .* over the limit of 10/],
      [redirect(/app/, 302, () => 'ftp://host/x'), /not an HTTP URL/],
    ];
    for (const [quirk, message] of cases) {
      registry.quirk = quirk;
      await assert.rejects(pull(registry, LOGIN), message);
    }
  });

  it('refuse artifacts and Windows images', async (t) => {
    const registry = await MockRegistry.open(t);
    const config = registry.add('application/vnd.cncf.helm.config.v1+json', {});
    await registry.image({ manifest: { config } });
    await assert.rejects(pull(registry), /not a container image: .*helm/);
    await registry.image({ platform: { ...HOST, os: 'windows' } });
    await assert.rejects(pull(registry), /operating system "windows" cannot be used/);
  });

  it('for a platform that the image lacks fail, and keep the tag', async (t) => {
    const registry = await MockRegistry.open(t);
    const { id } = await registry.image();
    await pull(registry);
    const moved = await registry.image();
    await assert.rejects(pull(registry, { platform: 'linux/s390x' }), {
      code: 'SWM_NOT_FOUND',
      message: /does not match the specified platform \(linux\/s390x\)/,
    });
    assert.equal((await lab.engine.images.inspect(`${registry.host}/app`)).id, id);
    assert.equal((await pull(registry, { platform: `linux/${HOST.architecture}` })).id, moved.id);
  });

  it('by a digest that the node has fail if the registry lacks it, except for tasks', async (t) => {
    const registry = await MockRegistry.open(t);
    const { id, entry } = await registry.image();
    await pull(registry);
    registry.blobs.clear();
    const name = `nothing@${entry.digest}`;
    await assert.rejects(pull(registry, { asksRegistryFirst: true }, name), /manifest unknown/);
    await assert.rejects(lab.engine.images.inspect(`${registry.host}/${name}`), /No such image/);
    assert.equal((await pull(registry, {}, name)).id, id);
  });

  it('replace a corrupt blob of a mirror with the registry’s', async (t) => {
    const [registry, mirror] = [await MockRegistry.open(t), await MockRegistry.open(t)];
    const { id, layer } = await registry.image();
    mirror.quirk = (q, r) =>
      q.url?.endsWith(layer.digest) ? r.end(Buffer.alloc(layer.size)) : registry.serve(q, r);
    const mirrors = [{ registry: registry.host, url: new URL(`http://${mirror.host}`) }];
    lab.engine.setRegistries({ insecureRegistries: [], mirrors });
    assert.equal((await pull(registry)).id, id);
    assert.deepEqual(registry.requests, [`GET /v2/app/blobs/${layer.digest}`]);
  });

  it('of an ARM variant: create and load select by it', async (t) => {
    const { engine } = lab;
    const registry = await MockRegistry.open(t);
    const arm = (variant: string) => ({ os: 'linux', architecture: 'arm', variant });
    const [v6, v7] = [
      await registry.image({ platform: arm('v6') }),
      await registry.image({ platform: arm('v7') }),
    ];
    registry.index([
      { ...v6.entry, platform: arm('v6') },
      { ...v7.entry, platform: arm('v7') },
    ]);
    assert.equal((await pull(registry, { platform: 'linux/arm' })).id, v7.id);
    const Image = `${registry.host}/app`;
    await assert.rejects(
      engine.create({ Image }, { platform: 'linux/arm/v6' }),
      /\(linux\/arm\/v7\) does not match/,
    );
    const load = async (platform: typeof HOST) =>
      engine.images.load(await engine.images.save([Image, 'busybox']), { platforms: [platform] });
    assert.deepEqual(await load(arm('v7')), [`${Image}:latest`]);
    await assert.rejects(load(OTHER), /the archive contains no image for linux\/s390x/);
  });

  it('of a container’s image: inspect has its manifest, and a commit its parent', async () => {
    const { engine } = lab;
    const base = await engine.images.inspect('busybox');
    const { id } = await engine.create({ Image: 'busybox' }, {});
    assert.deepEqual((await engine.inspect(id))['ImageManifestDescriptor'], base.manifest);
    const child = await engine.images.commit(id, { pause: false });
    assert.equal((await engine.images.inspect(child)).parent, base.id);
    assert.equal(base.parent, undefined);
  });
});
