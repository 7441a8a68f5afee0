import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { test } from 'node:test';
import { Metadata } from '@grpc/grpc-js';
import {
  type LeaderProxyComponents,
  leaderProxy,
} from '../../../../manager/server/leader-proxy.ts';
import { ResourceAllocatorService } from '../../../../proto/gen/swarm/dispatcher.ts';

test('a call that is forwarded again and again keeps nothing of each time', () => {
  const makeUnaryRequest = (...args: unknown[]) => {
    const answer = args.at(-1) as (error: null, response: string) => void;
    queueMicrotask(() => answer(null, 'done'));
    return { cancel: () => undefined };
  };
  const components = {
    isLeader: () => false,
    leader: () => ({ makeUnaryRequest }),
    identity: () => ({ nodeId: 'm1', role: 0, clusterId: 'c' }),
  } as unknown as LeaderProxyComponents;
  const service = leaderProxy(components, ResourceAllocatorService, {});
  const call = Object.assign(new EventEmitter(), {
    metadata: new Metadata(),
    getDeadline: () => Infinity,
  });
  const attach = (service as Record<string, unknown>)['attachNetwork'] as (
    call: unknown,
    answer: () => void,
  ) => void;
  return new Promise<void>((resolve) => {
    attach(call, () => {
      assert.equal(call.listenerCount('cancelled'), 0);
      resolve();
    });
  });
});
