import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ApiRouteNode } from '../../../common/api/routes.ts';
import { entryNodeRows } from '../../../dashboard/state/traffic.ts';

function report(name: string, fields: Partial<ApiRouteNode> = {}): ApiRouteNode {
  return {
    NodeID: name,
    NodeName: name,
    Error: '',
    Backends: 1,
    Requests: 0,
    Responses: {},
    LatencyMs: 0,
    ...fields,
  };
}

test('entry nodes sum their routes, weight latency by requests, and list errors first', () => {
  const [failed, busy] = entryNodeRows([
    {
      Nodes: [
        report('a', { Requests: 9, LatencyMs: 10, Responses: { '5xx': 2 } }),
        report('b', { Error: 'refused' }),
      ],
    },
    {
      Nodes: [
        report('a', { Requests: 1, LatencyMs: 110, Error: 'no backend' }),
        report('b', { Error: 'refused' }),
      ],
    },
  ]);
  assert.deepEqual([failed?.error, failed?.traffic.latencyMs], ['refused', undefined]);
  assert.equal(busy?.error, '');
  assert.deepEqual(busy?.traffic, {
    requests: 10,
    clientErrors: 0,
    serverErrors: 2,
    latencyMs: 20,
  });
});
