import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { RELEASE_LIMITS } from '../../../common/limits/release.ts';
import { packageName, type ReleaseManifest } from '../../../swarmctl/cluster/release/manifest.ts';
import {
  type PackageRequest,
  serverPackage,
} from '../../../swarmctl/cluster/release/server-package.ts';
import { LOOPBACK } from '../../support/loopback.ts';

const NAME = packageName('amd64');
const sha256 = (text: string) => createHash('sha256').update(text).digest('hex');
const releaseOf = (text: string, name = NAME): Record<string, string> => ({
  [name]: text,
  SHA256SUMS: `${sha256(text)}  ${name}\n`,
});
const embedded = (location: string) => ({ location, digests: { [NAME]: sha256('package') } });
const serveRelease: RequestListener = ({ url = '' }, response) =>
  response.end(releaseOf('package')[url.replace(/.*\//, '')]);

function directory(t: TestContext, files: Record<string, string | Buffer> = {}): string {
  const path = fs.mkdtempSync(join(tmpdir(), 'release-'));
  t.after(() => fs.rmSync(path, { recursive: true }));
  for (const [name, text] of Object.entries(files)) fs.writeFileSync(join(path, name), text);
  return path;
}

async function serve(t: TestContext, listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, LOOPBACK);
  t.after(() => server.close().closeAllConnections());
  await once(server, 'listening');
  return `http://${LOOPBACK}:${(server.address() as AddressInfo).port}`;
}

async function content(request: Partial<PackageRequest>, manifest?: ReleaseManifest) {
  const defaults = { source: undefined, architecture: 'amd64', env: {} } as const;
  return fs.readFileSync((await serverPackage({ ...defaults, ...request }, manifest)).path, 'utf8');
}

test('--release precedes SWARM_RELEASE, the embedded location and the working directory', async (t) => {
  const at = (text: string) => directory(t, releaseOf(text));
  const [cwd, env] = [at('cwd'), { SWARM_RELEASE: at('variable') }];
  const manifest = { location: at('embedded'), digests: {} };
  t.mock.method(process, 'cwd', () => cwd);
  assert.equal(await content({ source: at('flag'), env }, manifest), 'flag');
  assert.equal(await content({ env }, manifest), 'variable');
  assert.equal(await content({}, manifest), 'embedded');
  assert.equal(await content({}, { ...manifest, location: join(cwd, 'moved') }), 'cwd');
  await assert.rejects(
    content({ source: join(cwd, 'typo') }, manifest),
    /no such file.*\n.*--release/,
  );
});

test('an embedded digest outranks SHA256SUMS, and needs none', async (t) => {
  await assert.rejects(
    content({}, embedded(directory(t, releaseOf('other')))),
    /checksum mismatch/,
  );
  assert.equal(await content({}, embedded(directory(t, { [NAME]: 'package' }))), 'package');
});

test('SHA256SUMS may be written on Windows', async (t) => {
  const SHA256SUMS = Buffer.from(`\uFEFF${sha256('a').toUpperCase()} *${NAME}\r\n`, 'utf16le');
  assert.equal(await content({ source: directory(t, { [NAME]: 'a', SHA256SUMS }) }), 'a');
});

test('an unusable release directory is refused with the cause', async (t) => {
  for (const [files, cause] of [
    [releaseOf('a', 'swarm-ts_0.0.1_amd64.deb'), /another version.*swarm-ts_0\.0\.1_amd64/],
    [{ [NAME]: 'a' }, /SHA256SUMS: no such file/],
    [{ ...releaseOf('a'), [NAME]: 'b' }, /checksum mismatch/],
  ] as const) {
    await assert.rejects(content({ source: directory(t, files) }), cause);
  }
  const source = directory(t, releaseOf('a'));
  fs.truncateSync(join(source, NAME), RELEASE_LIMITS.package.max + 1);
  await assert.rejects(content({ source }), /over the limit/);
});

test('a download follows redirects without its credentials, and is cached while intact', async (t) => {
  const seen: unknown[] = [];
  const storage = await serve(t, (request, response) => {
    seen.push(request.headers.authorization);
    serveRelease(request, response);
  });
  const front = await serve(t, ({ url, headers }, response) => {
    seen.push(url, headers.authorization);
    response.writeHead(302, { location: `${storage}${url}` }).end();
  });
  const env = { XDG_CACHE_HOME: directory(t) };
  const get = () => content({ source: `${front.replace('//', '//a:b@')}/v/`, env }, embedded(''));
  assert.deepEqual([await get(), await get()], ['package', 'package']);
  assert.deepEqual(seen, [`/v/${NAME}`, 'Basic YTpi', undefined]);
  fs.truncateSync(join(env.XDG_CACHE_HOME, 'swarm/packages', `${sha256('package')}.deb`), 3);
  assert.equal(await get(), 'package');
});

const FAULTS: [RegExp, RequestListener, number?][] = [
  [/HTTP 404/, (_, response) => response.writeHead(404).end()],
  [/more than 10 redirects/, (_, response) => response.writeHead(301, { location: '/' }).end()],
  [/checksum mismatch/, (_, response) => response.end('<html>')],
  [/truncated/, ({ socket }, response) => response.write('pack', () => socket.end())],
  [/timeout/, () => {}, 30],
  [/timeout: no data/, (_, response) => response.write('pack'), 30],
];
for (const [cause, listener, idleTimeoutMs] of FAULTS) {
  test(`a failed download leaves no file: ${cause.source}`, async (t) => {
    const env = { XDG_CACHE_HOME: directory(t) };
    await assert.rejects(
      content({ env, idleTimeoutMs }, embedded(await serve(t, listener))),
      cause,
    );
    assert.deepEqual(fs.readdirSync(join(env.XDG_CACHE_HOME, 'swarm/packages')), []);
  });
}

test('plain HTTP requires an embedded digest or loopback, also after a redirect', async (t) => {
  // The proxy answers for the remote host.
  const env = { XDG_CACHE_HOME: directory(t), HTTP_PROXY: await serve(t, serveRelease) };
  const source = 'http://user:canary@release.invalid';
  await assert.rejects(content({ source, env }), /http:\/\/release\.invalid: .*plain HTTP/);
  const redirect = await serve(t, (_, response) =>
    response.writeHead(302, { location: source }).end(),
  );
  await assert.rejects(content({ source: redirect, env }), /plain HTTP/);
  assert.equal(await content({ source, env }, embedded('')), 'package');
  assert.equal(await content({ source: env.HTTP_PROXY, env }), 'package');
});
