import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once as onceEvent } from 'node:events';
import { chmod, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { type IncomingMessage, request } from 'node:http';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { after, before, describe, it, type TestContext } from 'node:test';
import { type Clock, systemClock } from '../../../../../common/async/clock.ts';
import { systemRandom } from '../../../../../common/base/random.ts';
import { silentLogger } from '../../../../../common/log/logger.ts';
import { importRootfs } from '../../../../../worker/runtime/image/archive/import.ts';
import { LOCAL_ONLY_LABEL } from '../../../../../worker/runtime/image/exchange/blob-source.ts';
import { keyOf, proofOf } from '../../../../../worker/runtime/image/exchange/proof.ts';
import { sha256 } from '../../../../../worker/runtime/image/store/documents.ts';
import { parseReference } from '../../../../../worker/runtime/image/store/reference.ts';
import type { RegistryAuth } from '../../../../../worker/runtime/image/store/types.ts';
import { ImageSource } from '../../../../../worker/runtime/image/transfer/image-source.ts';
import { Runtime } from '../../../../../worker/runtime/runtime.ts';
import { eventually } from '../../../../support/eventually.ts';
import { skipReason } from '../../engine/harness.ts';
import { busyboxTar, once } from '../../engine/rootfs.ts';
import { FakeRegistry } from './fake-registry.ts';
import { FakeSwarm } from './fake-swarm.ts';

const SIZE = 8 * 1024 * 1024;

/** A busy machine is no reason to look for another source. */
const SLOWER = 6;
const patientClock: Clock = {
  now: systemClock.now,
  monotonic: () => systemClock.monotonic() / SLOWER,
  setTimer: (ms, fn) => systemClock.setTimer(ms * SLOWER, fn),
};

describe('members of a swarm give each other images', { skip: skipReason }, () => {
  let dir: string;
  let swarm: FakeSwarm;
  let runtimes: Runtime[] = [];

  before(async () => {
    dir = await mkdtemp(join(tmpdir(), 'swarm-exchange-'));
    swarm = new FakeSwarm();
    const components = { clock: patientClock, random: systemRandom, logger: silentLogger };
    runtimes = await Promise.all(
      ['a', 'b', 'c'].map(async (name) => {
        const members = await swarm.join(name);
        const init = { stateDir: join(dir, name, 'state'), runDir: join(dir, name, 'run') };
        return new Runtime({ ...components, members }, init);
      }),
    );
    await Promise.all(runtimes.map((runtime) => runtime.start()));
  });
  after(async () => {
    swarm?.close();
    for (const runtime of runtimes) await runtime.terminate();
    await rm(dir, { recursive: true, force: true });
  });

  const pull = (
    runtime: Runtime,
    reference: string,
    init: { auth?: RegistryAuth; onBytes?: (current: number) => void } = {},
  ) =>
    runtime.puller.pull(parseReference(reference), {
      platform: runtime.platform,
      auth: init.auth,
      progress: ({ progressDetail }) => init.onBytes?.(progressDetail?.current ?? 0),
    });

  const registryOf = async (t: TestContext) => {
    const registry = await FakeRegistry.open(SIZE);
    t.after(() => registry.close());
    return registry;
  };

  it('as it comes from the registry, when that is slow', async (t) => {
    const registry = await registryOf(t);
    registry.pause = 400;
    const pulls = runtimes.map((runtime) => pull(runtime, registry.reference));
    await eventually(() => assert.equal(registry.readers, runtimes.length));
    await eventually(() => assert.equal(registry.readers, 1));
    registry.pause = 0;
    const images = await Promise.all(pulls);
    assert.equal(new Set(images.map(({ id }) => id)).size, 1);
    assert.ok(registry.sent < 1.5 * SIZE, `${registry.sent} bytes`);
  });

  it('and a pull that was cut off goes on, then leaves nothing but its image', async (t) => {
    const [a] = runtimes as [Runtime];
    const registry = await registryOf(t);
    const other = await pull(a, (await registryOf(t)).reference);
    const collectGarbage = async () => {
      await a.images.setName('garbage', other.manifestDescriptor);
      await a.images.removeName('garbage', { collect: true });
    };
    registry.silentFrom = SIZE / 2;
    const cut = new AbortController();
    const first = a.puller.pull(parseReference(registry.reference), {
      platform: a.platform,
      signal: cut.signal,
      onPullState: ({ current }) => current >= SIZE / 2 && cut.abort(),
    });
    await assert.rejects(first);
    await eventually(() => assert.equal(registry.readers, 0));
    await collectGarbage();
    const source = new ImageSource(
      { clock: systemClock, content: a.content, builtRepositories: new Set() },
      { repository: undefined },
    );
    await assert.rejects(source.manifest(registry.digest), /is missing/, 'half an image is none');
    registry.silentFrom = Infinity;
    const { id } = await pull(a, registry.reference);
    assert.equal(registry.sent, registry.layer.length);
    for (const name of [id, `${registry.reference}:latest`]) {
      await a.images.removeName(name, { collect: true });
    }
    assert.equal(await a.content.has(id), false);
  });

  it('that no registry has', async () => {
    const [a, b] = runtimes as [Runtime, Runtime];
    const { assembler, client, content, platform } = a;
    const components = { assembler, client, content, platform, now: systemClock.now };
    const tar = once(await busyboxTar({ marker: 'mine' }));
    const image = await importRootfs(components, tar, { leaseId: a.newLeaseId() });
    const reference = `127.0.0.1:1/mine@${image.manifestDescriptor.digest}`;
    // A login is for registries: it makes nothing private that came from a member.
    const auth = { username: 'me', password: 'secret' };
    assert.equal((await pull(b, reference, { auth })).id, image.id);
    const { digest } = image.manifestDescriptor;
    assert.equal((await b.content.info(digest))?.labels[LOCAL_ONLY_LABEL], 'yes');
    assert.deepEqual(await b.exchange?.holders(digest, ['a', 'b', 'c', 'lost']), ['a', 'b']);
    await assert.rejects(pull(b, `127.0.0.1:1/mine@sha256:${'0'.repeat(64)}`), {
      code: 'SWM_UNAVAILABLE',
      message: /127\.0\.0\.1:1.*, and no other node could provide the image$/,
    });
  });

  it('that has no name, as the id and the digest say', async () => {
    const [a, b] = runtimes as [Runtime, Runtime];
    const { assembler, client, content, platform } = a;
    const components = { assembler, client, content, platform, now: systemClock.now };
    const tar = once(await busyboxTar({ marker: 'nameless' }));
    const { id } = await importRootfs(components, tar, { leaseId: a.newLeaseId() });
    // What the Docker CLI asks for when a service is made of an id, in full or not.
    const digests = [id, `${id.slice(7, 19)}:latest`].map(async (text) => a.puller.held(text));
    const [whole, short] = await Promise.all(digests);
    assert.equal(whole?.digest, short?.digest);
    await assert.rejects(pull(b, id), { message: `No such image: ${id}` });
    assert.equal((await pull(b, `${id}@${whole?.digest}`)).id, id);
  });

  it('only to members that know its digest', async (t) => {
    const [a] = runtimes as [Runtime];
    const registry = await registryOf(t);
    await pull(a, registry.reference);
    const digest = sha256(registry.layer);
    const { dial } = await swarm.join('stranger');
    const status = async (proof: string) => {
      const socket = await dial('a', new AbortController().signal);
      const headers = { 'x-proof': proof, connection: 'close' };
      const sent = request({
        path: `/blobs/${keyOf(digest)}`,
        headers,
        createConnection: () => socket,
      });
      const [response] = (await onceEvent(sent.end(), 'response')) as [IncomingMessage];
      socket.destroy();
      return response.statusCode;
    };
    assert.equal(await status(''), 404);
    assert.equal(
      await status(proofOf(digest, { client: 'b', server: 'a' })),
      404,
      'of another node',
    );
    assert.equal(await status(proofOf(digest, { client: 'stranger', server: 'a' })), 200);
    swarm.lose('stranger');
  });

  it('but a private image only to nodes with credentials', async (t) => {
    const [a, b] = runtimes as [Runtime, Runtime];
    const registry = await registryOf(t);
    registry.authorization = `Basic ${Buffer.from('me:secret').toString('base64')}`;
    const pinned = `${registry.reference}@${registry.digest}`;
    const auth = { username: 'me', password: 'secret' };
    await pull(a, pinned, { auth });
    await assert.rejects(pull(b, pinned), { message: /^no basic auth credentials, / });
    await pull(b, pinned, { auth });
    assert.equal(registry.sent, registry.layer.length, 'the layer came from the member');
  });

  it('and a corrupt blob is fetched from the registry', async (t) => {
    const [a, b] = runtimes as [Runtime, Runtime];
    const registry = await registryOf(t);
    await pull(a, registry.reference);
    const name = sha256(registry.layer).replace('sha256:', '');
    const files = await readdir(join(dir, 'a'), { recursive: true });
    const file = files.find((path) => basename(path) === name) as string;
    await chmod(join(dir, 'a', file), 0o600);
    await writeFile(join(dir, 'a', file), randomBytes(registry.layer.length));
    await pull(b, registry.reference);
    assert.equal(registry.sent, 2 * registry.layer.length);
  });

  it('and when the one that has it is lost, the rest comes from elsewhere', async (t) => {
    const [a, b] = runtimes as [Runtime, Runtime];
    const registry = await registryOf(t);
    await pull(a, registry.reference);
    let sent = 0;
    const onBytes = () => {
      sent ||= registry.sent;
      swarm.lose('a');
    };
    await pull(b, registry.reference, { onBytes });
    assert.equal(sent, registry.layer.length, 'it began with the member');
  });
});
