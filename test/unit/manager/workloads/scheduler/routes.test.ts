import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Pipeline } from '../../../../../manager/workloads/scheduler/pipeline.ts';
import { infos, noContext, node, waiting } from './objects.ts';

test('only a routed task avoids nodes below feature level 3', () => {
  const nodes = infos(
    ...[2, 3].map((featureLevel) =>
      node(`n${featureLevel}`, {
        description: { featureLevel, engine: { engineVersion: `0.${featureLevel}.0` } },
      }),
    ),
  );
  const rejections = (ports: number[]) => {
    const pipeline = new Pipeline(
      waiting('t', { endpoint: { spec: { routed: { ports } } } }),
      noContext,
    );
    return nodes.map((info) => pipeline.reject(info)?.filter);
  };
  assert.deepEqual(rejections([80]), ['Routes', undefined]);
  assert.deepEqual(rejections([]), [undefined, undefined]);
});
