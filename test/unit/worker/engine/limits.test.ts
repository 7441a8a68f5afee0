import assert from 'node:assert/strict';
import { once as emitted } from 'node:events';
import { after, before, describe, it } from 'node:test';
import { pack } from 'tar-stream';
import { parseDockerfile } from '../../../../common/docker/dockerfile/parser.ts';
import { baseImages } from '../../../../worker/engine/build/base-images.ts';
import { AttachStream } from '../../../../worker/engine/exec/attach-stream.ts';
import { logDetails } from '../../../../worker/engine/logs/settings.ts';
import { EngineDatabase } from '../../../../worker/engine/record/database.ts';
import type { BuildOptions, ContainerCreateBody } from '../../../../worker/engine/types.ts';
import { resolveUser } from '../../../../worker/runtime/oci/user.ts';
import { Lab, logText, skipReason } from './harness.ts';
import { once } from './rootfs.ts';

const over = (field: string, limit: number) => ({
  code: 'SWM_INVALID_ARGUMENT',
  message: new RegExp(`^${field}: [\\d.]+( \\w+)? is over the limit of ${limit} `),
});
const list = <T>(length: number, item: (i: number) => T) =>
  Array.from({ length }, (_, i) => item(i));
const map = <T>(length: number, key: (i: number) => string, value: T) =>
  Object.fromEntries(list(length, (i) => [key(i), value]));

async function tarOf(files: Record<string, string>): Promise<AsyncIterable<Buffer>> {
  const tar = pack();
  for (const [name, text] of Object.entries(files)) tar.entry({ name }, text);
  tar.finalize();
  const chunks: Buffer[] = [];
  for await (const chunk of tar) chunks.push(chunk as Buffer);
  return once(Buffer.concat(chunks));
}

describe('limits of the engine', { skip: skipReason }, () => {
  let lab: Lab;
  before(async () => {
    lab = await Lab.open();
  });
  after(() => lab.close());
  const create = (body: Partial<ContainerCreateBody>, name?: string) =>
    lab.engine.create({ Image: 'busybox', ...body }, name ? { name } : {});

  const MIB = 2 ** 20;
  const excessive: [field: string, limit: number, body: () => Partial<ContainerCreateBody>][] = [
    ['Labels.a', MIB, () => ({ Labels: { a: 'x'.repeat(7 * MIB) } })],
    ['Labels', 16_384, () => ({ Labels: map(20_000, String, '') })],
    ['container', 4 * MIB, () => ({ Labels: map(5, String, 'x'.repeat(MIB)) })],
    ['Env\\[0\\]', 131_071, () => ({ Env: [`A=${'é'.repeat(70_000)}`] })],
    ['WorkingDir', 255, () => ({ WorkingDir: `/${'x'.repeat(256)}` })],
    ['StopTimeout', 3_153_600_000, () => ({ StopTimeout: 2 ** 53 })],
    ['Healthcheck.Interval', 3_153_600_000, () => ({ Healthcheck: { Interval: 2 ** 62 } })],
    ['ExposedPorts', 65_536, () => ({ ExposedPorts: map(3, (i) => `${i + 1}-65535/tcp`, {}) })],
    [
      'HostConfig.PortBindings',
      32_768,
      () => ({ ExposedPorts: { '1-40000': {} }, HostConfig: { PublishAllPorts: true } }),
    ],
    ['HostConfig.Binds', 2_048, () => ({ HostConfig: { Binds: list(3_000, (i) => `/v${i}`) } })],
    [
      'Mounts',
      2_048,
      () => ({
        Volumes: map(2_000, (i) => `/v${i}`, {}),
        HostConfig: { Tmpfs: map(49, (i) => `/t${i}`, '') },
      }),
    ],
    ['mount target', 4_095, () => ({ HostConfig: { Binds: ['/a'.repeat(3_000)] } })],
    ['volume name', 255, () => ({ HostConfig: { Binds: [`${'v'.repeat(300)}:/v`] } })],
    ['HostConfig.ConsoleSize', 65_535, () => ({ HostConfig: { ConsoleSize: [2 ** 32, 1] } })],
    [
      'HostConfig.LogConfig.Config.max-file',
      1_000,
      () => ({ HostConfig: { LogConfig: { Config: { 'max-file': '4294967295' } } } }),
    ],
    [
      'seccomp profile',
      1_000_000,
      () => ({ HostConfig: { SecurityOpt: [`seccomp={${' '.repeat(1e6)}}`] } }),
    ],
    [
      'Aliases',
      1_024,
      () => ({
        NetworkingConfig: { EndpointsConfig: { bridge: { Aliases: list(2_000, String) } } },
      }),
    ],
  ];
  for (const [field, limit, body] of excessive) {
    it(`refuses a container over the limit of ${field}`, async () => {
      await assert.rejects(create(body()), over(field, limit));
      assert.deepEqual([lab.engine.list(), lab.engine.volumes.list()], [[], []]);
    });
  }

  it('runs a container with an argument at the limit', async () => {
    const { id } = await create({ Cmd: ['sh', '-c', 'echo -n "$0" | wc -c', 'x'.repeat(131_071)] });
    await lab.engine.startContainer(id);
    await lab.engine.wait(id, 'not-running');
    const lines = lab.engine.logs(id, { stdout: true, stderr: true, follow: false });
    assert.equal(await logText(lines), '131071\n');
  });

  it('loads, runs, updates and removes a stored container that is over limits', async (t) => {
    const { putContainer } = EngineDatabase.prototype;
    const Labels = { a: 'x'.repeat(2 * MIB) };
    const LogConfig = { Config: { 'max-file': '4294967295', 'max-size': '1' } };
    const put = t.mock.method(EngineDatabase.prototype, 'putContainer');
    put.mock.mockImplementationOnce(function (this: EngineDatabase, record, durability) {
      const config = { ...record.config, Labels };
      const hostConfig = { ...record.hostConfig, LogConfig };
      return putContainer.call(this, { ...record, config, hostConfig }, durability);
    });
    const { id } = await create({ Cmd: ['sh', '-c', 'echo a; echo b >&2'] });
    await lab.restartEngine();
    const { engine } = lab;
    assert.equal(engine.get(id).config.Labels?.['a']?.length, 2 * MIB);
    await engine.update(id, { PidsLimit: 100 });
    await engine.startContainer(id);
    assert.equal((await engine.wait(id, 'not-running')).exitCode, 0);
    await engine.remove(id, { force: false, volumes: true });
    assert.throws(() => engine.get(id), { code: 'SWM_NOT_FOUND' });
  });

  it('refuses names, execs, terminal sizes, volumes and commits over their limits', async () => {
    const { engine } = lab;
    await assert.rejects(create({}, 'n'.repeat(254)), over('name', 253));
    const { id } = await create({});
    await assert.rejects(engine.execCreate(id, { Cmd: list(70_000, String) }), over('Cmd', 65_536));
    await assert.rejects(engine.resize(id, 2 ** 32, 80), over('h', 65_535));
    await assert.rejects(
      engine.resize(id, 24, -1),
      /w: terminal size cannot be negative, found -1/,
    );
    await assert.rejects(
      engine.update(id, { CpusetCpus: '0,'.repeat(MIB) }),
      over('HostConfig.CpusetCpus', MIB),
    );
    await assert.rejects(
      engine.volumes.create({ labels: { a: 'x'.repeat(2 * MIB) } }),
      over('Labels.a', MIB),
    );
    const changes = list(300, (i) => `ENV A${i}=1`);
    await assert.rejects(
      engine.images.import(once(Buffer.alloc(0)), { changes }),
      over('changes', 256),
    );
  });

  it('refuses an archive whose entry is nested too deeply', async () => {
    const { id } = await create({});
    const tar = await tarOf({ [`${'d/'.repeat(3_000)}file`]: '' });
    const put = lab.engine.archivePut(id, '/', tar, { noOverwriteDirNonDir: false });
    await assert.rejects(put, over('archive entry', 2_048));
  });

  const config = (more: object) => JSON.stringify({ rootfs: { diff_ids: [] }, ...more });
  const images: [field: string, limit: number, config: () => string, layers?: number][] = [
    [
      'image config, a',
      64,
      () => config({}).replace('{', `{"a":${'['.repeat(1e5)}${']'.repeat(1e5)},`),
    ],
    ['image config, a', 200_000, () => config({ a: list(300_000, () => 0) })],
    ['history', 10_000, () => config({ history: list(10_001, () => ({})) })],
    ['Volumes', 2_048, () => config({ config: { Volumes: map(3_000, (i) => `/v${i}`, {}) } })],
    ['layers', 500, () => config({}), 501],
  ];
  for (const [field, limit, text, layers = 0] of images) {
    it(`refuses to load an image over the limit of ${limit} of its ${field}`, async () => {
      const manifest = [{ Config: 'config.json', Layers: list(layers, () => 'layer.tar') }];
      const files = {
        'manifest.json': JSON.stringify(manifest),
        'config.json': text(),
        'layer.tar': 'x',
      };
      await assert.rejects(lab.engine.images.load(await tarOf(files)), over(field, limit));
    });
  }

  it('refuses an archive with too many images, or with a malformed list of them', async () => {
    const load = async (files: Record<string, string>) =>
      lab.engine.images.load(await tarOf(files));
    const manifests = list(10_001, () => ({ digest: 'sha256:0' }));
    const index = JSON.stringify({ manifests });
    await assert.rejects(load({ 'index.json': index }), over('index.json in the archive', 10_000));
    await assert.rejects(load({ 'index.json': '{}' }), { code: 'SWM_INVALID_ARGUMENT' });
    await assert.rejects(load({ 'manifest.json': '[7]' }), { code: 'SWM_INVALID_ARGUMENT' });
  });

  it('refuses a build with an argument that no program could be given', async () => {
    const lists = { tags: [], cacheFrom: [], extraHosts: [], labels: {}, limits: {} };
    const options = { ...lists, args: { A: 'x'.repeat(MIB) } } as unknown as BuildOptions;
    const build = lab.engine.builder.build(once(Buffer.alloc(0)), options, { progress() {} });
    await assert.rejects(build, over('buildargs', 122_880));
  });
});

it('variables of a Dockerfile cannot double without end', () => {
  const platform = { os: 'linux', architecture: 'amd64' };
  const init = { args: {}, target: '', host: platform, platform };
  const dockerfile = `ARG a=x\n${'ARG a=$a$a\n'.repeat(22)}FROM busybox`;
  assert.throws(() => baseImages(parseDockerfile(dockerfile), init), over('Dockerfile', 2 ** 20));
  // Each of these took minutes.
  const slow = `${'\n'.repeat(500_000)}ARG a=${'${a:-'.repeat(100_000)}\nFROM busybox`;
  assert.throws(() => baseImages(parseDockerfile(slow), init), over('Dockerfile', 64));
});

it('an image cannot bring millions of users', () => {
  const files = { passwd: ':\n'.repeat(200_000), group: '' };
  assert.throws(() => resolveUser('0', [], files), over('/etc/passwd', 100_000));
});

it('log options that would keep the daemon busy are refused', () => {
  const config = { Image: 'x', Labels: { [`${'a'.repeat(34)}!`]: '' } };
  const details = (Config: Record<string, string>) => () =>
    logDetails({
      config,
      hostConfig: { LogConfig: { Config } },
      id: '',
      imageId: '',
      name: '',
      createdAt: 0,
    });
  assert.throws(details({ 'labels-regex': '^(a+)+$' }), over('log option labels-regex', 0.25));
  assert.throws(details({ 'env-regex': 'a'.repeat(5_000) }), over('log option env-regex', 1_024));
  assert.throws(
    details({ tag: '{{printf "%20000d" 1}}' }),
    /tag: printf: 20000 characters is over/,
  );
  assert.throws(
    details({ tag: '{{printf "%9999d" 1}}'.repeat(7) }),
    over('log option tag', 65_536),
  );
});

it('an attached client gets the log as fast as it reads, and live output after it', async () => {
  const stream = new AttachStream({
    ...{ stdin: undefined, stdout: true, stderr: true, terminal: true, closesStdin: false },
    ...{ detachKeys: [], onDetach() {}, onClose() {} },
  });
  let taken = 0;
  async function* log() {
    while (taken++ < 1_000)
      yield { stream: 'stdout' as const, time: '', data: Buffer.alloc(1024, 'o') };
  }
  stream.replay(log());
  assert.equal(stream.accept('stdout', Buffer.from('live')), false);
  stream.finish();
  await emitted(stream, 'readable');
  await new Promise(setImmediate);
  assert.ok(taken < 200, `${taken} lines were read for a client that reads nothing`);
  assert.equal((await stream.toArray()).join(''), `${'o'.repeat(1_024_000)}live`);
});
