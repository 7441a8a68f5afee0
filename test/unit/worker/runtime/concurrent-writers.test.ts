import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { after, before, describe, it, type TestContext } from 'node:test';
import { pack } from 'tar-stream';
import { systemClock } from '../../../../common/async/clock.ts';
import { systemRandom } from '../../../../common/base/random.ts';
import { silentLogger } from '../../../../common/log/logger.ts';
import { withLease } from '../../../../worker/runtime/containerd/lease.ts';
import { readArchive } from '../../../../worker/runtime/image/archive/reader.ts';
import { sha256 } from '../../../../worker/runtime/image/store/documents.ts';
import { parseReference } from '../../../../worker/runtime/image/store/reference.ts';
import { Runtime } from '../../../../worker/runtime/runtime.ts';
import { eventually } from '../../../support/eventually.ts';
import { skipReason } from '../engine/harness.ts';
import { FakeRegistry } from './exchange/fake-registry.ts';

const MIB = 1024 * 1024;

function tarOf(files: Record<string, Buffer>): Promise<Buffer> {
  const tar = pack();
  for (const [name, data] of Object.entries(files)) tar.entry({ name }, data);
  tar.finalize();
  return buffer(tar);
}

describe('concurrent writers of the same content', { skip: skipReason }, () => {
  let dir: string;
  let runtime: Runtime;

  before(async () => {
    dir = await mkdtemp(join(tmpdir(), 'swarm-runtime-'));
    runtime = new Runtime(
      { clock: systemClock, random: systemRandom, logger: silentLogger },
      { stateDir: join(dir, 'state'), runDir: join(dir, 'run') },
    );
    await runtime.start();
  });
  after(async () => {
    await runtime?.terminate();
    await rm(dir, { recursive: true, force: true });
  });

  const leased = <T>(action: (lease: string) => Promise<T>) =>
    withLease(runtime.client, runtime.newLeaseId(), systemClock.now(), action);
  const collectGarbage = () =>
    leased((id) => runtime.client.call(runtime.client.leases.delete, { id, sync: true }));
  const pull = (name: string, signal?: AbortSignal) =>
    runtime.puller.pull(parseReference(name), { platform: runtime.platform, signal });
  const registryOf = async (t: TestContext) => {
    const registry = await FakeRegistry.open(MIB);
    t.after(() => registry.close());
    return registry;
  };

  it('all store a document', async () => {
    const data = randomBytes(100);
    await leased(async (lease) => {
      await Promise.all([1, 2, 3].map(() => runtime.content.writeBuffer(data, 'x', { lease })));
      assert.deepEqual(await runtime.content.read(sha256(data)), data);
    });
  });

  it('all pull an image, under different names', async (t) => {
    const { reference, digest } = await registryOf(t);
    const names = [1, 2, 3, 4, 5, 6].map((n) => `${reference}${n}@${digest}`);
    await Promise.all(names.map((name) => pull(name)));
    for (const name of names)
      assert.equal((await runtime.images.resolve(name)).manifestDescriptor.digest, digest);
  });

  it('a pull does not inherit the cancellation of another', async (t) => {
    const registry = await registryOf(t);
    registry.silentFrom = MIB / 2;
    const cancel = new AbortController();
    const first = assert.rejects(pull(registry.reference, cancel.signal));
    await eventually(() => assert.equal(registry.sent, MIB / 2));
    registry.silentFrom = Infinity;
    cancel.abort();
    assert.equal((await pull(registry.reference)).manifestDescriptor.digest, registry.digest);
    await first;
  });

  it('a load overtakes a stalled one, which then keeps the blob', async () => {
    const blob = randomBytes(5 * MIB);
    const path = `blobs/${sha256(blob).replace(':', '/')}`;
    const tar = await tarOf({ [path]: blob, 'index.json': Buffer.from('{}') });
    async function* archive(halfway?: () => Promise<unknown>) {
      for (let at = 0; at < tar.length; at += MIB / 16) {
        if (at === 3 * MIB) await halfway?.();
        yield tar.subarray(at, at + MIB / 16);
      }
    }
    const { content } = runtime;
    await leased(async (slow) => {
      const read = await leased((fast) => {
        const overtake = () => readArchive(content, archive(), fast);
        return readArchive(content, archive(overtake), slow);
      });
      await collectGarbage();
      assert.equal(`${await read.document('index.json')}`, '{}');
      assert.equal(sha256(await read.document(path)), sha256(blob));
    });
  });

  it("a layer with another's diff ID does not fail the real one", async () => {
    const [fake, real] = await Promise.all([1, 2].map(() => tarOf({ data: randomBytes(10) })));
    const diffId = sha256(real as Buffer);
    await leased(async (lease) => {
      const layers = await Promise.all(
        [fake, real].map((tar) => runtime.content.writeBuffer(tar as Buffer, 'x', { lease })),
      );
      const ids = { chainId: diffId, parent: '', diffId };
      const results = await Promise.allSettled(
        layers.map((layer) => runtime.unpacker.apply(layer, ids, lease)),
      );
      assert.deepEqual(
        results.map(({ status }) => status),
        ['rejected', 'fulfilled'],
      );
    });
  });
});
