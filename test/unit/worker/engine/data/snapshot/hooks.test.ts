import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withoutHiddenValues } from '../../../../../../common/workloads/hidden-values.ts';
import {
  type HookComponents,
  runAfter,
} from '../../../../../../worker/engine/data/snapshot/hooks.ts';

test("a hook's output stays hidden when a finding splits its error into lines", async () => {
  const parts = {
    table: { byId: () => ({ active: true }), get: () => ({}) },
    execs: { probe: async () => ({ exitCode: 1, output: 'dump failed\nPASSWORD=canary\n' }) },
  } as unknown as HookComponents;
  const call = { containerId: 'c', service: 'db', command: ['dump'], timeoutMs: 1 };
  await assert.rejects(runAfter(parts, call), ({ message }: Error) => {
    assert.match(message, /canary/);
    assert.doesNotMatch(message.split('\n').map(withoutHiddenValues).join(), /canary/);
    return true;
  });
});
