import assert from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { after, before, describe, it } from 'node:test';
import { gzipSync } from 'node:zlib';
import type { ProgressMessage } from '../../../../../worker/engine/types.ts';
import { Lab, logText, skipReason } from '../harness.ts';
import { RegistryServer } from '../registry-server.ts';
import { busyboxTar, once } from '../rootfs.ts';

const ALL_LOGS = { stdout: true, stderr: true, follow: false };
const digestOf = (data: Buffer) => `sha256:${createHash('sha256').update(data).digest('hex')}`;

/** Puts an image of two gzip layers behind a manifest list into a registry. */
async function publish(
  registry: RegistryServer,
  repository: string,
  init: { marker?: string; authorization?: string; base?: Buffer } = {},
) {
  const { marker = 'hello', authorization = '', base = await busyboxTar() } = init;
  const top = await busyboxTar({ marker });
  const layers = [base, top].map((tar) => ({ tar, data: gzipSync(tar, { level: 1 }) }));
  const config = Buffer.from(
    JSON.stringify({
      architecture: process.arch === 'x64' ? 'amd64' : process.arch,
      os: 'linux',
      config: { Cmd: ['cat', '/marker'], Env: ['A=b'], Labels: { from: 'registry' } },
      rootfs: { type: 'layers', diff_ids: layers.map(({ tar }) => digestOf(tar)) },
      history: [{ created_by: 'test' }],
    }),
  );
  for (const data of [config, ...layers.map((layer) => layer.data)]) {
    await registry.putBlob(repository, data, digestOf(data), authorization);
  }
  const docker = 'application/vnd.docker.distribution.manifest';
  const manifest = Buffer.from(
    JSON.stringify({
      schemaVersion: 2,
      mediaType: `${docker}.v2+json`,
      config: {
        mediaType: 'application/vnd.docker.container.image.v1+json',
        digest: digestOf(config),
        size: config.length,
      },
      layers: layers.map(({ data }) => ({
        mediaType: 'application/vnd.docker.image.rootfs.diff.tar.gzip',
        digest: digestOf(data),
        size: data.length,
      })),
    }),
  );
  await registry.putManifest(
    repository,
    digestOf(manifest),
    { mediaType: `${docker}.v2+json`, data: manifest },
    authorization,
  );
  const list = Buffer.from(
    JSON.stringify({
      schemaVersion: 2,
      mediaType: `${docker}.list.v2+json`,
      manifests: [
        {
          mediaType: `${docker}.v2+json`,
          digest: digestOf(manifest),
          size: manifest.length,
          platform: { os: 'linux', architecture: process.arch === 'x64' ? 'amd64' : process.arch },
        },
      ],
    }),
  );
  await registry.putManifest(
    repository,
    'latest',
    { mediaType: `${docker}.list.v2+json`, data: list },
    authorization,
  );
  return { digest: digestOf(list), id: digestOf(config) };
}

describe('images', { skip: skipReason }, () => {
  let lab: Lab;
  let registry: RegistryServer;
  before(async () => {
    registry = await RegistryServer.open();
    lab = await Lab.open();
  });
  after(async () => {
    await lab?.close();
    await registry?.close();
  });

  const run = async (image: string) => {
    const { engine } = lab;
    const { id } = await engine.create({ Image: image }, {});
    const exit = engine.wait(id, 'next-exit');
    await engine.startContainer(id);
    await exit;
    const text = await logText(engine.logs(id, ALL_LOGS));
    await engine.remove(id, { force: true, volumes: true });
    return text;
  };

  it('says nothing of an image that the registry does not have, but that', async () => {
    const progress = () => assert.fail('the failure is not the first that a client hears');
    const pull = lab.engine.images.pull(`${registry.host}/team/none`, { progress });
    await assert.rejects(pull, { code: 'SWM_NOT_FOUND' });
  });

  it('pulls from a registry, tells how it goes, and runs what it got', async () => {
    const { engine } = lab;
    const name = `${registry.host}/team/app`;
    const { digest, id } = await publish(registry, 'team/app');
    const messages: ProgressMessage[] = [];
    const pulls = await Promise.all(
      [1, 2, 3].map(() => engine.images.pull(name, { progress: (one) => messages.push(one) })),
    );
    assert.deepEqual(new Set(pulls.map((image) => image.id)), new Set([id]));
    const lines = messages.map(({ status }) => status);
    assert.equal(lines[0], 'Pulling from team/app');
    assert.equal(messages[0]!.id, 'latest');
    // Three callers, one download.
    assert.equal(lines.filter((line) => line === 'Pull complete').length, 6);
    assert.ok(lines.includes(`Digest: ${digest}`));
    assert.ok(lines.includes(`Status: Downloaded newer image for ${name}:latest`));

    const image = await engine.images.inspect(name);
    assert.deepEqual(image.repoTags, [`${name}:latest`]);
    assert.deepEqual(image.repoDigests, [`${name}@${digest}`]);
    assert.deepEqual(image.config.Cmd, ['cat', '/marker']);
    assert.equal((await engine.images.inspect(`${name}@${digest}`)).id, id);
    assert.equal((await engine.images.inspect(id.slice(7, 19))).id, id);
    assert.equal(await run(name), 'hello');

    messages.length = 0;
    await engine.images.pull(name, { progress: (one) => messages.push(one) });
    assert.equal(messages.at(-1)!.status, `Status: Image is up to date for ${name}:latest`);

    // What comes again by another way is still what was pulled, until that is to be forgotten.
    await engine.images.load(await engine.images.save([name]));
    const byDigest = `${name}@${digest}`;
    assert.deepEqual((await engine.images.inspect(name)).repoDigests, [byDigest]);
    const options = { force: false, noprune: false };
    assert.deepEqual(await engine.images.remove(byDigest, options), [{ Untagged: byDigest }]);
    assert.deepEqual((await engine.images.inspect(name)).repoDigests, []);
    await engine.images.remove(name, options);
    await assert.rejects(engine.images.inspect(name), /No such image/);
  });

  it('pulls by digest, as services do', async () => {
    const { engine } = lab;
    const name = `${registry.host}/team/pinned`;
    const { digest } = await publish(registry, 'team/pinned', { marker: 'pinned' });
    const image = await engine.images.pull(`${name}:latest@${digest}`, {});
    assert.deepEqual(image.repoTags, []);
    assert.deepEqual(image.repoDigests, [`${name}@${digest}`]);
    assert.equal(await run(`${name}:latest@${digest}`), 'pinned');
    const parts: Buffer[] = [];
    for await (const part of await engine.images.save(image.repoDigests)) parts.push(part);
    const archive = Buffer.concat(parts);
    assert.ok(archive.includes('"RepoTags":[]'), 'Docker loads only tags');
    const firstMtime = Number.parseInt(archive.toString('latin1', 136, 147), 8);
    assert.equal(firstMtime, Math.floor(image.createdAt / 1_000), 'a save is reproducible');
    assert.deepEqual(await engine.images.load(once(archive)), image.repoDigests);
    const found = await engine.images.distribution(name);
    assert.equal(found.digest, digest);
    assert.equal(found.platforms[0]!.os, 'linux');
  });

  it('goes on with a download where it broke off', async () => {
    const { engine } = lab;
    await publish(registry, 'team/broken', { marker: randomBytes(4).toString('hex') });
    const ranges: string[] = [];
    let broken = false;
    const proxy = createServer(async (request, response) => {
      const { accept = '', range } = request.headers;
      if (range) ranges.push(range);
      const upstream = await fetch(`http://${registry.host}${request.url}`, {
        headers: { accept, ...(range ? { range } : {}) },
      });
      const body = Buffer.from(await upstream.arrayBuffer());
      const type = upstream.headers.get('content-type') ?? '';
      response.writeHead(upstream.status, { 'content-type': type, 'content-length': body.length });
      if (broken || body.length < 500_000) return response.end(body);
      broken = true;
      response.write(body.subarray(0, 300_000), () => response.destroy());
    });
    await new Promise<void>((resolve) => proxy.listen(0, '127.0.0.1', resolve));
    const { port } = proxy.address() as AddressInfo;
    try {
      const name = `127.0.0.1:${port}/team/broken`;
      const messages: ProgressMessage[] = [];
      await engine.images.pull(name, { progress: (message) => messages.push(message) });
      assert.ok(messages.some(({ status }) => status === 'Retrying in 1 seconds'));
      assert.match(ranges[0] ?? '', /^bytes=[1-9]\d*-$/);
      assert.equal((await run(name)).length, 8);
    } finally {
      proxy.closeAllConnections();
      proxy.close();
    }
  });

  it('stops a download at the size in the manifest', async () => {
    const layer = randomBytes(4096);
    const config = Buffer.from(
      JSON.stringify({ rootfs: { type: 'layers', diff_ids: [digestOf(layer)] } }),
    );
    const blob = (data: Buffer, size: number) => ({ mediaType: 'x', digest: digestOf(data), size });
    let size: unknown = 4000;
    let asked = 0;
    const lying = createServer((request, response) => {
      const { url = '' } = request;
      const layers = [blob(layer, size as number)];
      const manifest = { schemaVersion: 2, config: blob(config, config.length), layers };
      if (url.includes('/manifests/')) return response.end(JSON.stringify(manifest));
      if (url.endsWith(digestOf(config))) return response.end(config);
      asked += 1;
      response.end(layer);
    });
    await new Promise<void>((resolve) => lying.listen(0, '127.0.0.1', resolve));
    const pull = () =>
      lab.engine.images.pull(`127.0.0.1:${(lying.address() as AddressInfo).port}/a`, {});
    try {
      await assert.rejects(pull(), /is longer than the 4000 bytes declared by its image/);
      assert.equal(asked, 1, 'it is not tried again');
      for (size of ['4096', -1, undefined]) {
        await assert.rejects(pull(), /the image manifest is malformed/);
      }
    } finally {
      lying.closeAllConnections();
      lying.close();
    }
  });

  it('shows its credentials to a private registry', async () => {
    const { engine } = lab;
    const closed = await RegistryServer.open({
      // "secret", as htpasswd -B writes it.
      htpasswd: 'me:$2b$04$yKGQJJHYCOMEoEidKxN0Nej8i20p9Q4ZhmFgZME1HleAGmFG91R7O',
    });
    try {
      const authorization = `Basic ${Buffer.from('me:secret').toString('base64')}`;
      await publish(closed, 'team/private', { authorization });
      const name = `${closed.host}/team/private`;
      await assert.rejects(engine.images.pull(name, {}), /no basic auth credentials/);
      await assert.rejects(
        engine.images.pull(name, { auth: { username: 'me', password: 'wrong' } }),
        /pull access denied for/,
      );
      await engine.images.pull(name, { auth: { username: 'me', password: 'secret' } });
      assert.equal(await run(name), 'hello');
    } finally {
      await closed.close();
    }
  });

  it('pushes what a registry lacks, and finds the rest there', async () => {
    const { engine } = lab;
    const push = async (reference: string) => {
      const messages: ProgressMessage[] = [];
      await engine.images.push(reference, { progress: (message) => messages.push(message) });
      const layers = messages.filter(({ id, progress }) => id && !progress);
      const aux = messages.flatMap((message) => message.aux ?? []);
      return { lines: messages.map(({ status }) => status), layer: layers.at(-1)!.status, aux };
    };
    await engine.images.tag('busybox', '127.0.0.1:2/gone', 'v1');
    const told: ProgressMessage[] = [];
    const gone = engine.images.push('127.0.0.1:2/gone', { progress: (one) => told.push(one) });
    await assert.rejects(gone, { code: 'SWM_UNAVAILABLE', message: /ECONNREFUSED/ });
    assert.equal(told.length, 1, 'it is not tried again');
    await engine.images.remove('127.0.0.1:2/gone:v1', { force: false, noprune: false });
    const name = `${registry.host}/pushed/box`;
    for (const tag of ['v1', 'v2']) await engine.images.tag('busybox', name, tag);
    const first = await push(`${name}:v1`);
    assert.equal(first.lines[0], `The push refers to repository [${name}]`);
    assert.equal(first.lines[1], 'Preparing');
    assert.equal(first.layer, 'Pushed');
    const { digest, size } = await engine.images.distribution(`${name}:v1`);
    assert.deepEqual(first.aux, [{ Tag: 'v1', Digest: digest, Size: size }]);
    assert.equal(first.lines.at(-2), `v1: digest: ${digest} size: ${size}`);
    const { repoDigests } = await engine.images.inspect(name.concat(':v1'));
    assert.ok(repoDigests.includes(`${name}@${digest}`));

    const all = await push(name);
    assert.equal(all.layer, 'Layer already exists');
    assert.deepEqual(
      all.aux.map(({ Tag }) => Tag),
      ['v1', 'v2'],
    );
    const other = `${registry.host}/mounted/box`;
    await engine.images.tag('busybox', other, 'v1');
    assert.equal((await push(`${other}:v1`)).layer, 'Mounted from pushed/box');

    for (const tagged of [`${name}:v1`, `${name}:v2`, `${other}:v1`]) {
      await engine.images.remove(tagged, { force: false, noprune: false });
    }
    await assert.rejects(push(name), {
      code: 'SWM_NOT_FOUND',
      message: `An image does not exist locally with the tag: ${name}`,
    });
    const back = await engine.images.pull(`${other}:v1`, {});
    assert.ok(back.repoTags.includes(`${other}:v1`));
    await assert.rejects(push(`${other}:v3`), { message: `tag does not exist: ${other}:v3` });
    await engine.images.remove(`${other}:v1`, { force: false, noprune: false });
  });

  it('says what is wrong when there is nothing to pull', async () => {
    const { engine } = lab;
    await publish(registry, 'team/app');
    const { host } = registry;
    await assert.rejects(engine.images.pull(`${host}/team/app:nope`, {}), {
      code: 'SWM_NOT_FOUND',
      message: /manifest for .*team\/app:nope not found: manifest unknown/,
    });
    await assert.rejects(engine.images.pull(`${host}/nobody/nothing`, {}), {
      code: 'SWM_NOT_FOUND',
      message: /manifest unknown|pull access denied for/,
    });
    await assert.rejects(engine.images.pull('127.0.0.1:2/gone', {}), {
      code: 'SWM_UNAVAILABLE',
      message: /Get "http:\/\/127\.0\.0\.1:2\/v2\/": .*ECONNREFUSED/,
    });
    await assert.rejects(lab.engine.images.pull('Not/Valid', {}), /invalid reference format/);
    // A 404, which makes the CLI pull the image for that platform.
    await assert.rejects(engine.create({ Image: 'busybox' }, { platform: 'linux/s390x' }), {
      code: 'SWM_NOT_FOUND',
      message: /busybox was found but its platform .* does not match .* \(linux\/s390x\)/,
    });
    await assert.rejects(engine.create({ Image: 'nothere' }, {}), {
      code: 'SWM_NOT_FOUND',
      message: 'No such image: nothere:latest',
    });
  });

  it('saves and loads without loss', async () => {
    const { engine } = lab;
    await engine.images.tag('busybox', 'renamed/box', 'v1');
    const before = await engine.images.inspect('busybox');
    const chunks: Buffer[] = [];
    const saved = await engine.images.save(['busybox', 'renamed/box']);
    for await (const chunk of saved) chunks.push(chunk);
    for (const name of ['busybox', 'renamed/box:v1']) {
      await engine.images.remove(name, { force: false, noprune: false });
    }
    await assert.rejects(engine.images.inspect(before.id), /No such image/);
    const archive = gzipSync(Buffer.concat(chunks), { level: 1 });
    const loaded = await engine.images.load(once(archive));
    assert.deepEqual(loaded.sort(), ['busybox:latest', 'renamed/box:v1']);
    const image = await engine.images.inspect('renamed/box:v1');
    assert.equal(image.id, before.id);
    assert.deepEqual([...image.repoTags].sort(), ['busybox:latest', 'renamed/box:v1']);
    await engine.images.remove('renamed/box:v1', { force: false, noprune: false });
  });

  it('keeps an image that a container uses', async () => {
    const { engine } = lab;
    const { id } = await engine.create({ Image: 'busybox' }, {});
    await assert.rejects(engine.images.remove('busybox', { force: false, noprune: false }), {
      code: 'SWM_CONFLICT',
      message: new RegExp(
        `conflict: unable to remove repository reference "busybox" \\(must force\\) - container ${id.slice(0, 12)} is using its referenced image`,
      ),
    });
    await engine.remove(id, { force: false, volumes: false });
  });

  it('finds NAME@ID, and prunes the spare tags of an image that a container uses', async () => {
    const { images } = lab.engine;
    const { id } = await images.inspect('busybox');
    const container = await lab.engine.create({ Image: `busybox@${id}` }, {});
    await assert.rejects(images.inspect(`spare@${id}`), /No such image/);
    for (const name of ['spare', 'zz']) await images.tag('busybox', name, 'v1');
    assert.deepEqual(await images.remove(`spare@${id}`, { force: false, noprune: false }), [
      { Untagged: 'spare:v1' },
    ]);
    const { deleted } = await images.prune({ dangling: false, selects: (one) => one.id === id });
    assert.deepEqual(deleted, [{ Untagged: 'zz:v1' }]);
    assert.deepEqual((await images.inspect(id)).repoTags, ['busybox:latest']);
    await lab.engine.remove(container.id, { force: false, volumes: false });
  });

  it('prunes images that have lost their names', async () => {
    const { engine } = lab;
    // Earlier tests leave images that have only a digest.
    await engine.images.prune({ dangling: true, selects: () => true });
    const name = `${registry.host}/team/moving`;
    const base = await busyboxTar();
    const next = () =>
      publish(registry, 'team/moving', { marker: randomBytes(4).toString('hex'), base });
    const old = await next();
    await engine.images.pull(name, {});
    await next();
    await engine.images.pull(name, {});
    const dangling = await engine.images.inspect(old.id);
    assert.deepEqual(dangling.repoTags, []);
    const { layers, shared } = await engine.images.diskUsage();
    const sharedSize = shared.get(old.id) ?? 0;
    // One of its two layers is in the other image too.
    assert.ok(sharedSize > 0 && sharedSize < dangling.size);
    const prune = (selects: () => boolean) => engine.images.prune({ dangling: true, selects });
    assert.deepEqual(await prune(() => false), { deleted: [], reclaimed: 0 });
    const { deleted, reclaimed } = await prune(() => true);
    assert.ok(deleted.some(({ Deleted }) => Deleted === old.id));
    assert.equal(reclaimed, dangling.size - sharedSize);
    assert.equal((await engine.images.diskUsage()).layers, layers - reclaimed);
    assert.equal(await run(name).then((text) => text.length), 8);
  });
});
