import assert from 'node:assert/strict';
import { test } from 'node:test';
import { build } from 'esbuild';

test('swarmctl does not contain gRPC, which every command would pay to compile', async () => {
  const { metafile } = await build({
    entryPoints: ['swarmctl/run.ts'],
    bundle: true,
    platform: 'node',
    metafile: true,
    write: false,
  });
  const grpcFile = Object.keys(metafile.inputs).find((path) => /@grpc|protobufjs/.test(path));
  assert.equal(grpcFile, undefined);
});
