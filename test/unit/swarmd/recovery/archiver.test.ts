import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { TarReader } from '../../../../common/formats/tar/reader.ts';
import { endMarker, packBytes } from '../../../../common/formats/tar/writer.ts';
import { withContainer } from '../../../../manager/index.ts';
import { BackupTargetSpec } from '../../../../proto/gen/swarm/backups.ts';
import { StackPart } from '../../../../proto/gen/swarm/stacks.ts';
import { TaskState } from '../../../../proto/gen/swarm/types.ts';
import type { ImageFacts } from '../../../../swarmd/node-rpc/server/facts.ts';
import { type ArchiverComponents, backUpCluster } from '../../../../swarmd/recovery/archiver.ts';
import { type BundleHeader, BundleReader } from '../../../../swarmd/recovery/bundle.ts';
import { chooseState } from '../../../../swarmd/recovery/choose-state.ts';
import { sha256 } from '../../../../worker/runtime/image/store/documents.ts';
import { MediaType } from '../../../../worker/runtime/image/store/types.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';
import { backup, LostWorld } from '../../manager/data/recovery/lost-world.ts';

const blobPath = (blob: string) => `blobs/${sha256(blob).replace(':', '/')}`;
const tarOf = (files: Iterable<readonly [string, string]>) =>
  Readable.from([...Array.from(files, ([path, text]) => packBytes(path, text)), endMarker()]);

/** A cluster with one node, whose images share a layer. */
class Bench extends LostWorld {
  readonly facts: ImageFacts[] = [];
  readonly blobs = new Map<string, string>();
  stored: Buffer | undefined;

  image(name: string, fields: Partial<ImageFacts> = {}): string {
    const describe = (blob: string, mediaType: string) => ({
      mediaType,
      digest: sha256(blob),
      size: blob.length,
    });
    const [config, layer] = [
      describe(name, MediaType.ociConfig),
      describe('layer', MediaType.ociLayer),
    ];
    const text = JSON.stringify({
      schemaVersion: 2,
      mediaType: MediaType.ociManifest,
      config,
      layers: [layer],
    });
    for (const blob of [name, 'layer', text]) this.blobs.set(blobPath(blob), blob);
    const manifest = sha256(text);
    this.facts.push({ id: config.digest, manifest, names: [name], taggedAt: {}, ...fields });
    return manifest;
  }

  run(name: string, image: string, previous = image): void {
    this.service(name, []);
    const service = this.tx.get('service', name)!;
    const [spec, previousSpec] = [image, previous].map((image) =>
      withContainer(service.spec!, { image }),
    );
    this.tables.service.set({ ...service, spec, previousSpec });
    const status = { state: TaskState.RUNNING, container: { homemadeImageBytes: 1 } };
    this.task(name, { id: name, status });
  }

  backUp() {
    const unused = () => assert.fail('not expected');
    const components: ArchiverComponents = {
      clock: new VirtualClock(),
      nodeId: 'a',
      manager: {
        backup: async () => tarOf([['manifest.json', 'the state']]),
        heldUnlockKey: Buffer.alloc(32),
        readLocal: (view) => view(this.tx),
      },
      images: () => ({
        list: async () => this.facts,
        save: () => tarOf(this.blobs),
        nodeName: () => 'alpha',
      }),
      registry: {
        distribution: async (reference) =>
          reference === 'public' ? { mediaType: '', digest: '', size: 0, platforms: [] } : unused(),
      },
      repository: async () => ({
        list: unused,
        dump: unused,
        backUpStream: async (input) => {
          this.stored = await buffer(input);
          return 'abcdef012345';
        },
      }),
    };
    const options = { signal: new AbortController().signal, onProgress() {} };
    return backUpCluster(components, BackupTargetSpec.fromPartial({}), 'run', options);
  }
}

async function filesOf(tar: AsyncIterable<Buffer>): Promise<Record<string, string>> {
  const files: Record<string, string> = {};
  for await (const { entry, content } of new TarReader(tar).members())
    files[entry.path] = (await buffer(content)).toString();
  return files;
}

test('a cluster backup has the state, and the local-only images of specs, rollbacks and steps', async () => {
  const bench = new Bench();
  const [current, old, step] = ['app:2', 'app:1', 'step:1'].map((name) => bench.image(name));
  bench.image('unused:1');
  bench.run('app', `app:2@${current}`, `unused:1@${old}`);
  bench.run('proxy', `nginx@${bench.image('nginx:latest', { isPulled: true })}`, 'public');
  const entries = [{ service: { preStart: [{ image: 'step:1' }] } }];
  bench.tables.stackPart.set(StackPart.fromPartial({ id: 'r/0', content: { entries } }));
  bench.blobs.set('manifest.json', "the node's own names");
  assert.deepEqual((await bench.backUp()).warnings, []);

  const reader = new BundleReader(Readable.from([bench.stored]));
  const { images, unlockKey } = await reader.header();
  assert.deepEqual(images, [current, old, step].sort());
  assert.match(unlockKey, /^SWMKEY-1-/);
  assert.deepEqual(await filesOf(reader.state()), { 'manifest.json': 'the state' });
  const layout = await filesOf(reader.images());
  assert.equal(layout['manifest.json'], undefined);
  assert.deepEqual(layout['index.json']?.match(/(?<=library\/)[\w:]+/g)?.sort(), [
    'app:2',
    'step:1',
  ]);
});

test('a missing image fails the run if a service runs it, and else is a warning', async () => {
  const bench = new Bench();
  bench.run('app', `app:2@${bench.image('app:2')}`, 'app:1');
  assert.match((await bench.backUp()).warnings.join(), /lacks images.*app:1/);
  bench.facts.length = 0;
  await assert.rejects(bench.backUp(), /the state was stored as abcdef01, but .*app:2/);
});

test('a damaged or incomplete image is not stored', async () => {
  const bench = new Bench();
  bench.run('app', `app:2@${bench.image('app:2')}`);
  bench.blobs.set(blobPath('layer'), 'other');
  await assert.rejects(bench.backUp(), /node alpha: a blob does not match/);
  bench.blobs.delete(blobPath('layer'));
  await assert.rejects(bench.backUp(), /image app:2 is incomplete/);
  assert.equal(bench.stored, undefined);
});

test('a recovery never guesses among clusters', async () => {
  const all = [backup('', 3, { clusterId: 'copy' }), backup('', 2), backup('', 1)];
  const header = async () => ({ hostname: 'alpha', parentId: '' }) as BundleHeader;
  const choose = async (clusterId: string, backupId: string, backups = all) =>
    (await chooseState(backups, { clusterId, backupId }, header)).id;
  await assert.rejects(choose('', ''), { hint: /cluster copy: .*alpha\n.*cluster old: backup @2/ });
  assert.deepEqual([await choose('ol', ''), await choose('', '@1')], ['@2', '@1']);
  await assert.rejects(choose('', '@'), /ambiguous/);
  await assert.rejects(choose('copy', '@1'), { code: 'SWM_NOT_FOUND' });
  await assert.rejects(choose('', '', []), /no backup of a cluster's state/);
});
